# SPDX-License-Identifier: Apache-2.0
"""The requests of one seed of clients_test.py: the judge's commands, and traffic on a few shared queues."""
import hashlib
import itertools
import re
from pathlib import Path
from random import Random

from clients_differences import documented
from kvorum_cluster import Client
from route_pipelines import KEY, Step, may_leave_expired_key
from spread_connections import step

# In the arguments, each command follows the number of its words.
RUN = ("local r, i = {}, 1 while ARGV[i] do r[#r + 1] = redis.pcall(unpack(ARGV, i + 1, i + ARGV[i])) "
       "i = i + ARGV[i] + 1 end return r")
LIBRARY = f"""#!lua name=clients
local function run(KEYS, ARGV) {RUN} end
redis.register_function('run', run)
redis.register_function{{function_name='read', callback=run, flags={{'no-writes'}}}}"""
SHA = hashlib.sha1(RUN.encode()).hexdigest()
SCRIPTS = (("EVAL", RUN), ("EVALSHA", SHA), ("FCALL", "run"))
READING_SCRIPTS = (("EVAL_RO", RUN), ("EVALSHA_RO", SHA), ("FCALL_RO", "read"), ("FCALL", "read"))

# [a b] is optional, a|b is a choice, and Requests.word fills in the lower-case words.
QUEUES = {
    "lists": {
        "wait": ("BLPOP|BRPOP key [other] seconds", "BLMOVE key key|other LEFT|RIGHT LEFT|RIGHT seconds",
                 "BRPOPLPUSH key other seconds", "BLMPOP seconds 2 key other LEFT|RIGHT [COUNT 1|2]",
                 "BLPOP key seconds"),
        "push": ("LPUSH|RPUSH key new [new]", "RPUSH key new"),
        "take": ("LPOP|RPOP key [9]", "LTRIM key 0|1 0|-1", "LREM key 0 recent", "LMOVE key other LEFT RIGHT"),
        "read": ("LRANGE key 0 -1", "LLEN key")},
    "sorted-sets": {
        "wait": ("BZPOPMIN|BZPOPMAX key [other] seconds", "BZMPOP seconds 2 key other MIN|MAX [COUNT 1|2]"),
        "push": ("ZADD key [NX|GT|CH] 1|2|new new|a [3 new|a]", "ZINCRBY key 1 a"),
        "take": ("ZPOPMIN|ZPOPMAX key [9]", "ZREM key a|recent", "ZREMRANGEBYSCORE key 0|2 1|recent",
                 "ZREMRANGEBYRANK key 0|1 -1|-2", "ZUNIONSTORE key 1 other"),
        "read": ("ZRANGE key 0 -1 WITHSCORES", "ZCARD key")},
    "streams": {
        "wait": ("XREAD [COUNT 1] BLOCK ms STREAMS key $|$|recent", "XREAD BLOCK ms STREAMS key other $ $",
                 "XREADGROUP GROUP group consumer [COUNT 1] BLOCK ms [NOACK] STREAMS key >",
                 "XREADGROUP BLOCK ms COUNT 1|2 GROUP group consumer STREAMS key >"),
        "push": ("XADD key new f v", "XADD key [NOMKSTREAM] [MAXLEN 1|3] new f v", "XADD key MINID next|recent new f v",
                 "XGROUP CREATE key group 0|$ MKSTREAM"),
        "take": ("XREADGROUP GROUP group consumer STREAMS key >", "XTRIM key MAXLEN 0|2", "XTRIM key MINID next|recent",
                 "XACK key group recent", "XDEL key recent", "XGROUP CREATE key group $ MKSTREAM"),
        "read": ("XRANGE key - +", "XPENDING key group")},
}
ANY_TYPE = ("DEL|UNLINK key [other]", "DEL key", "RENAME key other", "COPY key other REPLACE",
            "EXPIREAT key 1|4700000000", "PERSIST key")
LOCAL = ("UNWATCH", "UNWATCH|PING", "ECHO|PING new", "CLIENT SETNAME name", "COMMAND GETKEYS GET key",
         "PUBLISH nobody new")


def transaction(body: list[Step], end: str = "EXEC") -> list[Step]:
    queued = [each._replace(compare="exact", queued=(), keys=()) for each in body]
    return [step("MULTI"), *queued, step(end)._replace(queued=tuple(body) if end == "EXEC" else ())]


def script(start: tuple[str, str], calls: list[Step]) -> Step:
    keys = sorted({key for call in calls for key in call.keys})
    words = [word for call in calls for word in (b"%d" % len(call.command), *call.command)]
    return Step((*step(*start, len(keys)).command, *keys, *words), queued=tuple(calls))


