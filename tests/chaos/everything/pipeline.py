# SPDX-License-Identifier: Apache-2.0
"""Sends one pipeline, and checks that each command gets exactly one reply.

A pipeline ends with an ECHO of a unique text. If a reply is missing, the text comes too early. If there is
one too many, something else comes in its place."""
import itertools
import time

from kvorum_cluster import ReplyError, ReplyMismatch
from request import Outcome, outcome_of

_markers = itertools.count()


def exchange(client, requests):
    """Fills in the outcomes. After an OSError, the unanswered requests remain DISCONNECTED."""
    marker = b"end of pipeline %d" % next(_markers)
    commands = [*(command for request in requests for command in request.commands), ("ECHO", marker)]
    sent = time.monotonic()
    for request in requests:
        request.sent = sent
    client.socket.sendall(b"".join(map(client.encode, commands)))
    for request in requests:
        replies = []
        for _ in request.commands:
            reply, raw = client.read_raw()
            if reply == marker:
                raise ReplyMismatch("a reply is missing")
            replies.append(reply)
        request.answered, request.outcome = time.monotonic(), outcome_of(reply)
        request.reply, request.raw_reply = reply, raw
        check_replies(request, replies)
    if (last := client.read()) != marker:
        raise ReplyMismatch(f"{last!r} came in place of the last reply")


def check_replies(request, replies):
    *queueing, last = replies
    for reply, expected in zip(queueing, itertools.chain(["OK"], itertools.repeat("QUEUED")), strict=False):
        if reply != expected and not outcome_of(reply) is request.outcome is Outcome.REFUSED:
            raise ReplyMismatch(f"{reply!r} came in place of {expected}")
    if request.done and (last.word if isinstance(last, ReplyError) else None) != request.expected_error:
        raise ReplyMismatch(f"unexpected reply {last!r}")
