#!/usr/bin/env bash
# Prints a Python of the version that pyproject.toml requires: $PYTHON, or the first that this machine has.
# With `is PYTHON`, it only tests whether that interpreter has this version.
# FERROLB_PYTHON_VERSION names another version.
set -euo pipefail
required=$(sed -n 's/^requires-python = ">=\(.*\)"/\1/p' "$(dirname "$0")/../pyproject.toml")
version=${FERROLB_PYTHON_VERSION:-$required}

has_version() { "$1" -c "import sys; sys.exit('%d.%d' % sys.version_info[:2] != '$version')" 2>/dev/null; }

if [ "${1:-}" = is ]; then
  has_version "$2"
  exit
fi

# pyenv's come last: by default it builds without optimisations, which costs a third more CPU time.
candidates=(
  "/usr/bin/python$version" "/usr/local/bin/python$version" "python$version" python3
  "${XDG_DATA_HOME:-${HOME:-}/.local/share}"/uv/python/cpython-"$version"*/bin/python3
  "${PYENV_ROOT:-${HOME:-}/.pyenv}"/versions/"$version"*/bin/python3
)
[ -z "${PYTHON:-}" ] || candidates=("$PYTHON")

for python in "${candidates[@]}"; do
  if has_version "$python"; then
    exec "$python" -c 'import sys; print(sys.executable)'
  fi
done
echo "error: found no Python $version${PYTHON:+ at $PYTHON}: run \`uv python install $version\` or \`pyenv install $version\`, or name one with PYTHON=PATH" >&2
exit 1
