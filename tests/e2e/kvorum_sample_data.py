# SPDX-License-Identifier: Apache-2.0
"""Data of every type, to be written by one release and read by another.

The fixtures in released/ hold this data set, and their JSON files hold its fingerprints. So read_all()
must go on reading the same things for the keys that they name. Expiry times lie in the year 2100.
"""
import hashlib
import random

from kvorum_cluster import ReplyError

YEAR_2100 = 4102444800
FUNCTION = "#!lua name=kept\nredis.register_function('twice', function(k, a) return 2 * tonumber(a[1]) end)"
SCRIPT = "return redis.call('GET', KEYS[1])"
STRING_SIZES = (0, 1, 7, 40, 200, 3000)
COLLECTION_SIZES = (1, 5, 128, 129, 700)
READS = {"string": ("GET",), "list": ("LRANGE", 0, -1), "set": ("SMEMBERS",), "hash": ("HGETALL",),
         "zset": ("ZRANGE", 0, -1, "WITHSCORES"), "stream": ("XRANGE", "-", "+")}


def collections(rnd, n, size):
    members = range(size)
    yield "RPUSH", f"list:{n}", *(f"{i}:{n}" for i in members)
    yield "EXPIREAT", f"list:{n}", YEAR_2100 + n
    yield "SADD", f"set:{n}", *(f"m{rnd.randrange(10**5)}" for _ in members)
    yield "SADD", f"integers:{n}", -10**12, *(rnd.randrange(-10**4, 10**4) for _ in members)
    yield "ZADD", f"zset:{n}", *(x for i in members for x in (rnd.choice([0, 1.5, -3, i, 2.0**60]), f"m{i}"))
    yield "HSET", f"hash:{n}", *(x for i in members for x in (f"f{i}", "v" * (i % 90)))
    yield "HEXPIREAT", f"hash:{n}", YEAR_2100 + n, "FIELDS", 1, "f0"
    for i in members[:130]:
        yield "XADD", f"stream:{n}", f"{i + 1}-{n}", "a", i, "b", "x" * (i % 40)
    yield "XGROUP", "CREATE", f"stream:{n}", "readers", 0
    yield "XREADGROUP", "GROUP", "readers", "r1", "COUNT", 3, "STREAMS", f"stream:{n}", ">"
    yield "XDEL", f"stream:{n}", f"1-{n}"
    yield "PFADD", f"hll:{n}", *range(size * 3)
    yield "SETBIT", f"bits:{n}", size * 100, 1
    yield "GEOADD", f"geo:{n}", rnd.uniform(-170, 170), rnd.uniform(-80, 80), "place"


def commands(seed, part):
    """Parts 0 and 1 write different keys of all types: one is for a snapshot, and one for the Raft log."""
    rnd = random.Random(2 * seed + part)
    yield "FUNCTION", "LOAD", "REPLACE", FUNCTION
    yield "SCRIPT", "LOAD", SCRIPT
    for n, size in enumerate(STRING_SIZES * 3, 100 * part):
        yield "SET", f"string:{n}", bytes(rnd.choices(b"\x00\xffab cd", k=size))
    yield "SET", f"large:{part}", rnd.randbytes(100) * 3000
    for n, size in enumerate(COLLECTION_SIZES, 100 * part):
        yield from collections(rnd, n, size)
    yield from (("SELECT", 7), ("SET", f"other database {part}", seed), ("SELECT", 0))
    yield "CONFIG", "SET", "notify-keyspace-events", "KEA"


KEYS = sorted({argv[1] for part in (0, 1) for argv in commands(0, part) if ":" in str(argv[1])})


def write(client, seed, part):
    pending = list(commands(seed, part))
    for first in range(0, len(pending), 50):
        for reply in client.pipeline(pending[first:first + 50]):
            if isinstance(reply, ReplyError):
                raise reply


def read_key(client, key):
    kind = client("TYPE", key)
    assert kind in READS, f"the type of {key} is {kind}"
    command, *arguments = READS[kind]
    value = client(command, key, *arguments)
    more = [client("EXPIRETIME", key)]
    if kind == "set":
        value.sort()
    elif kind == "hash":
        value = sorted(zip(value[::2], value[1::2], strict=True))
        more.append(client("HEXPIRETIME", key, "FIELDS", 1, "f0"))
    elif kind == "stream":
        more += [client("XPENDING", key, "readers"), client("XINFO", "GROUPS", key)]
    return kind, value, more


def read_all(client):
    """A fingerprint for each key, and for each other thing that commands() has written."""
    seen = {key: read_key(client, key) for key in KEYS}
    seen["function"] = client("FCALL", "twice", 0, 21)
    seen["script"] = client("EVALSHA", hashlib.sha1(SCRIPT.encode()).hexdigest(), 1, "string:1")
    seen["setting"] = client("CONFIG", "GET", "notify-keyspace-events")
    client("SELECT", 7)
    seen["database 7"] = [client("GET", f"other database {part}") for part in (0, 1)]
    client("SELECT", 0)
    # Before feature level 3, the score 2^60 was printed rounded. Both spellings count as equal.
    texts = {name: repr(value).replace(str(2**60), "1152921504606847000") for name, value in seen.items()}
    return {name: hashlib.sha256(text.encode()).hexdigest()[:16] for name, text in texts.items()}
