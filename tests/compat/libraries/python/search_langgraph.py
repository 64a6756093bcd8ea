# SPDX-License-Identifier: Apache-2.0
"""LangGraph: runs of a graph pause at a checkpoint and resume later, and a store keeps memories."""
import itertools
import operator
from typing import Annotated, Any, TypedDict

from langgraph.checkpoint.redis import RedisSaver
from langgraph.graph import END, START, StateGraph
from langgraph.store.redis import RedisStore
from langgraph.types import Command, interrupt
from redis import Redis
from searching import ALL, DIMENSIONS, URL, embed, expect, expect_ranking, nearest, run, sentence, series

USERS = ("u-1", "u-2", "u-3")


class State(TypedDict):
    log: Annotated[list[str], operator.add]


def new_graph() -> Any:
    """Each graph has its own saver, which has nothing cached."""
    saver = RedisSaver(URL)
    saver.setup()
    builder = StateGraph(State)
    builder.add_node("draft", lambda state: {"log": [f"draft of {state['log'][0]}"]})
    builder.add_node("approve", lambda _: {"log": [interrupt("Send it?")]})
    for source, target in itertools.pairwise((START, "draft", "approve", END)):
        builder.add_edge(source, target)
    return builder.compile(checkpointer=saver)


def config(thread: str) -> dict[str, Any]:
    return {"configurable": {"thread_id": thread}}


def invoke(graph: Any, request: object, thread: str) -> Any:
    # By default, a checkpoint is saved in the background. If it arrives after its step's writes, it clears their
    # flag `has_writes`, and the saver no longer reports the interrupt. That happens with any server.
    return graph.invoke(request, config(thread), durability="sync")


graph = new_graph()
threads = (f"thread-{number}" for number in itertools.count())
paused: list[str] = []
finished: list[str] = []


def start() -> None:
    thread = next(threads)
    invoke(graph, {"log": [thread]}, thread)
    paused.append(thread)


def resume(graph: Any, thread: str) -> None:
    state = graph.get_state(config(thread))
    log = [thread, f"draft of {thread}"]
    expect("paused run", (state.values, state.next, [pause.value for pause in state.interrupts]),
           ({"log": log}, ("approve",), ["Send it?"]))
    expect("resumed run", invoke(graph, Command(resume="yes"), thread), {"log": [*log, "yes"]})
    finished.append(thread)


def start_and_resume() -> None:
    """A run waits for some rounds, so that there are always paused runs when the fault comes."""
    start()
    if len(paused) > 5:
        resume(graph, paused.pop(0))


store = RedisStore(Redis.from_url(URL), index={"dims": DIMENSIONS, "fields": ["text"],
                                               "embed": lambda texts: [embed(text) for text in texts]})
store.setup()


def namespace(number: int) -> tuple[str, str]:
    return "users", USERS[number % len(USERS)]


def memory(number: int) -> dict[str, Any]:
    return {"text": sentence(number), "number": number}


def check_memories(numbers: range) -> None:
    last = numbers[-1]
    for number in (last, last // 2):
        item = store.get(namespace(number), f"key-{number}")
        expect("get", item and item.value, memory(number))
    expect("get in another namespace", store.get(namespace(last + 1), f"key-{last}"), None)
    own = [number for number in numbers if namespace(number) == namespace(last)]
    expect("namespace", sorted(item.value["number"] for item in store.search(namespace(last), limit=ALL)), own)
    question = sentence(last) + "?"
    expect_ranking("semantic search", [(item.value["number"], 1 - item.score)
                                       for item in store.search(namespace(last), query=question, limit=3)],
                   nearest(question, own)[:3])


def check_at_end() -> None:
    restarted = new_graph()
    for thread in paused:
        resume(restarted, thread)
    for thread in finished:
        expect("history", [(state.metadata["step"], state.values["log"])
                           for state in restarted.get_state_history(config(thread))],
               [(2, [thread, f"draft of {thread}", "yes"]), (1, [thread, f"draft of {thread}"]), (0, [thread]),
                (-1, [])])
    restarted.checkpointer.delete_thread(finished[0])
    expect("deleted thread", list(restarted.get_state_history(config(finished[0]))), [])

    store.put(("teams", "t-1"), "motto", memory(-1))
    store.put(("teams", "t-1"), "motto", memory(-2))
    expect("replaced item", [item.value for item in store.search(("teams",))], [memory(-2)])
    expect("namespaces by prefix", store.list_namespaces(prefix=("teams",)), [("teams", "t-1")])
    expect("namespaces by suffix", store.list_namespaces(suffix=("u-2",)), [("users", "u-2")])
    store.delete(("teams", "t-1"), "motto")
    expect("deleted item", store.get(("teams", "t-1"), "motto"), None)


run(start_and_resume, series(lambda n: store.put(namespace(n), f"key-{n}", memory(n)), check_memories),
    finally_check=check_at_end)
