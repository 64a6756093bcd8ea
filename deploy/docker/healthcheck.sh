#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Healthy: the server's main thread is not stuck. Loading data or a long command counts as healthy.
# A missing leader is a problem of the cluster, not of this container; /readyz reports that.
exec kvorum-tool alive
