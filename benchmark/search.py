#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The CPU time and the memory of search on one node, and how long other clients wait beside it.

With --redis and --modules, the figures are relative to a Redis without persistence that has loaded RediSearch.
Both get the same documents and the same queries in turn, and the run fails if they find different keys or
counts. Queries return ten keys without their values. On Kvorum, a write's cost includes the Raft log.
"""
import argparse
import contextlib
import itertools
import os
import random
import select
import struct
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from peers import Client, ReplyError, System, ask, resident_mib
from reference import add_options, cell, heading, info_field, row, servers
from side_by_side import ROOT

sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))
from kvorum_groups import Groups

Command = tuple[object, ...]

DIMENSIONS, CLUSTERS, NOISE = 768, 100, 0.5
PIECES, VARIANTS = 24, 16
TAGS = 100
VOCABULARY, WORDS_IN_DOCUMENT = 50_000, 150
PIPELINE = 50
TIMEOUT_S = 600
GET_PAUSE_S = 0.001
ATTRIBUTES = ("tag", "TAG", "price", "NUMERIC", "SORTABLE")
TEXT = ("body", "TEXT")


class Vectors:
    """Points around random centres. Python draws random numbers slowly, so each cluster has only a few drawn
    points, and a vector takes each of its pieces from one of them. Queries are drawn in full."""

    def __init__(self) -> None:
        rng = random.Random(1)
        self.centres = [[rng.gauss(0, 1) for _ in range(DIMENSIONS)] for _ in range(CLUSTERS)]
        size = 4 * DIMENSIONS // PIECES
        self.clusters = []
        for centre in self.centres:
            points = [self.near(centre, rng) for _ in range(VARIANTS)]
            self.clusters.append([[point[at:at + size] for point in points] for at in range(0, PIECES * size, size)])

    @staticmethod
    def near(centre: Sequence[float], rng: random.Random) -> bytes:
        return struct.pack(f"<{DIMENSIONS}f", *(rng.gauss(value, NOISE) for value in centre))

    def writes(self, first: int, end: int) -> Iterator[Command]:
        """Prices are unique, so that SORTBY has one right answer."""
        rng = random.Random(f"vectors {first}")
        for number in range(first, end):
            pieces = zip(rng.choice(self.clusters), rng.randbytes(PIECES), strict=True)
            yield ("HSET", f"item:{number}", "vector", b"".join([piece[pick % VARIANTS] for piece, pick in pieces]),
                   "tag", f"t{rng.randrange(TAGS)}", "price", number * 7_654_321 % 10**7)

    def queries(self, index: str, count: int, is_filtered: bool = False, tuning: str = "") -> list[Command]:
        rng = random.Random("queries")
        filters = [f"(@tag:{{t{number % TAGS}}})" if is_filtered else "*" for number in range(count)]
        return [search(index, f"{among}=>[KNN 10 @vector $point{tuning} AS distance]", "PARAMS", 2, "point",
                       self.near(rng.choice(self.centres), rng), "SORTBY", "distance") for among in filters]


def vector_field(algorithm: str) -> Command:
    return ("vector", "VECTOR", algorithm, 6, "TYPE", "FLOAT32", "DIM", DIMENSIONS, "DISTANCE_METRIC", "COSINE")


def word(rank: int) -> str:
    """The final k makes each word its own stem, and no stop word."""
    syllables = ""
    while not syllables or rank:
        rank, digit = divmod(rank, 60)
        syllables += "bdfglmnprstv"[digit // 5] + "aeiou"[digit % 5]
    return syllables + "k"


def text_writes(count: int) -> list[Command]:
    """The frequency of a word is inversely proportional to its rank, as in Zipf's law."""
    rng = random.Random("texts")
    words = [word(rank) for rank in range(VOCABULARY)]
    weights = list(itertools.accumulate(1 / (rank + 1) for rank in range(VOCABULARY)))
    return [("HSET", f"item:{number}", "body", " ".join(rng.choices(words, cum_weights=weights, k=WORDS_IN_DOCUMENT)))
            for number in range(count)]


