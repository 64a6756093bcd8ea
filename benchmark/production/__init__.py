# SPDX-License-Identifier: Apache-2.0
"""A benchmark that looks like production. Start reading at phases.py; the method is in ../README.md."""
