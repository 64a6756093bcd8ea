#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Stands in for valkey-server in those of Valkey's tests that start their servers themselves.
# SUITE_SERVER is the kvorum-server. The tests wait for two lines of Valkey's log.
[[ ! -f "$1" ]] || sed -i '/^rename-command/d' "$1" # tests that need it are left out
exec "$SUITE_SERVER" "$@" > >(sed -u "s/ready for clients/PID: $$ Server initialized, Ready to accept/")
