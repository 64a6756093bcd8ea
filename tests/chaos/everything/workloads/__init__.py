# SPDX-License-Identifier: Apache-2.0
"""One module for each feature. run.py lists them."""
