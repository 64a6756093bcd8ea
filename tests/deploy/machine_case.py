# SPDX-License-Identifier: Apache-2.0
"""The base of the test cases, which are shell scripts for a machine."""
import unittest
from pathlib import Path

from machines import Machine

PRELUDE = r"""
set -euo pipefail
export DEBIAN_FRONTEND=noninteractive LC_ALL=C
# prints TEXT COMMAND...: the command's output contains the text.
prints() { local out; out=$("${@:2}" 2>&1) || true; [[ $out == *"$1"* ]] || { echo "no '$1' in: $out"; return 1; }; }
fails() { ! "$@" || { echo "it has succeeded: $*"; return 1; }; }
# soon COMMAND...: repeats the command until it succeeds.
soon() {
  local end=$((SECONDS + 240))
  until "$@" &>/dev/null; do ((SECONDS < end)) || { "$@"; return; }; sleep 1; done
}
# has_own_runtime PID PREFIX: the process maps the C++ runtime of that installation, and no other.
has_own_runtime() {
  diff <(grep -oE '/[^ ]*/lib(stdc\+\+|gcc_s).*' /proc/$1/maps | sort -u) \
    <(printf '%s\n' $2/lib/kvorum/{libgcc_s.so.1,libstdc++.so.6})
}
trap 'echo "failed: $BASH_COMMAND"' ERR
"""


class MachineCase(unittest.TestCase):
    machine: Machine  # run.py sets both
    share: Path  # the folder that the machine sees as $share
    functions = ""  # for all scripts of the class
    diagnosis = "true"  # a script whose output explains a failure

    def sh(self, script: str) -> None:
        code, output = self.machine.run(f"{PRELUDE}share='{self.machine.share}'\n{self.functions}\n{script}")
        if code != 0:
            # The whole run takes long, so this does not wait for its end.
            print(output, self.machine.run(self.diagnosis)[1], sep="\n", flush=True)
            self.fail(f"exit code {code}: {output[-300:]}")