def word_queries(count: int, ranks: range) -> list[Command]:
    rng = random.Random("words")
    return [search("texts", " ".join(map(word, rng.sample(ranks, 2)))) for _ in range(count)]


def range_queries(count: int) -> list[Command]:
    return [search("items", f"@tag:{{t{number % TAGS}}} @price:[{number % 7 * 10**6} {(number % 7 + 3) * 10**6}]",
                   "SORTBY", "price") for number in range(count)]


def create(index: str, *fields: object) -> Command:
    return ("FT.CREATE", index, "ON", "HASH", "PREFIX", 1, "item:", "SCHEMA", *fields)


def search(index: str, query: str, *options: object) -> Command:
    """The reference's default timeout would cut results off."""
    return ("FT.SEARCH", index, query, "NOCONTENT", *options, "TIMEOUT", 1000 * TIMEOUT_S, "DIALECT", 2)


def connect(system: System) -> Client:
    return Client(system.port, timeout=TIMEOUT_S)


def cpu_seconds_of(pid: int) -> float:
    """Reads the CPU clock of the process, like clock_getcpuclockid(3). The ticks in /proc are too coarse."""
    return time.clock_gettime(~pid << 3 | 2)


def cpu_seconds(system: System) -> float:
    return cpu_seconds_of(system.processes[0].pid)


def send(system: System, commands: Iterable[Command]) -> tuple[float, list[Any]]:
    """Returns the server's CPU seconds, and the replies."""
    replies: list[Any] = []
    rest = iter(commands)
    with connect(system) as client:
        before = cpu_seconds(system)
        while batch := list(itertools.islice(rest, PIPELINE)):
            replies += client.pipeline(batch)
        seconds = cpu_seconds(system) - before
    for reply in replies:
        if isinstance(reply, ReplyError):
            raise reply
    return seconds, replies


def write_indexed(system: System, writes: Iterable[Command]) -> float:
    """Returns the CPU seconds for a document. Both servers index it before they reply."""
    seconds, replies = send(system, writes)
    return seconds / len(replies)


def is_built(client: Client, index: str) -> bool:
    fields = client("FT.INFO", index)
    return not int(next(value for name, value in itertools.pairwise(fields) if name in ("indexing", b"indexing")))


def backfill(system: System, index: str, *fields: object) -> float:
    """Returns the seconds until the index is complete."""
    with connect(system) as client:
        start = time.monotonic()
        client(*create(index, *fields))
        while not is_built(client, index):
            time.sleep(0.02)
        return time.monotonic() - start


def resident_bytes(system: System) -> float:
    ask(system.port, "MEMORY", "PURGE")
    return float(resident_mib(system.processes[0].pid)) * 2**20


def reported_bytes(system: System) -> int:
    with connect(system) as client:
        return int(info_field(client, "search", "search_used_memory_indexes"))


def get_waits(system: System, goes_on: Callable[[], bool]) -> list[float]:
    """Sends a GET after each pause, and returns the sorted milliseconds that they took. `goes_on` runs
    between them, so that no other thread of this program delays a reply."""
    waits: list[float] = []
    with connect(system) as client:
        while not waits or goes_on():
            time.sleep(GET_PAUSE_S)
            start = time.perf_counter()
            client("GET", "other")
            waits.append(1000 * (time.perf_counter() - start))
    return sorted(waits)


def waits_beside_queries(system: System, queries: Sequence[Command], seconds: float) -> list[float]:
    """Another client sends its next query when it has a reply. Without queries, the node is idle."""
    end = time.monotonic() + seconds
    following = itertools.cycle(queries)
    with connect(system) as client:
        def goes_on() -> bool:
            if select.select([client.socket], [], [], 0)[0]:
                if isinstance(reply := client.read(), ReplyError):
                    raise reply
                client.send(next(following))
            return time.monotonic() < end

        if queries:
            client.send(next(following))
        return get_waits(system, goes_on)


