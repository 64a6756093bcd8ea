# SPDX-License-Identifier: Apache-2.0
"""The released commits. released/ has their data, and scripts/build-released builds their programs."""
import lzma
import shutil
from pathlib import Path

# Each commit, and its newest feature level.
COMMITS = {"a8aa135": 2, "8d9bd93": 8, "e50644e": 9, "e113c4f": 10, "8ebda99": 11, "c117069": 12, "0d336ee": 13}
NEWEST = list(COMMITS)[-1]
FIRST_WITH_MODULES = "0d336ee"


def unpack(released, commit, name, folder):
    """Decompresses `name`.xz of that commit, a program or a backup, into `folder`. Returns its path."""
    path = Path(folder, f"{name}-{commit}")
    with lzma.open(Path(released, commit, f"{name}.xz")) as packed, open(path, "wb") as file:
        shutil.copyfileobj(packed, file)
    path.chmod(0o755)
    return str(path)
