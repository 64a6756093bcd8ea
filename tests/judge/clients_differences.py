# SPDX-License-Identifier: Apache-2.0
"""The differences from one Redis that clients_test.py and first_requests_test.py tolerate or avoid. Each quotes
the page of docs/ that names it, and is tolerated only while the page has that phrase."""
import functools

from kvorum_manual import DOCS

COMMANDS, CONSISTENCY = "reference/commands.md", "reference/consistency.md"
PHRASES = {
    "error text": (COMMANDS, "Error texts may differ."),
    "arguments first": (COMMANDS, "checks a command's arguments before its keys"),  # in route_replies.py
    "minus zero": (COMMANDS, "A score of -0 is stored as 0."),  # in route_replies.py
    "late pop": (CONSISTENCY, "Its pop follows the push by a round trip. A read in between sees the element."),
    "scripts overtake": (CONSISTENCY, "a concurrent command may take an element first"),
    "order of beginning": (CONSISTENCY, "two clients begin within the time of one write"),
    "stale read": (CONSISTENCY, "so reads can be stale, even right after the client's own write"),
    "late invalidation": ("guarantees.md", "Invalidations of a client-side cache are asynchronous."),
    "expired key": ("guarantees.md", "can still count a key for about 100 ms after it has expired"),
    "retry": ("guarantees.md", "`TRYAGAIN`, `LOADING`) only if the command was not executed"),
    "tracked script": (COMMANDS, "For a script, tracks the keys that it reads, not the keys that it declares."),
    "cached estimate": (COMMANDS, "Does not cache the estimate in the value"),
    "more invalidations": (COMMANDS, "It may send more invalidations than Redis"),
    "empty flush": (COMMANDS, "sends none for a flush of an empty database"),
    "watched groups": (COMMANDS, "consumer groups or last id counts as a change of the key"),
    "watched database": (COMMANDS, "A flush or `SWAPDB` counts as a change of every key"),
    "references disagree": (COMMANDS, "differ from each other, Kvorum follows one of them"),
    "rewound group": (COMMANDS, "A lower id wakes the group's blocked readers at once."),
    "whole database": ("sharding.md", "Inside `MULTI`, these commands are refused."),
}


@functools.cache
def documented(name: str) -> bool:
    page, phrase = PHRASES[name]
    return phrase in " ".join((DOCS / page).read_text(encoding="utf-8").split())
