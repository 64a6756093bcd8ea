# SPDX-License-Identifier: Apache-2.0
"""Finds the programs of released commits."""
import os
import unittest
from pathlib import Path

from kvorum_releases import unpack


def released_program(commit, name, folder):
    """The path of `commit`/`name` in $RELEASED_PROGRAMS, or else where scripts/build-released puts it. A
    `name`.xz is decompressed into `folder`. Skips the test if there is no such program, but fails if
    $REQUIRED_RELEASES lists the commit."""
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kvorum/released")
    for place in filter(None, (os.environ.get("RELEASED_PROGRAMS"), cache)):
        if Path(place, commit, name).exists():
            return str(Path(place, commit, name).absolute())
        if Path(place, commit, f"{name}.xz").exists():
            return unpack(place, commit, name, folder)
    missing = f"{name} of release commit {commit} is not built: run `make released`"
    if commit in os.environ.get("REQUIRED_RELEASES", "").split():
        raise AssertionError(missing)
    raise unittest.SkipTest(missing)
