# SPDX-License-Identifier: Apache-2.0
# For the other scripts: the repository's folder, and functions for output.
ROOT="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
cd "$ROOT"
PATH="$ROOT/build/toolchain/bin:$PATH" # scripts/install-toolchain

say() { printf '== %s\n' "$*"; }
die() {
  printf 'error: %s\n' "$*" >&2
  exit 1
}
# Lint stamps and lint tools, shared by all of the user's clones. ccache has its own folder beside it.
CACHE="${XDG_CACHE_HOME:-$HOME/.cache}/kvorum"
JOBS="${JOBS:-$(scripts/jobs)}"
# For ctest -j. A test that keeps a core busy takes three slots (kvorum_cpu_bound), any other one. The
# limit protects the disk, which all nodes of all tests share.
TEST_SLOTS=$((JOBS < 4 ? 3 * JOBS : 12))

# Prints the present commit. Fails if the files differ from it.
clean_commit() { [[ -z "$(git status --porcelain 2>&1)" ]] && git rev-parse --short=8 HEAD; }

# Prints the released commits, oldest first.
released_commits() { sed -n 's/^COMMITS = //p' tests/e2e/kvorum_releases.py | grep -oE '[0-9a-f]{7}'; }

# Writes compile_commands.json with a command for each source, for editors and clang-tidy. A build
# has commands for whole units (cmake/units.cmake).
describe_sources() {
  cmake --preset release -B build/sources -DKVORUM_UNITS=OFF -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON >/dev/null
  ln -sfn build/sources/compile_commands.json compile_commands.json
}

# Prints the folder of a Python environment with scripts/requirements.txt, and installs it if necessary.
python_tools() {
  local tools
  tools="$CACHE/python-$(cat .python-version scripts/requirements.txt | cksum | cut -d' ' -f1)"
  if ! "$tools/bin/mypy" --version >/dev/null 2>&1; then
    say "installing Python tools into $tools" >&2
    python3 -m venv --clear "$tools" >&2 &&
      "$tools/bin/pip" install --quiet --disable-pip-version-check -r scripts/requirements.txt >&2 || return
  fi
  echo "$tools"
}

# conda_install <folder> <package>...: creates a new environment with these packages of conda-forge.
conda_install() {
  command -v micromamba >/dev/null || die "this needs micromamba in PATH. It is a single program:
https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html"
  micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$@"
}

# conda_compiler <folder> <package>: the same for a GCC. Its specs would make all programs search that folder
# for libraries, also the installed ones.
conda_compiler() { conda_install "$@" && rm "$1"/lib/gcc/*/*/specs; }
