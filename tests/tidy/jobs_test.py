# SPDX-License-Identifier: Apache-2.0
"""scripts/jobs on a mock machine with eight cores."""
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "scripts/jobs"
GIB = 1 << 30


def jobs(free_gib=64, cgroups="0::/a/b", limits=None):
    files = {"nproc": "#!/bin/sh\necho 8", "proc/self/cgroup": cgroups,
             "proc/meminfo": free_gib and f"MemFree: 1 kB\nMemAvailable:   {free_gib << 20} kB",
             **{f"sys/fs/cgroup/{name}": text for name, text in (limits or {}).items()}}
    with tempfile.TemporaryDirectory() as root:
        for name, text in files.items():
            if text is not None:
                Path(root, name).parent.mkdir(parents=True, exist_ok=True)
                Path(root, name).write_text(f"{text}\n")
        Path(root, "nproc").chmod(0o700)
        return int(subprocess.check_output([SCRIPT, root], env={"PATH": f"{root}:{os.environ['PATH']}"}))


class Jobs(unittest.TestCase):
    def test_free_memory_limits_the_jobs_but_not_below_one(self):
        self.assertEqual([jobs(gib) for gib in (64, 4, 1)], [8, 2, 1])

    def test_without_proc_the_cores_count(self):
        self.assertEqual(jobs(None, None), 8)

    def test_the_limit_of_a_parent_cgroup_less_its_anonymous_memory(self):
        limits = {"a/b/memory.max": "max", "a/memory.max": 8 * GIB, "a/memory.stat": f"anon {2 * GIB}\nfile {GIB}"}
        self.assertEqual(jobs(limits=limits), 4)

    def test_a_container_with_cgroup_v1(self):
        for limit, expected in ((4 * GIB, 2), (2**63 - 4096, 8)):
            self.assertEqual(jobs(64, "4:memory:/docker/id", {"memory/memory.limit_in_bytes": limit}), expected)

    def test_cpu_quotas(self):
        self.assertEqual(jobs(limits={"cpu.max": "250000 100000", "a/cpu.max": "max 100000"}), 3)
        for quota, expected in ((200000, 2), (-1, 8)):
            limits = {"cpu,cpuacct/cpu.cfs_quota_us": quota, "cpu,cpuacct/cpu.cfs_period_us": 100000}
            self.assertEqual(jobs(64, "2:cpu,cpuacct:/", limits), expected)


if __name__ == "__main__":
    unittest.main()
