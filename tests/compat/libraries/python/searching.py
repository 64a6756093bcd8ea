# SPDX-License-Identifier: Apache-2.0
"""What the programs that use FT.* share: made-up embeddings, a plain scan, and a record of acknowledged writes."""
import functools
import itertools
import math
import operator
import random
import sys
from collections.abc import Callable, Iterable

from common import fail, succeed
from rounds import through_fault

URL = f"redis://127.0.0.1:{sys.argv[2]}"
DIMENSIONS = 64
COLOURS = ("red", "green", "dark blue")
ANIMALS = ("foxes", "otters", "ravens", "badgers", "herons")
ROUNDS = 12  # before and after the fault; enough for each colour and animal to occur twice
ALL = 10_000  # as the limit of a query
checks = 0


def colour(number: int) -> str:
    return COLOURS[number % len(COLOURS)]


def animal(number: int) -> str:
    return ANIMALS[number % len(ANIMALS)]


def sentence(number: int) -> str:
    return f"Note {number}: the {animal(number)} are running"


@functools.cache
def embed(text: str) -> list[float]:
    """Texts are far apart, unless they differ only by a final "?". Small integers are exact in each float type."""
    numbers = random.Random(text.removesuffix("?"))
    vector = [float(numbers.randint(-100, 100)) for _ in range(DIMENSIONS)]
    vector[0] += 50 * text.endswith("?")
    return vector


@functools.cache
def distance(one: str, other: str) -> float:
    """The cosine distance of the embeddings."""
    a, b = embed(one), embed(other)
    return 1 - sum(map(operator.mul, a, b)) / (math.hypot(*a) * math.hypot(*b))


def nearest(question: str, numbers: Iterable[int], radius: float = 2) -> list[tuple[int, float]]:
    """The numbers with the distances of their sentences, nearest first."""
    pairs = ((number, distance(question, sentence(number))) for number in numbers)
    return sorted((pair for pair in pairs if pair[1] <= radius), key=operator.itemgetter(1))


def expect(what: str, found: object, expected: object) -> None:
    """Ends the program after a wrong result, even during the fault."""
    global checks
    if found != expected:
        fail(f"{what}: found {found!r:.400}, expected {expected!r:.400}")
    checks += 1


def expect_ranking(what: str, found: list[tuple[int, float]], expected: list[tuple[int, float]]) -> None:
    """Some libraries round distances to four places. Only neighbours that FLOAT32 cannot tell apart may swap."""
    distances = dict(expected)
    expect(what, sorted(number for number, _ in found), sorted(distances))
    for (number, reported), (_, at_this_rank) in zip(found, expected, strict=True):
        if abs(reported - distances[number]) > 1e-4 or abs(at_this_rank - distances[number]) > 1e-6:
            fail(f"{what}: {number} has a wrong distance or rank in {found!r:.400}, expected {expected!r:.400}")


def series(write: Callable[[int], object], check: Callable[[range], None]) -> Callable[[], None]:
    """Returns a step that writes the next number, and then checks all numbers so far.

    A write that has failed is repeated, so it must be idempotent. One that was acknowledged is never repeated.
    """
    written = 0

    def step() -> None:
        nonlocal written
        write(written)
        written += 1
        check(range(written))
    return step


def conversation(what: str, append: Callable[[str], object], read: Callable[[], list[str]]) -> Callable[[], None]:
    """Returns a step that appends a message and reads all. Only a message whose write has failed may be missing."""
    numbers = itertools.count()
    sent: list[str] = []
    in_doubt: set[str] = set()

    def step() -> None:
        message = sentence(next(numbers))
        sent.append(message)
        in_doubt.add(message)
        append(message)
        in_doubt.remove(message)
        found = read()
        expect(what, found, [message for message in sent if message not in in_doubt or message in found])
    return step


def run(*steps: Callable[[], None], finally_check: Callable[[], None]) -> None:
    """Repeats the steps before, during and after the fault."""
    def all_steps() -> None:
        for step in steps:
            step()

    through_fault(all_steps, ROUNDS)
    finally_check()
    succeed(f"checks={checks}")
