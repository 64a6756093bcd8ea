#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random commands of users with random rules, to Redis and to Kvorum: the same refusals.

Usage: rights_test.py <kvorum-server>"""
import random
import re
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e"))
from kvorum_cluster import Client, Cluster  # noqa: E402
from redis_server import Redis  # noqa: E402

SERVER = sys.argv.pop(1)
MORE = ["PUBLISH key 1", "EVAL return 1 key", "EVAL_RO return 1 key", "BLPOP key key 0.001", "BZPOPMIN key 0.001",
        "BLMOVE key key LEFT LEFT 0.001", "WATCH key", "PING", "CLIENT ID", "CONFIG GET port", "LASTSAVE"]
# Valkey lets a user change deadlines by HGETEX who may only read, and compare by DELIFEQ who may only write.
STRICTER_HERE = ("HGETEX", "DELIFEQ")
WORDS_OF_REDIS_70 = {"this user has no permissions to access one of the keys used as arguments":
                     "No permissions to access a key",
                     "this user has no permissions to access one of the channels used as arguments":
                     "No permissions to access a channel",
                     "this user": "User u"}


def draw_command(chance, syntax):
    while group := re.search(r"\[([^][<>]*)\]|<([^][<>]*)>", syntax):
        choices = group[0][1:-1].split("|")
        left_out = group[1] is not None and chance.random() < 0.5
        syntax = syntax[:group.start()] + ("" if left_out else chance.choice(choices)) + syntax[group.end():]
    return [chance.choice("abc") if re.match("key|source|dest|newkey", word) else "1" if word.islower() else word
            for word in syntax.replace("...", "").split()]


def draw_rules(chance, names):
    return ["+@all", *(chance.choice("+-") + chance.choice(chance.choice(names)) for _ in range(3)),
            *(chance.choice(("~", "%R~", "%W~", "&")) + chance.choice(("a", "b", "[bc]")) for _ in range(3))]


def refusal(reply):
    text = str(reply)
    for old, new in WORDS_OF_REDIS_70.items():
        text = text.replace(old, new)
    return text if text.startswith("NOPERM") else None


class Rights(unittest.TestCase):
    def test_the_same_refusals(self):
        redis = self.enterContext(Redis())
        cluster = self.enterContext(Cluster(SERVER, nodes=1))
        cluster.wait_for_leader()
        admins = redis.client, self.enterContext(cluster.client(1))
        users = self.enterContext(Client(redis.port)), self.enterContext(cluster.client(1))
        lines = [line.split(" ;")[0] for file in sorted(HERE.glob("commands/*.txt"))
                 for line in file.read_text().splitlines() if line[:1].isupper()] + MORE
        lines = [line for line in lines
                 if redis("COMMAND", "INFO", line.split()[0]) != [None] and not line.startswith(STRICTER_HERE)]
        # The other server has no modules.
        modules = b"json", b"bloom", b"search"
        categories = ["@" + name.decode() for name in admins[1]("ACL", "CAT") if name not in modules]
        names = [line.split()[0] for line in lines], categories
        chance = random.Random(1)
        different, refused = {}, 0
        for _ in range(100):
            rules = draw_rules(chance, names)
            rules += ["(" + " ".join(draw_rules(chance, names)) + ")"] * chance.randrange(2)
            for admin, user in zip(admins, users, strict=True):
                admin("ACL", "SETUSER", "u", "reset", "on", "nopass", *rules)
                user("AUTH", "u", "")
            commands = [draw_command(chance, line) for line in lines]
            # CLAIM needs no other rights. Redis 8.0 does not know it, and finds no keys behind it.
            for_redis = [" ".join(command).replace(" CLAIM 1 ", " ").split() for command in commands]
            replies = users[0].pipeline(for_redis), users[1].pipeline(commands)
            for command, theirs, ours in zip(commands, *replies, strict=True):
                refused += refusal(ours) is not None
                # Unbalanced streams name no keys here. Redis 7.0 loses the flags of PFMERGE without a source.
                meant = "Unbalanced" in str(ours) or command[:-1] == ["PFMERGE"]
                # A server without IFNE does not know that it reads the key.
                meant |= bool({"IFNE", "IFDNE"} & set(command)) and refusal(ours) is not None
                # Redis lets a user who may only write compare by DELEX, which reveals the value.
                meant |= command[0] == "DELEX" and len(command) > 2 and refusal(ours) is not None
                if refusal(theirs) != refusal(ours) and not meant:
                    different[command[0]] = f"{' '.join(rules)}: {' '.join(command)}: Redis {theirs}, Kvorum {ours}"
        self.assertFalse(bool(different), "\n" + "\n".join(different.values()))
        self.assertGreater(refused, 1000)


if __name__ == "__main__":
    unittest.main()
