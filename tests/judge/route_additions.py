# SPDX-License-Identifier: Apache-2.0
"""Commands that `kvorum-judge --print` does not generate: scripts, blocking commands, PUBLISH, and commands
for several slots. A unit is a list of steps that no other command interrupts."""
import hashlib

from route_pipelines import Step

# Redis 7.0 may round 0.001 down to 0, which means no timeout.
TINY_TIMEOUT_S = b"0.002"
CALL = b"return redis.pcall(unpack(ARGV))"
CALL_SHA = hashlib.sha1(CALL).hexdigest().encode()
SCRIPTS = (
    b"return {redis.call('TYPE', KEYS[1]), redis.call('EXISTS', KEYS[1], KEYS[2])}",
    b"redis.call('DEL', KEYS[1]) return {redis.call('RPUSH', KEYS[1], 'a', 'b'), redis.call('LPOP', KEYS[1])}",
    b"redis.call('SET', KEYS[1], 7) return redis.error_reply('ERR after a write')",
    b"redis.call('PUBLISH', ARGV[1], redis.call('TYPE', KEYS[1]).ok) return redis.call('DEL', KEYS[2])",
    b"redis.setresp(3) return {redis.pcall('GET', KEYS[1]), true, false, 1.5, {map={a=1}}, {double=0.5}}",
)
BLOCKING = (b"BLPOP KEY OTHER TIMEOUT", b"BRPOP KEY TIMEOUT", b"BLMOVE KEY OTHER LEFT RIGHT TIMEOUT",
            b"BLMOVE KEY KEY RIGHT LEFT TIMEOUT", b"BRPOPLPUSH KEY OTHER TIMEOUT",
            b"BLMPOP TIMEOUT 2 OTHER KEY LEFT COUNT 2", b"BZPOPMIN KEY OTHER TIMEOUT", b"BZPOPMAX KEY TIMEOUT")
WHOLE_DATABASE = (Step((b"DBSIZE",)), Step((b"KEYS", b"*"), "any order"), Step((b"RANDOMKEY",)))


def channels_of(tag):
    """For PUBLISH, and for scripts. They are separate because a transaction's scripts publish first."""
    return b"{%b}client" % tag.encode(), b"{%b}script" % tag.encode()


def keys_of(steps, tag):
    """`steps`: pairs of a step and its keys. Omits HyperLogLogs, whose cached count differs from Redis's."""
    hyperloglogs = {key for step, keys in steps if step.command[0].upper().startswith(b"PF") for key in keys}
    return sorted({key for _, keys in steps for key in keys} - hyperloglogs | {b"{%b}other:0" % tag.encode()})


def in_script(step, keys, random):
    start = random.choice([(b"EVAL", CALL), (b"EVALSHA", CALL_SHA)])
    return step._replace(command=(*start, b"%d" % len(keys), *keys, *step.command), called=step.command[0])


def fill_and_pop(tag, timeout, random, keys=()):
    """Returns a push and a blocking pop. They use `keys`, of any type, or else keys of the right type."""
    template = random.choice(BLOCKING)
    kind, name, *scores = (b"zset", b"ZADD", b"1") if template.startswith(b"BZ") else (b"list", b"RPUSH")
    key, other = random.choices(keys or [b"{%b}%b-%d" % (tag.encode(), kind, n) for n in range(3)], k=2)
    words = {b"KEY": key, b"OTHER": other, b"TIMEOUT": timeout}
    return (Step((name, key, *scores, b"%d" % random.randrange(100))),
            Step(tuple(words.get(word, word) for word in template.split())))


def with_additions(steps, tag, random):
    """Moves some commands into scripts, and inserts others. Each item is a step and its keys."""
    keys, (channel, script_channel) = keys_of(steps, tag), channels_of(tag)
    result = []
    for number, (step, named) in enumerate(steps):
        # Scripts have their own error texts for bad arguments.
        scripted = named and not step.refusal and random.random() < 0.1
        result.append((in_script(step, named, random) if scripted else step, named))
        key, other = random.choices(keys, k=2)
        draw = random.random()
        if draw < 0.04:
            # A node routes a script differently the first time. The comment makes it a new one.
            script = random.choice(SCRIPTS) + random.choice([b"", b" -- %b %d" % (tag.encode(), number)])
            name = b"EVAL_RO" if script.startswith(SCRIPTS[0]) and random.random() < 0.5 else b"EVAL"
            result.append((Step((name, script, b"2", key, other, script_channel)), [key]))
        elif draw < 0.09:
            fill, pop = fill_and_pop(tag, TINY_TIMEOUT_S, random, keys if random.random() < 0.25 else ())
            result += [(added, [fill.command[1]]) for added in [fill] * random.randint(0, 2) + [pop]]
        elif draw < 0.12:
            result.append((Step((b"PUBLISH", channel, b"%d" % number)), []))
        elif draw < 0.14:
            result.append((random.choice(WHOLE_DATABASE), []))
    return result


def without_timeout(keys, tag, random):
    """Units whose pop has no timeout, but cannot block: it finds data, or runs in a transaction."""
    _, pop = fill_and_pop(tag, b"0", random, keys)
    return [list(fill_and_pop(tag, b"0", random)), [Step((b"MULTI",)), pop, Step((b"EXEC",), queued=(pop,))]]


def across_slots(keys, random):
    """Units for `proxy-split-commands`. `keys`: a list for each slot."""
    units = []
    for number in range(12):
        name = random.choice([b"MGET", b"MSET", b"MSET", b"DEL", b"UNLINK", b"EXISTS", b"TOUCH"])
        named = [key for of_slot in keys for key in random.choices(of_slot, k=random.randint(1, 3))]
        random.shuffle(named)
        if name == b"MSET":
            named = [word for place, key in enumerate(named) for word in (key, b"%d" % (10 * number + place))]
        units.append([Step((name, *named))])
    return [*units, [Step((random.choice([b"FLUSHDB", b"FLUSHALL"]),))]] if random.random() < 0.3 else units
