# SPDX-License-Identifier: Apache-2.0
"""RedisVL: an index with its queries and an aggregation, a semantic cache, a message history and a router."""
import time

from redis.commands.search import reducers
from redisvl.extensions.cache.llm import SemanticCache
from redisvl.extensions.message_history import SemanticMessageHistory
from redisvl.extensions.router import Route, SemanticRouter
from redisvl.index import SearchIndex
from redisvl.query import (
    AggregationQuery,
    CountQuery,
    FilterQuery,
    HybridQuery,
    TextQuery,
    VectorQuery,
    VectorRangeQuery,
)
from redisvl.query.filter import Num, Tag, Text
from redisvl.redis.utils import array_to_buffer
from redisvl.utils.vectorize import CustomVectorizer
from searching import (
    ALL,
    COLOURS,
    DIMENSIONS,
    URL,
    animal,
    colour,
    conversation,
    embed,
    expect,
    expect_ranking,
    nearest,
    run,
    sentence,
    series,
)

SHORT_TTL_S = 2  # less than the rounds take
vectorizer = CustomVectorizer(lambda text, **_: embed(text), lambda texts, **_: [embed(text) for text in texts])

# Kvorum's results are exact for HNSW too. Those of Redis are not, and can fail the check of the range.
index = SearchIndex.from_dict({
    "index": {"name": "notes", "prefix": "note"},
    "fields": [
        {"name": "number", "type": "numeric"},
        {"name": "colour", "type": "tag"},
        {"name": "text", "type": "text"},
        {"name": "vector", "type": "vector",
         "attrs": {"dims": DIMENSIONS, "algorithm": "hnsw", "distance_metric": "cosine", "datatype": "float32"}},
    ]}, redis_url=URL)
index.create()


def write_note(number: int) -> None:
    index.load([{"number": number, "colour": colour(number), "text": sentence(number),
                 "vector": array_to_buffer(embed(sentence(number)), "float32")}], id_field="number")


def ranking(query: VectorQuery | VectorRangeQuery) -> list[tuple[int, float]]:
    return [(int(row["number"]), float(row["vector_distance"])) for row in index.query(query)]


def check_notes(numbers: range) -> None:
    last = numbers[-1]
    question = sentence(last) + "?"
    expect("count", index.query(CountQuery(Num("number") >= 0)), len(numbers))

    chosen = (Tag("colour") == colour(last)) & (Num("number") >= last // 2)
    expect_ranking("filtered KNN", ranking(VectorQuery(embed(question), "vector", ["number"], chosen, num_results=5)),
                   nearest(question, (n for n in numbers if colour(n) == colour(last) and n >= last // 2))[:5])
    expect_ranking("range", ranking(VectorRangeQuery(embed(question), "vector", ["number"], distance_threshold=0.9,
                                                     num_results=ALL)), nearest(question, numbers, radius=0.9))

    rows = index.query(TextQuery(f"{animal(last)} unicorns", "text", return_fields=["number"], num_results=ALL))
    expect("text", sorted(int(row["number"]) for row in rows), [n for n in numbers if animal(n) == animal(last)])
    chosen = (Text("text") % "runs") & (Tag("colour") != "red")
    rows = index.query(FilterQuery(chosen, ["number"], num_results=7).sort_by("number", asc=False))
    expect("stem and negation", [int(row["number"]) for row in rows],
           [n for n in reversed(numbers) if colour(n) != "red"][:7])

    # Only the last note has both its animal and its own vector.
    hybrid = HybridQuery(animal(last), "text", embed(sentence(last)), "vector", combination_method="LINEAR",
                         linear_alpha=0.001, return_fields=["number"], stopwords=None)
    expect("hybrid", int(index.query(hybrid)[0]["number"]), last)

    totals = AggregationQuery("*").group_by("@colour", reducers.count().alias("count"),
                                            reducers.sum("@number").alias("sum")).sort_by("@colour")
    groups = {name: [n for n in numbers if colour(n) == name] for name in sorted(COLOURS)}
    expect("aggregation", [[word.decode() for word in row] for row in index.aggregate(totals).rows],
           [["colour", name, "count", str(len(group)), "sum", str(sum(group))]
            for name, group in groups.items() if group])


def open_cache(name: str, ttl_s: int) -> SemanticCache:
    return SemanticCache(name, distance_threshold=0.1, ttl=ttl_s, vectorizer=vectorizer, redis_url=URL,
                         filterable_fields=[{"name": "colour", "type": "tag"}])


def answers(cache: SemanticCache, number: int, name: str) -> list[str]:
    return [hit["response"] for hit in cache.check(sentence(number) + "?", filter_expression=Tag("colour") == name)]


cache = open_cache("answers", 600)
cached = range(0)


def write_answer(number: int) -> None:
    cache.store(sentence(number), f"answer {number}", filters={"colour": colour(number)})


def check_answers(numbers: range) -> None:
    global cached
    cached, last = numbers, numbers[-1]
    expect("cache hit", answers(cache, last, colour(last)), [f"answer {last}"])
    expect("cache miss by filter", answers(cache, last, colour(last + 1)), [])
    expect("cache miss by distance", answers(cache, -1, colour(last)), [])


history = SemanticMessageHistory("history", session_tag="user-1", vectorizer=vectorizer, redis_url=URL)
history.add_message({"role": "user", "content": "of another session"}, session_tag="user-2")
talk = conversation("history", lambda text: history.add_message({"role": "user", "content": text}),
                    lambda: history.get_recent(top_k=ALL, as_text=True))

router = SemanticRouter("router", [Route(name=name, references=[f"all about {name}"], distance_threshold=0.1)
                                   for name in COLOURS], vectorizer=vectorizer, redis_url=URL)


def check_routes(numbers: range) -> None:
    for number in (numbers[-1], numbers[-1] // 2):
        expect("route", router(sentence(number) + "?").name, colour(number))
    expect("no route", router("something else").name, None)


# A hit renews the TTL, so nothing looks at this entry again before the end.
brief = open_cache("brief", SHORT_TTL_S)
brief.store(sentence(0), "soon gone", filters={"colour": "red"})
expect("before the TTL", answers(brief, 0, "red"), ["soon gone"])
expired = time.monotonic() + SHORT_TTL_S + 1


def check_at_end() -> None:
    reopened = open_cache("answers", 600)  # compares FT.INFO with the schema
    for number in cached:
        expect("cache after the fault", answers(reopened, number, colour(number)), [f"answer {number}"])
    expect("relevant message", history.get_relevant(sentence(3) + "?", as_text=True), [sentence(3)])
    time.sleep(max(0, expired - time.monotonic()))
    expect("after the TTL", answers(brief, 0, "red"), [])
    expect("schema", list(SearchIndex.from_existing("notes", redis_url=URL).schema.fields), list(index.schema.fields))
    index.delete(drop=True)
    expect("dropped index", (index.exists(), index.client.keys("note:*")), (False, []))


run(series(write_note, check_notes), series(write_answer, check_answers), talk,
    series(lambda number: router.add_route_references(colour(number), sentence(number)), check_routes),
    finally_check=check_at_end)
