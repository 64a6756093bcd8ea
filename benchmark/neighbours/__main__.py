# SPDX-License-Identifier: Apache-2.0
"""The entry point of `python3 benchmark/neighbours`."""
import sys
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[1])
from neighbours.command_line import main  # noqa: E402

sys.exit(main())
