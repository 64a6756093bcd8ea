# SPDX-License-Identifier: Apache-2.0
"""The differences from one Redis that clients_test.py and first_requests_test.py tolerate or avoid. Each quotes
the page of docs/ that names it, and is tolerated only while the page has that phrase."""
import functools

from kvorum_manual import DOCS

PHRASES = {
    "error text": ("commands.md", "Error texts may differ."),
    "arguments first": ("commands.md", "checks a command's arguments before its keys"),  # in route_replies.py
    "minus zero": ("commands.md", "A score of -0 is stored as 0."),  # in route_replies.py
    "late pop": ("guarantees.md", "Its pop follows the push by a round trip. A read in between sees the element."),
    "scripts overtake": ("guarantees.md", "a concurrent command may take an element first"),
    "order of beginning": ("guarantees.md", "two clients begin within the time of one write"),
    "stale read": ("guarantees.md", "so reads can be stale, even right after the client's own write"),
    "late invalidation": ("guarantees.md", "Invalidations are asynchronous."),
    "expired key": ("guarantees.md", "can still return or count a key for about 100 ms after it has expired"),
    "retry": ("guarantees.md", "`TRYAGAIN`, `LOADING`) only if the command was not executed"),
    "tracked script": ("commands.md", "For a script, tracks the keys that it reads, not the keys that it declares."),
    "cached estimate": ("commands.md", "Does not cache the estimate in the value"),
    "more invalidations": ("commands.md", "It may send more invalidations than Redis"),
    "empty flush": ("commands.md", "sends none for a flush of an empty database"),
    "watched groups": ("commands.md", "consumer groups or last id counts as a change of the key"),
    "watched database": ("commands.md", "A flush or `SWAPDB` counts as a change of every key"),
    "references disagree": ("commands.md", "differ from each other, Kvorum follows one of them"),
    "rewound group": ("commands.md", "A lower id wakes the group's blocked readers at once."),
    "whole database": ("sharding.md", "Inside `MULTI`, these commands are refused."),
}


@functools.cache
def documented(name: str) -> bool:
    page, phrase = PHRASES[name]
    return phrase in " ".join((DOCS / page).read_text(encoding="utf-8").split())
