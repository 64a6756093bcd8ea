# SPDX-License-Identifier: Apache-2.0
# For the other scripts: the repository's folder, and functions for output.
ROOT="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
cd "$ROOT"

say() { printf '== %s\n' "$*"; }
die() {
  printf 'error: %s\n' "$*" >&2
  exit 1
}
# Lint stamps and lint tools, shared by all of the user's clones. ccache has its own folder beside it.
CACHE="${XDG_CACHE_HOME:-$HOME/.cache}/kvorum"
JOBS="${JOBS:-$(nproc)}"

# Writes compile_commands.json with a command for each source, for editors and clang-tidy. A build
# has commands for whole units (cmake/units.cmake).
describe_sources() {
  cmake --preset release -B build/sources -DKVORUM_UNITS=OFF -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON >/dev/null
  ln -sfn build/sources/compile_commands.json compile_commands.json
}
