# SPDX-License-Identifier: Apache-2.0
"""LlamaIndex: a vector store with metadata filters, through a retriever."""
from llama_index.core import MockEmbedding, QueryBundle, VectorStoreIndex
from llama_index.core.schema import NodeRelationship, RelatedNodeInfo, TextNode
from llama_index.core.vector_stores import MetadataFilter, MetadataFilters
from llama_index.vector_stores.redis import RedisVectorStore
from redisvl.schema import IndexSchema
from searching import (
    ALL,
    DIMENSIONS,
    URL,
    animal,
    colour,
    embed,
    expect,
    expect_ranking,
    nearest,
    run,
    sentence,
    series,
)

SCHEMA = {
    "index": {"name": "notes", "prefix": "note"},
    "fields": [
        {"name": "id", "type": "tag"},
        {"name": "doc_id", "type": "tag"},
        {"name": "text", "type": "text"},
        {"name": "colour", "type": "tag"},
        {"name": "number", "type": "numeric"},
        {"name": "vector", "type": "vector",
         "attrs": {"dims": DIMENSIONS, "algorithm": "flat", "distance_metric": "cosine"}},
    ]}


def open_index() -> VectorStoreIndex:
    """Nodes and questions bring their embeddings, so the model is never called."""
    store = RedisVectorStore(IndexSchema.from_dict(SCHEMA), redis_url=URL)
    return VectorStoreIndex.from_vector_store(store, MockEmbedding(DIMENSIONS))


def retrieve(index: VectorStoreIndex, question: str, count: int, *filters: MetadataFilter) -> list[tuple[int, float]]:
    retriever = index.as_retriever(similarity_top_k=count, filters=MetadataFilters(filters=list(filters)))
    hits = retriever.retrieve(QueryBundle(question, embedding=embed(question)))
    return [(hit.metadata["number"], 1 - hit.score) for hit in hits]


index = open_index()
stored = range(0)


def write_note(number: int) -> None:
    index.vector_store.add([TextNode(
        id_=f"node-{number}", text=sentence(number), embedding=embed(sentence(number)),
        metadata={"colour": colour(number), "number": number},
        relationships={NodeRelationship.SOURCE: RelatedNodeInfo(node_id=f"book-of-{animal(number)}")})])


def check_notes(numbers: range) -> None:
    global stored
    stored, last = numbers, numbers[-1]
    question = sentence(last) + "?"
    expect_ranking("nearest", retrieve(index, question, 5), nearest(question, numbers)[:5])
    expect_ranking("filters", retrieve(index, question, 5, MetadataFilter(key="colour", value=colour(last)),
                                       MetadataFilter(key="number", value=last // 2, operator=">=")),
                   nearest(question, (n for n in numbers if colour(n) == colour(last) and n >= last // 2))[:5])
    for number in (last, last // 2):
        expect("node", [node.text for node in index.vector_store.get_nodes([f"node-{number}"])], [sentence(number)])


def check_at_end() -> None:
    reopened = open_index()
    expect_ranking("all nodes", retrieve(reopened, "anything", ALL), nearest("anything", stored))
    reopened.delete_ref_doc("book-of-otters")
    expect_ranking("deleted source", retrieve(reopened, "anything", ALL),
                   nearest("anything", (n for n in stored if animal(n) != "otters")))


run(series(write_note, check_notes), finally_check=check_at_end)
