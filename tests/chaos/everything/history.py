# SPDX-License-Identifier: Apache-2.0
"""Hands requests to the linearizability checker, in the format of ../history_file.h."""
import subprocess
import urllib.parse

from request import Outcome


def quoted(word):
    return urllib.parse.quote(word if isinstance(word, bytes) else str(word), safe="{}:;|") or "%-"


def arguments_of(request):
    """The checker writes a transaction as EXEC command | command."""
    if len(request.commands) == 1:
        return request.commands[0]
    return ["EXEC", *[word for command in request.commands[1:-1] for word in ("|", *command)][1:]]


def line_of(request):
    returned, reply = (int(request.answered * 1e6), request.raw_reply) if request.done else ("-", "")
    words = map(quoted, [reply, *arguments_of(request)])
    return f"{request.connection} {int(request.sent * 1e6)} {returned} {' '.join(words)}\n"


def check_linearizable(checker, path, requests, report):
    """Refused requests are left out, so a visible effect of one is a violation."""
    lines = [line_of(request) for request in requests if request.outcome is not Outcome.REFUSED]
    path.write_text("".join(["kvorum-history 1\n", *lines]))
    result = subprocess.run([checker, "--check", path], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        report.add(f"{path}: {(result.stdout + result.stderr)[:2000]}")
