# SPDX-License-Identifier: Apache-2.0
"""langchain-redis: a vector store, both caches and a chat history."""
import warnings

from langchain_core.embeddings import Embeddings
from langchain_core.outputs import Generation
from langchain_redis import RedisCache, RedisChatMessageHistory, RedisSemanticCache, RedisVectorStore
from redisvl.query.filter import Tag
from searching import ALL, URL, colour, conversation, embed, expect, expect_ranking, nearest, run, sentence, series

warnings.simplefilter("ignore")  # The chat history is deprecated, and the caches call a function that is in beta.
MODEL = "some-model"


class MadeUpEmbeddings(Embeddings):
    def embed_documents(self, texts: list[str]) -> list[list[float]]:
        return [embed(text) for text in texts]

    def embed_query(self, text: str) -> list[float]:
        return embed(text)


store = RedisVectorStore(MadeUpEmbeddings(), index_name="my-notes", redis_url=URL,
                         metadata_schema=[{"name": "colour", "type": "tag"}, {"name": "number", "type": "numeric"}])


def write_note(number: int) -> None:
    store.add_texts([sentence(number)], [{"colour": colour(number), "number": number}], keys=[str(number)])


def ranking(question: str, **options: object) -> list[tuple[int, float]]:
    hits = store.similarity_search_with_score(question, **options)
    return [(int(document.metadata["number"]), score) for document, score in hits]


def check_notes(numbers: range) -> None:
    last = numbers[-1]
    question = sentence(last) + "?"
    expect_ranking("filtered search", ranking(question, k=5, filter=Tag("colour") == colour(last)),
                   nearest(question, (n for n in numbers if colour(n) == colour(last)))[:5])
    expect_ranking("all documents", ranking(question, k=ALL), nearest(question, numbers))
    expect("nearest text", store.similarity_search(question, k=1)[0].page_content, sentence(last))


exact_cache = RedisCache(URL, ttl=600)
semantic_cache = RedisSemanticCache(MadeUpEmbeddings(), URL, distance_threshold=0.1, ttl=600)
cached = range(0)


def answer(number: int) -> list[Generation]:
    return [Generation(text=f"answer {number}")]


def write_answer(number: int) -> None:
    for cache in (exact_cache, semantic_cache):
        cache.update(sentence(number), MODEL, answer(number))


def expect_answer(number: int) -> None:
    expect("exact cache", exact_cache.lookup(sentence(number), MODEL), answer(number))
    expect("semantic cache", semantic_cache.lookup(sentence(number) + "?", MODEL), answer(number))


def check_answers(numbers: range) -> None:
    global cached
    cached = numbers
    expect_answer(numbers[-1])
    expect("cache miss", semantic_cache.lookup("something else", MODEL), None)


def open_history(session: str) -> RedisChatMessageHistory:
    # The history cannot read FT.INFO in RESP3, the default of redis-py 8, from any server.
    return RedisChatMessageHistory(session, URL + "?protocol=2")


history = open_history("user-1")
open_history("user-2").add_user_message("The otters are in another session")


def check_at_end() -> None:
    for number in cached:
        expect_answer(number)
    reopened = open_history("user-1")
    expect("search in the history", sorted(hit["content"] for hit in reopened.search_messages("otters", limit=ALL)),
           sorted(message.content for message in history.messages if "otters" in message.content))
    reopened.clear()
    expect("cleared history", (len(history), len(open_history("user-2"))), (0, 1))
    store.delete(["3"])
    expect("deleted document", store.similarity_search(sentence(3), distance_threshold=0.1), [])


run(series(write_note, check_notes), series(write_answer, check_answers),
    conversation("history", history.add_user_message, lambda: [message.content for message in history.messages]),
    finally_check=check_at_end)
