# SPDX-License-Identifier: Apache-2.0
"""What greedy clients do to others. Start reading at command_line.py; the method is in ../README.md."""
