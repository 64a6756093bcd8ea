# SPDX-License-Identifier: Apache-2.0
"""record_modules_off.py <folder with the kvorum-server of 0.8.0>

Writes released/0d336ee/modules-off.tar.xz and modules-off.json: the Raft log of a node with `builtin-modules no`,
its ACL file, its digest, and pairs of a read and its reply. That release drops @json from such a node's ACL rules.
"""
import json
import sys
from pathlib import Path

from kvorum_cluster import Cluster, wait_until
from kvorum_groups import fields_of
from kvorum_releases import COMMITS, FIRST_WITH_MODULES
from record_release import FIXTURES, SMALL_LOG, as_text, pack
from record_replay import next_digest

ACL_FILE = "user from-file on >file-password ~* +@all -@json\n"
# The scripts get other results from a node that replays them with modules.
WRITES = [
    ("ACL", "SETUSER", "from-command", "on", ">command-password", "~*", "+@all", "-@json"),
    ("HSET", "hash", "field", "value"),
    ("EVAL", "if redis.pcall('JSON.SET', KEYS[1], '$', '{}').err then redis.call('SET', KEYS[1], '{}') end",
     1, "fallback"),
    *(("EVAL", "return redis.call('RPUSH', KEYS[1], redis.pcall(unpack(ARGV)).err)", 1, "errors", *command)
      for command in (("JSON.GET", "document"), ("BF.ADD", "filter", "item"), ("FT._LIST",))),
]
READS = [("HGETALL", "hash"), ("GET", "fallback"), ("LRANGE", "errors", 0, -1), ("EXISTS", "filter"), ("ACL", "USERS")]


def main(programs):
    level, target = COMMITS[FIRST_WITH_MODULES], FIXTURES / FIRST_WITH_MODULES
    with Cluster(Path(programs, "kvorum-server"), 1, (*SMALL_LOG, "--builtin-modules", "no"), start=False) as old:
        acl_file = Path(old.folder, "users.acl")
        acl_file.write_text(ACL_FILE)
        old.start(1, "--aclfile", acl_file)
        with old.client(old.wait_for_leader()) as client:
            wait_until(lambda: fields_of(client("RAFT", "INFO"))["feature_level"] == level, f"feature level {level}")
            wait_until(lambda: client("ACL", "GETUSER", "from-file"), "the user of the ACL file")
            for command in WRITES:
                client(*command)
            recorded = {"digest": next_digest(client),
                        "reads": [(read, as_text(client(*read))) for read in READS]}
            assert fields_of(client("RAFT", "INFO"))["snapshot_index"] == 0, "all writes must be in the log"
        old.kill(1)
        with open(target / "modules-off.json", "x", encoding="utf-8") as file:
            print(json.dumps(recorded, indent=0), file=file)
        pack(target / "modules-off.tar.xz", [old.nodes[1].dir, acl_file])


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