def waits_beside_backfill(system: System, index: str, *fields: object) -> list[float]:
    calls = itertools.count(1)
    with connect(system) as client:
        client(*create(index, *fields))
        return get_waits(system, lambda: next(calls) % 20 != 0 or not is_built(client, index))


class Bench:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.vectors = Vectors()
        self.waits: dict[str, list[float]] = {}
        self.memory_rows: list[str] = []
        self.differences: list[str] = []

    def times(self, systems: Sequence[System], queries: Sequence[Command]) -> tuple[list[float], list[list[Any]]]:
        """Returns each system's CPU seconds for a query, and its replies."""
        seconds = [0.0] * len(systems)
        replies: list[list[Any]] = [[] for _ in systems]
        for number in range(self.options.rounds):
            for index in range(len(systems))[::-1 if number % 2 else 1]:
                spent, replies[index] = send(systems[index], queries)
                seconds[index] += spent / len(queries) / self.options.rounds
        return seconds, replies

    def compare(self, title: str, systems: Sequence[System], queries: Sequence[Command],
                essence: Callable[[list[Any]], object]) -> None:
        """`essence` is the part of a reply on which the systems must agree."""
        seconds, replies = self.times(systems, queries)
        print(row(title, [1e6 * each for each in seconds], "µs"), flush=True)
        if not any(reply[0] for reply in replies[-1]):
            self.differences.append(f"{title}: no query has found anything")
        self.differences += [f"{title}: {query[2]} gives {own}, but the reference gives {other}"
                             for query, other, own in zip(queries, replies[0], replies[-1], strict=True)
                             if essence(other) != essence(own)]

    def build(self, kind: str, systems: Sequence[System], documents: int, index: str, *fields: object) -> None:
        """The keys exist already, so the growth of the process is the index."""
        reported = reported_bytes(systems[-1])
        seconds, sizes = [], []
        for system in systems:
            before = resident_bytes(system)
            seconds.append(backfill(system, index, *fields))
            sizes.append((resident_bytes(system) - before) / documents)
        reported = reported_bytes(systems[-1]) - reported
        print(row(f"backfill of {documents:,} {kind}, elapsed", seconds, "s"))
        print(row("memory of that index, for each document", sizes, "B"), flush=True)
        self.memory_rows.append(f"| {kind} | {cell(sizes[-1], 'B')} | {cell(reported / documents, 'B')} |")

    def of_vectors(self, systems: Sequence[System]) -> None:
        size, count, own = self.options.vectors, self.options.queries, systems[-1]
        for system in systems:
            send(system, self.vectors.writes(0, size))
        self.build("vectors", systems, size, "vectors", *vector_field("FLAT"))
        nearest = self.vectors.queries("vectors", count)
        # Rounding may swap two neighbours, so their order is not compared.
        self.compare(f"the 10 nearest of {size:,} vectors", systems, nearest, set)
        self.waits["nothing"] = waits_beside_queries(own, [], self.options.seconds)
        self.waits["queries for the nearest vectors"] = waits_beside_queries(own, nearest, self.options.seconds)
        fields = (*vector_field("FLAT"), *ATTRIBUTES)
        self.waits["a backfill of vectors"] = waits_beside_backfill(own, "items", *fields)
        for system in systems[:-1]:
            backfill(system, "items", *fields)
        self.compare("the same, if 1% pass a tag filter", systems,
                     self.vectors.queries("items", 5 * count, is_filtered=True), set)
        self.compare("a tag of 1%, a numeric range of 30%, and `SORTBY`", systems, range_queries(10 * count), list)

    def of_texts(self, systems: Sequence[System]) -> None:
        size, count, own = self.options.texts, self.options.queries, systems[-1]
        writes = text_writes(size)
        for system in systems:
            backfill(system, "texts", *TEXT)
        print(row(f"writing and indexing a text of {WORDS_IN_DOCUMENT} words",
                  [1e6 * write_indexed(system, writes) for system in systems], "µs"))
        self.build("texts", systems, size, "second", *TEXT)
        # The systems score differently, so only their counts are compared.
        self.compare("two words of ranks 11 to 1,000", systems, word_queries(20 * count, range(10, 1000)),
                     lambda reply: reply[0])
        common = word_queries(count, range(10))
        self.compare("two of the 10 most common words", systems, common, lambda reply: reply[0])
        self.waits["queries for common words"] = waits_beside_queries(own, common, self.options.seconds)
        self.waits["a backfill of texts"] = waits_beside_backfill(own, "third", *TEXT)

    def print_memory_and_waits(self) -> None:
        print("\n| Kvorum's index, for each document | resident memory | `INFO search` |\n|---|---|---|")
        print(*self.memory_rows, sep="\n")
        print("\n| another client's `GET` on Kvorum, beside | requests | median | p99 | longest |")
        print("|---|---|---|---|---|")
        for title, waits in self.waits.items():
            cells = [cell(waits[int(share * (len(waits) - 1))], "ms") for share in (0.5, 0.99, 1)]
            print(f"| {title} | {len(waits):,} | {' | '.join(cells)} |", flush=True)

    def of_hnsw(self, systems: Sequence[System]) -> None:
        """Recall is the share of Kvorum's exact results that a query finds."""
        size, count = self.options.hnsw_vectors, 2 * self.options.queries
        inserts = []
        for system in systems:
            backfill(system, "vectors", *vector_field("HNSW"), *TEXT)
            inserts.append(write_indexed(system, self.vectors.writes(0, size)))
        print(f"\n| the 10 nearest of only {size:,} vectors | write and index | query | recall |\n|---|---|---|---|")
        exact: list[Any] = []
        for title, index, tuning in (("Kvorum", -1, ""), ("the reference's HNSW", 0, ""),
                                     ("the same with `EF_RUNTIME 100`", 0, " EF_RUNTIME 100")):
            [seconds], [replies] = self.times([systems[index]], self.vectors.queries("vectors", count, tuning=tuning))
            exact = exact or replies
            found = sum(len(set(one[1:]) & set(other[1:])) for one, other in zip(exact, replies, strict=True))
            print(f"| {title} | {cell(1e6 * inserts[index], 'µs')} | {cell(1e6 * seconds, 'µs')} | "
                  f"{found / (10 * count):.2f} |", flush=True)

    def by_size(self, system: System) -> None:
        backfill(system, "vectors", *vector_field("FLAT"), *ATTRIBUTES, *TEXT)
        print("\n| vectors on Kvorum | the 10 nearest | if 1% pass a tag filter |\n|---|---|---|")
        for first, end in itertools.pairwise([0, *sorted(set(self.options.sizes))]):
            send(system, self.vectors.writes(first, end))
            loads = [self.vectors.queries("vectors", self.options.queries, filtered) for filtered in (False, True)]
            cells = [cell(1000 * self.times([system], queries)[0][0], "ms") for queries in loads]
            print(f"| {end:,} | {' | '.join(cells)} |", flush=True)

    def of_shards(self) -> None:
        """Each shard has one node. The first one has the client, so it also merges."""
        size, rounds = self.options.vectors, self.options.rounds
        queries = self.vectors.queries("vectors", self.options.queries)
        program = os.path.join(os.path.abspath(self.options.bin), "kvorum-server")
        os.makedirs(self.options.folder, exist_ok=True)
        with contextlib.ExitStack() as stack:
            clusters, clients = [], []
            for shards in 1, 3:
                folder = stack.enter_context(tempfile.TemporaryDirectory(dir=self.options.folder))
                clusters.append(stack.enter_context(Groups(program, first=shards, size=1, folder=folder, options=(
                    "--proxy-parallel-pipelines", "yes", "--snapshot-log-size", "100gb",
                    "--snapshot-log-entries", str(10**9)), patient=False)))
                clusters[-1].leader_of(1)
                clients.append(stack.enter_context(clusters[-1].client(1, proxy=True, timeout=TIMEOUT_S)))
                writes = self.vectors.writes(0, size)
                while batch := list(itertools.islice(writes, PIPELINE)):
                    clients[-1].pipeline(batch)
                clients[-1](*create("vectors", *vector_field("FLAT")))
                clients[-1](*queries[0])  # waits for the backfill
            spent = [[0.0] * len(cluster.nodes) for cluster in clusters]
            replies = []
            for _, index in itertools.product(range(rounds), range(len(clusters))):
                pids = [node.process.pid for node in clusters[index].nodes.values()]
                before = list(map(cpu_seconds_of, pids))
                replies.append([clients[index](*query) for query in queries])
                for node, pid in enumerate(pids):
                    spent[index][node] += cpu_seconds_of(pid) - before[node]
        if replies[0] != replies[1] or replies[0][0][0] != 10:
            self.differences.append("three shards find other vectors than one")
        print("| Kvorum | one shard | the busiest of three | relative |\n|---|---|---|---|")
        print(row(f"the 10 nearest of {size:,} vectors", [1e6 * max(each) / rounds / len(queries) for each in spent],
                  "µs"), flush=True)

    def of_other_keys(self, system: System) -> None:
        """One process takes turns with and without the index, because processes differ in speed."""
        writes = [("SET", f"other:{number}", "v" * 100) for number in range(self.options.sets)]
        send(system, writes)
        without, beside = [], []
        for _ in range(3 * self.options.rounds):
            without.append(send(system, writes)[0])
            backfill(system, "texts", *TEXT)
            beside.append(send(system, writes)[0])
            send(system, [("FT.DROPINDEX", "texts")])
        print("\n| Kvorum | without an index | with an index | relative |\n|---|---|---|---|")
        print(row("`SET` outside all prefixes",
                  [1e6 * sorted(turns)[len(turns) // 2] / len(writes) for turns in (without, beside)], "µs"))


def measure_one_node(bench: Bench, options: argparse.Namespace) -> None:
    with servers(options) as systems:
        print(heading(systems))
        bench.of_vectors(systems)
    with servers(options) as systems:
        bench.of_texts(systems)
    bench.print_memory_and_waits()
    if options.modules and options.hnsw_vectors:
        with servers(options) as systems:
            bench.of_hnsw(systems)
    if options.sizes:
        with servers(options, with_reference=False) as [system]:
            bench.by_size(system)
    with servers(options, with_reference=False) as [system]:
        bench.of_other_keys(system)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add_options(parser, "redisearch.so")
    parser.add_argument("--vectors", type=int, default=100_000)
    parser.add_argument("--texts", type=int, default=20_000)
    parser.add_argument("--hnsw-vectors", type=int, default=20_000, help="0 leaves that table out")
    parser.add_argument("--sizes", type=int, nargs="*", default=[10_000, 100_000],
                        help="numbers of vectors for Kvorum alone; a million need 5 GB of memory and 4 GB of disk")
    parser.add_argument("--queries", type=int, default=30, help="in each round; quick kinds get a multiple")
    parser.add_argument("--sets", type=int, default=30_000, help="in each turn of SET")
    parser.add_argument("--seconds", type=float, default=3, help="of GET beside each kind of query")
    parser.add_argument("--shards", action="store_true", help="only compare a vector query on one and three shards")
    options = parser.parse_args()
    bench = Bench(options)
    if options.shards:
        bench.of_shards()
    else:
        measure_one_node(bench, options)
    if bench.differences:
        sys.exit("\n  ".join([f"{len(bench.differences)} results are wrong:", *bench.differences[:20]]))


if __name__ == "__main__":
    main()
