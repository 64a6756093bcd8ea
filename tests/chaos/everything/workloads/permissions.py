# SPDX-License-Identifier: Apache-2.0
"""Commands that the user's ACL forbids. They get NOPERM on every route, also from inside a pipeline."""
from request import single

from workloads.workload import Workload


class Permissions(Workload):
    name = "permissions"

    def generate(self, turn):
        key = f"secret:{{{turn.tag}}}"
        command = turn.random.choice([("GET", key), ("SET", key, 1), ("PUBLISH", "secret", 1)])
        return single(*command, expected_error="NOPERM")
