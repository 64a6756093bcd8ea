#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Works as users of the Redis image expect:
#   docker run kvorum                              the server, data in /data
#   docker run kvorum --port 7000                  with directives
#   docker run kvorum /etc/my/kvorum.conf          with your own configuration file
#   docker run kvorum kvorum-tool wal verify /data/wal another program
#   docker run -e KVORUM_PROXY_PORT=6479 kvorum    directives from the environment
#   docker run kvorum redis-server --save 60 1     the command of a compose file for Redis or Valkey
# redis-server and valkey-server are links to this script. As root, it chowns /data to the user kvorum
# and drops to that user, if the container's capabilities allow that.
#
# Only the server reads and checks settings and secrets.
set -eu

# The words before a command that run it as the server's user.
as_user=

drop_root() {
  as_user="setpriv --reuid=kvorum --regid=kvorum --clear-groups --"
  if ! $as_user true 2>/dev/null; then
    as_user=
    return
  fi
  # A volume's files may belong to any user. Some may be read-only, and the server names those that it needs.
  find /data \! -user kvorum -exec chown -h kvorum:kvorum '{}' + 2>/dev/null || true
  # Docker and Kubernetes may mount secrets for root alone. The server then inherits the open file.
  if is_for_root_alone "${KVORUM_CLUSTER_SECRET_FILE:-}"; then
    exec 8<"$KVORUM_CLUSTER_SECRET_FILE"
    export KVORUM_CLUSTER_SECRET_FILE=/proc/self/fd/8
  fi
  if is_for_root_alone "${KVORUM_REQUIREPASS_FILE:-}"; then
    exec 9<"$KVORUM_REQUIREPASS_FILE"
    export KVORUM_REQUIREPASS_FILE=/proc/self/fd/9
  fi
}

is_for_root_alone() {
  [ -r "$1" ] && ! $as_user test -r "$1"
}

# A file written for Redis may rely on its defaults: data in the working directory, and all addresses.
# --check-config lists the directives that are set, also by includes, variables and options.
add_defaults_of_redis() {
  given=" $($as_user kvorum-server --check-config "$@" | sed -n '/^taken:/,/^[^ ]/s/^ //p' | tr '\n' ' ')"
  case "$given" in
    *" dir "*) ;;
    *) [ -e kvorum-data ] || export KVORUM_DIR="$PWD" ;; # an existing node keeps its directory
  esac
  case "$given" in
    *" bind "*) ;;
    # Protected mode keeps other machines out if the password is empty.
    *" requirepass "* | *" requirepass-file "*) export KVORUM_BIND="0.0.0.0 -::" KVORUM_PROTECTED_MODE=yes ;;
    *) echo "$1 has neither bind nor requirepass: only this container can connect" >&2 ;;
  esac
}

# The images of Bitnami and Redis Stack take their password from these variables. Many files set one beside
# --requirepass, which is fine.
refuse_ignored_password() {
  for name in REDIS_PASSWORD REDIS_PASSWORD_FILE REDIS_ACLFILE VALKEY_PASSWORD VALKEY_PASSWORD_FILE \
    VALKEY_ACLFILE REDIS_ARGS REDIS_EXTRA_FLAGS; do
    case $name in
      *_ARGS | *_FLAGS) asks='--(requirepass|aclfile|user)' ;;
      *) asks=. ;;
    esac
    printenv "$name" | grep -qiE -e "$asks" || continue
    $as_user kvorum-server --check-config "$@" | grep -qx 'password: none' || return 0
    echo "$name is set, but Kvorum does not read it, and its configuration has no password." \
      "Set KVORUM_REQUIREPASS or KVORUM_REQUIREPASS_FILE, or remove $name." >&2
    exit 1
  done
}

# Files for the Alpine images rely on the shell to become the server, which then gets SIGTERM. bash does that.
first=${1:-}
case "${first##*/} ${2:-} ${3:-}" in
  "sh -"*"c "*redis-server* | "sh -"*"c "*valkey-server* | "sh -"*"c "*kvorum-server* | "sh -"*"c "*docker-entrypoint.sh*)
    shift
    exec bash --posix -O xpg_echo "$@"
    ;;
esac

# Leaves only the server's arguments, or runs another program.
case "${0##*/}:${1:-}" in
  *-server:*) ;;
  *:kvorum-server | *:redis-server | *:valkey-server) shift ;;
  *:-* | *.conf | *:) ;;
  *) if [ ! -f "$1" ] || [ -x "$1" ] || command -v "$1" >/dev/null; then exec "$@"; fi ;;
esac

[ "$(id -u)" != 0 ] || drop_root
if [ -e identity ] && ! $as_user test -r identity; then
  echo "the data belongs to another user: start the container with --user $(stat -c %u identity)" >&2
fi
# Only this user may read the data, unless the operator has chosen another umask.
[ "$(umask)" != 0022 ] || umask 0077

check=
if [ "${1:-}" = --check-config ]; then
  check=$1
  shift
fi
# The Valkey image takes options from this variable, also the password.
set -f
# shellcheck disable=SC2086
set -- "$@" ${VALKEY_EXTRA_FLAGS:-}
case "${1:-}" in
  - | --help | --version) ;;
  # Without a file from the user, use the image's, which listens on the container's addresses.
  "" | -*) set -- /etc/kvorum/kvorum.conf "$@" ;;
  # A pipe can be read only once.
  *) [ ! -f "$1" ] || ! $as_user test -r "$1" || add_defaults_of_redis "$@" ;;
esac
[ ! -f "$1" ] || refuse_ignored_password "$@"
exec $as_user kvorum-server ${check:+"$check"} "$@"
