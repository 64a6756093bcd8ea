# SPDX-License-Identifier: Apache-2.0
"""Finds the programs of released commits."""
import os
import unittest
from pathlib import Path

from kvorum_releases import unpack


def released_program(prebuilt, commit, name, folder):
    """The path of a program that scripts/build-released has built. Else `prebuilt`/`commit`/`name`.xz,
    decompressed into `folder`. Skips the test if there is neither."""
    cache = os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache"
    built = Path(cache, "kvorum/released", commit, name)
    if built.exists():
        return str(built)
    if Path(prebuilt, commit, f"{name}.xz").exists():
        return unpack(prebuilt, commit, name, folder)
    raise unittest.SkipTest(f"{name} of release commit {commit} is not built: run `make released`")
