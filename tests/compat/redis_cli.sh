# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Writes and reads through a kill of the leader, with a new connection for each ten writes.
cli=(redis-cli -e -p "$2")
[[ "$1" != cluster ]] || cli+=(-c)
[[ -z "${3:-}" ]] || cli+=(--tls --cacert "$3")

echo READY
sets=0 errors=0
for ((i = 1; SECONDS < 6; ++i)); do
  if "${cli[@]}" -r 10 set compat:seq $i >/dev/null 2>&1 && read="$("${cli[@]}" get compat:seq 2>/dev/null)"; then
    [[ "$read" == "$i" ]] || { echo "WRONG read $read after $i"; exit 1; }
    ((sets += 10))
  else
    ((++errors))
  fi
done
"${cli[@]}" set compat:seq last >/dev/null || { echo "WRONG the last write"; exit 1; }
echo "DONE sets=$sets errors=$errors"
