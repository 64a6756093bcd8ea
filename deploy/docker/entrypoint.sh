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
# As root, it chowns /data to the user kvorum and drops to that user. It respects `--user`.
set -eu

# A file written for Redis may rely on its defaults: data in the working directory, and all addresses.
# --check-config lists the directives that are set, also by includes, variables and options.
add_defaults_of_redis() {
  given=" $(kvorum-server --check-config "$@" | sed -n '/^taken:/,/^[^ ]/s/^ //p' | tr '\n' ' ')"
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

# An option or a configuration file: run the server.
case "${1:-}" in
  -* | *.conf) set -- kvorum-server "$@" ;;
  redis-server | valkey-server)
    shift
    set -- kvorum-server "$@"
    ;;
esac

if [ "$1" = kvorum-server ]; then
  if [ "$(id -u)" = 0 ]; then
    # Docker and Kubernetes mount secrets as files. The user kvorum may not be allowed to read them.
    if [ -n "${KVORUM_CLUSTER_SECRET_FILE:-}" ]; then
      KVORUM_CLUSTER_SECRET="$(cat "$KVORUM_CLUSTER_SECRET_FILE")"
      export KVORUM_CLUSTER_SECRET
      unset KVORUM_CLUSTER_SECRET_FILE
    fi
    if [ -n "${KVORUM_REQUIREPASS_FILE:-}" ]; then
      KVORUM_REQUIREPASS="$(cat "$KVORUM_REQUIREPASS_FILE")"
      export KVORUM_REQUIREPASS
      unset KVORUM_REQUIREPASS_FILE
    fi
    # A volume's files may belong to any user.
    find /data \! -user kvorum -exec chown kvorum:kvorum '{}' +
    exec setpriv --reuid=kvorum --regid=kvorum --clear-groups -- "$0" "$@"
  fi
  # Only this user may read the data, unless the operator has chosen another umask.
  if [ "$(umask)" = 0022 ]; then
    umask 0077
  fi
  # Without a file from the user, use the image's, which listens on the container's addresses.
  case "${2:-}" in
    *.conf)
      shift
      add_defaults_of_redis "$@"
      set -- kvorum-server "$@"
      ;;
    - | --check-config | --help | --version) ;;
    *)
      shift
      set -- kvorum-server /etc/kvorum/kvorum.conf "$@"
      ;;
  esac
fi
exec "$@"
