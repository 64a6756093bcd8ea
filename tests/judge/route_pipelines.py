# SPDX-License-Identifier: Apache-2.0
"""Turns sequences of `kvorum-judge --print` into pipelines with transactions, for a sharded cluster."""
import itertools
import json
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

KEY = re.compile(rb"[a-z-]+:\d")  # as in arguments.cc
UNIX_TIME = re.compile(rb"(1699999|1700000)\d{3}(\d{3})?")  # near kFirstMs of clock.h
FUTURE_TIME = re.compile(rb"(4699999|4700000)\d{3}(\d{3})?")
COUNTING_COMMANDS = (b"DBSIZE", b"KEYS", b"RANDOMKEY")
# The proxy port refuses the counting commands inside MULTI.
OUTSIDE_TRANSACTIONS = (b"SELECT", b"HELLO", *COUNTING_COMMANDS)


class Step(NamedTuple):
    """See print.h."""

    command: tuple[bytes, ...]
    compare: str = "exact"
    refusal: bytes = b""
    queued: tuple[Step, ...] = ()  # for EXEC
    called: bytes = b""  # for a script that returns the reply to one command: its name
    keys: tuple[bytes, ...] = ()  # where a test needs them
    only_reads: bool = False


def known_differences(without=()):
    lines = Path(__file__).with_name("route_differences.txt").read_text().splitlines()
    patterns = [f"(?:{line.split(' ; ')[1]})" for line in lines
                if line and not line.startswith(("#", *without))]
    return re.compile("|".join(patterns).encode(), re.IGNORECASE | re.DOTALL)


def argument(text):
    """Moves an absolute expiry time far into the future, so that no key expires during the test."""
    word = text.encode("latin-1")
    return b"4" + word[1:] if UNIX_TIME.fullmatch(word) else word


def step_of(fields):
    command = tuple(map(argument, fields["command"]))
    return Step(command, fields["compare"], fields["refusal"].encode("latin-1"))


def printed(judge, server, first_seed, count, *options):
    return subprocess.run([judge, "--print", "--server", server, "--first-seed", str(first_seed),
                           "--seeds", str(count), "--commands", "80", *options],
                          capture_output=True, text=True, check=True).stdout.splitlines()


def generate(judge, server, first_seed, count, *options, keep=()):
    """One sequence for each seed, without the known differences, except those that `keep` names."""
    known = known_differences(keep)
    sequences = [map(step_of, json.loads(line)) for line in printed(judge, server, first_seed, count, *options)
                 if line.startswith("[")]
    return [[step for step in steps if not known.fullmatch(b" ".join(step.command))] for steps in sequences]


def may_leave_expired_key(step):
    """Whether the step may store a key that has already expired. Both servers may count it for a while."""
    words = [word.upper() for word in step.command]
    return any(option in (b"EXAT", b"PXAT") and not FUTURE_TIME.fullmatch(time)
               for option, time in itertools.pairwise(words))


def in_one_slot(steps, tag, redis):
    """Gives all keys a hash tag. Drops commands in which the generator has put another word for a key."""
    prefix = b"{%b}" % tag.encode()
    tagged = [step._replace(command=tuple(prefix + w if KEY.fullmatch(w) else w for w in step.command))
              for step in steps]
    replies = redis.pipeline([("COMMAND", "GETKEYS", *step.command) for step in tagged])
    keys = [reply if isinstance(reply, list) else [] for reply in replies]
    return [(step, named) for step, named in zip(tagged, keys, strict=True)
            if all(key.startswith(prefix) for key in named)]


def with_transactions(steps, random):
    """`steps`: pairs of a step and its keys. Returns units: one command, or a whole transaction."""
    units = []
    while steps:
        size = random.randint(1, 6)
        taken, steps = steps[:size], steps[size:]
        body = tuple(step for step, _ in taken)
        if random.random() < 0.6 or any(step.command[0].upper() in OUTSIDE_TRANSACTIONS for step in body):
            units += [[step] for step in body]
            continue
        before = []
        if taken[0][1] and random.random() < 0.3:
            key = taken[0][1][0]
            before.append(Step((b"WATCH", key)))
            if random.random() < 0.3:
                before.append(Step((b"SET", key, b"aborts the transaction")))
        end = Step((b"DISCARD",)) if random.random() < 0.1 else Step((b"EXEC",), queued=body)
        units.append([*before, Step((b"MULTI",)), *(s._replace(compare="exact") for s in body), end])
    return units


def pipelines(sequences, random):
    """Interleaves the units of several sequences, each in its order, and cuts them anywhere."""
    turns = [iterator for units in sequences for iterator in [iter(units)] * len(units)]
    random.shuffle(turns)
    steps = [step for iterator in turns for step in next(iterator)]
    while steps:
        size = random.choice([1, 2, 5, 20, 100])
        yield steps[:size]
        steps = steps[size:]


def with_exact_counts(batches):
    """Chooses how to compare DBSIZE, KEYS and RANDOMKEY. "one of": Redis gets KEYS * instead."""
    uncertain = False
    for steps in batches:
        for place, step in enumerate(steps):
            uncertain = uncertain or may_leave_expired_key(step)
            name = step.command[0].upper()
            if name in COUNTING_COMMANDS and not step.refusal:
                exact = {b"DBSIZE": "exact", b"KEYS": "any order", b"RANDOMKEY": "one of"}[name]
                steps[place] = step._replace(compare="no error" if uncertain else exact)
        yield steps
