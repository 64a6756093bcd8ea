# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Bash completion for kvorum-tool. All words come from its help.
_kvorum_tool() {
  local current=${COMP_WORDS[COMP_CWORD]} words=
  if ((COMP_CWORD == 1)); then
    words=$("$1" --help all | sed -nE 's/^(usage:)? +kvorum-tool ([a-z-]+).*/\2/p')
  elif [[ $current == -* ]]; then
    words=$("$1" "${COMP_WORDS[1]}" --help 2>/dev/null | grep -oE -- '--[a-z][a-z-]*')
  elif ((COMP_CWORD == 2)); then
    words=$("$1" "${COMP_WORDS[1]}" --help 2>/dev/null | sed -nE 's/^(usage:)? +kvorum-tool [a-z-]+ ([a-z]+).*/\2/p')
  fi
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current" | sort -u)
}
complete -o default -F _kvorum_tool kvorum-tool
