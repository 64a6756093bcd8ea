# SPDX-License-Identifier: Apache-2.0
"""Compares two raw replies by the rules of judge.cc and reply.cc, also inside the reply to EXEC."""

NOTHING_THERE = (b":0\r\n", b":-1\r\n", b"*0\r\n", b"$-1\r\n", b"*-1\r\n", b"~0\r\n", b"%0\r\n", b"_\r\n")


def split(reply, start=0):
    """(first line, elements, end) of the reply that begins at `start`."""
    end = reply.index(b"\r\n", start) + 2
    line = reply[start:end - 2]
    elements = []
    if line[:1] in b"$=" and line != b"$-1":
        end += int(line[1:]) + 2
    elif line[:1] in b"*~%>":
        for _ in range(int(line[1:]) * (2 if line[:1] == b"%" else 1)):
            begin, end = end, split(reply, end)[2]
            elements.append(reply[begin:end])
    return line, elements, end


def canonical(reply, compare):
    line, elements, _ = split(reply)
    if compare == "kind only":
        return line if elements or line == b"*0" else line[:1]
    if compare == "exact" or not elements:
        return reply
    size = 2 if compare == "any order of pairs" or line[:1] == b"%" else 1
    parts = [canonical(element, compare) for element in elements]
    return line + b"".join(sorted(b"".join(parts[i:i + size]) for i in range(0, len(parts), size)))


def without_minus_zero(reply):
    return reply.replace(b"$2\r\n-0\r\n", b"$1\r\n0\r\n").replace(b",-0\r\n", b",0\r\n")


def agree(step, kvorum, redis):
    if kvorum == redis or step.compare == "ignored":
        return True
    if step.compare == "no error":
        return not kvorum.startswith(b"-")
    if step.compare == "one of":
        keys = split(redis)[1]
        return kvorum in (keys or (b"$-1\r\n", b"_\r\n"))
    if step.queued:
        (our_line, ours, _), (their_line, theirs, _) = split(kvorum), split(redis)
        return our_line == their_line and all(map(agree, step.queued, ours, theirs, strict=False))
    if (step.called or step.command[0])[:1] in b"zZ":
        kvorum, redis = without_minus_zero(kvorum), without_minus_zero(redis)
    # Kvorum checks the arguments before the data, so it may name another fault, or one that Redis ignores.
    if kvorum == step.refusal and (redis.startswith(b"-") or redis in NOTHING_THERE):
        return True
    return canonical(kvorum, step.compare) == canonical(redis, step.compare)