def options_of(syntaxes: list[str]) -> list[list[str]]:
    """The option words of each command that has some."""
    found = (re.findall(r"\b[A-Z]{2,}\b", syntax.partition(" ")[2]) for syntax in syntaxes)
    return [[word.lower() for word in words] for words in found if words]


def judged_syntaxes(family: str) -> list[str]:
    lines = (Path(__file__).with_name("commands") / f"{family}.txt").read_text().splitlines()
    return [line for line in lines if line[:1].isupper()]


def with_plain_group(command: tuple[bytes, ...]) -> tuple[bytes, ...]:
    """Redis's COMMAND GETKEYS can take a group or consumer named `streams` for the option."""
    if command[0] != b"XREADGROUP" or b"GROUP" not in command:
        return command
    group = command.index(b"GROUP") + 1
    return tuple(b"name" if place in (group, group + 1) else word for place, word in enumerate(command))


class Requests:
    """All keys are in one slot: one key is named `tag`, and the others have that as their hash tag.

    `queues`: a family of QUEUES. `judged`: sequences of `kvorum-judge --print`."""

    def __init__(self, random: Random, queues: str, judged: list[list[Step]], redis: Client) -> None:
        self.random, self.queues, self.redis = random, queues, redis
        self.counter = 100  # above the judge's stream ids
        self.choose_names(judged)
        self.judged = [itertools.cycle(self.usable(steps)) for steps in judged]

    def choose_names(self, judged: list[list[Step]]) -> None:
        """A key, a group and a consumer are mostly named like options of a command that they appear in."""
        random = self.random
        keys = [word.decode() for steps in judged for each in steps for word in each.command if KEY.fullmatch(word)]
        key = random.choice([f"{self.queues}:0", random.choice(keys)])
        waits = options_of(QUEUES[self.queues]["wait"])
        options = options_of(judged_syntaxes(key[:-2])) + waits * 4 * key.startswith(self.queues)
        self.tag = random.choice([*random.choice(options or waits), f"tag{random.randrange(100)}"])
        names = {name: random.choice([*random.choice(waits), name]) for name in ("g1", "c1")} | {key: self.tag}
        self.names = {name.encode(): alias.encode() for name, alias in names.items()}
        self.prefix = b"{%b}" % self.tag.encode()

    def renamed(self, original: Step) -> Step:
        def name(word: bytes) -> bytes:
            return self.names.get(word, self.prefix + word if KEY.fullmatch(word) else word)
        return original._replace(command=tuple(map(name, original.command)))

    def described(self, original: Step) -> Step:
        each = self.renamed(original)
        keys, (info,) = self.redis.pipeline([("COMMAND", "GETKEYS", *with_plain_group(each.command)),
                                             ("COMMAND", "INFO", each.command[0])])
        return each._replace(keys=tuple(keys) if isinstance(keys, list) else (), only_reads="readonly" in info[2])

    def usable(self, steps: list[Step]) -> list[Step]:
        """Each connection keeps its protocol and database."""
        calls = [self.described(each) for each in steps
                 if each.command[0] not in (b"HELLO", b"SELECT")
                 and not (may_leave_expired_key(each) and documented("expired key"))
                 and not (each.command[0].upper() == b"PFCOUNT" and documented("cached estimate"))]
        return [call for call in calls
                if all(key.startswith(self.prefix) or key == self.tag.encode() for key in call.keys)]

    def word(self, name: str, key: int, forever: bool) -> str | int:
        self.counter += name == "new"
        number = self.random.randint(1, 2)
        # Redis 7.0 may round a timeout of one millisecond down to none.
        return {"key": f"{self.queues}:{key}", "other": f"{self.queues}:{1 - key}", "group": f"g{number}",
                "consumer": f"c{number}", "new": self.counter, "next": self.counter + 1,
                "recent": self.counter + 1 - number, "seconds": 0 if forever else "0.002",
                "ms": 0 if forever else 2}.get(name, name)

    def expanded(self, templates: tuple[str, ...], forever: bool = True) -> Step:
        random = self.random
        text = re.sub(r"\[(.*?)\]", lambda part: random.choice([part[1], ""]), random.choice(templates))
        key = random.choice([0, 0, 1])
        return self.described(step(*(self.word(random.choice(word.split("|")), key, forever) for word in text.split())))

    def of_queue(self, purpose: str, forever: bool = True) -> Step:
        return self.expanded(QUEUES[self.queues][purpose], forever)

    def local(self) -> Step:
        return self.expanded(LOCAL)

    def call(self) -> Step:
        purpose = self.random.choices(["judged", "push", "take", "read", "any type"], [8, 5, 4, 2, 2])[0]
        if purpose == "judged":
            return next(self.random.choice(self.judged))
        return self.expanded(ANY_TYPE) if purpose == "any type" else self.of_queue(purpose)
