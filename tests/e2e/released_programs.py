# SPDX-License-Identifier: Apache-2.0
"""Finds the programs of released commits."""
import os
import unittest
from pathlib import Path

from kvorum_releases import NEWEST, unpack


def released_program(commit, name, folder):
    """The path of `commit`/`name` in $RELEASED_PROGRAMS, or else where scripts/build-released puts it. A
    `name`.xz is decompressed into `folder`. Skips the test if there is no such program, but fails for the
    newest release if $REQUIRE_NEWEST_RELEASE is set."""
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kvorum/released")
    for place in filter(None, (os.environ.get("RELEASED_PROGRAMS"), cache)):
        if Path(place, commit, name).exists():
            return str(Path(place, commit, name).absolute())
        if Path(place, commit, f"{name}.xz").exists():
            return unpack(place, commit, name, folder)
    missing = f"{name} of release commit {commit} is not built: run `make released`"
    if commit == NEWEST and os.environ.get("REQUIRE_NEWEST_RELEASE"):
        raise AssertionError(missing)
    raise unittest.SkipTest(missing)
