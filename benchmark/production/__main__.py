# SPDX-License-Identifier: Apache-2.0
"""The entry point of `python3 benchmark/production`."""
import sys
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[1])
from production.command_line import main  # noqa: E402

sys.exit(main())
