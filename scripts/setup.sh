#!/usr/bin/env bash
# `setup.sh VENV` makes the project's own Python environment.
# `setup.sh VENV GROUP...` installs what is missing of some groups in packages.txt instead.
set -euo pipefail
cd "$(dirname "$0")/.."
venv=${1:?usage: setup.sh VENV [GROUP...]}
shift

say() { printf '%s\n' "$*" >&2; }

# The files in requirements/ are resolved already. To resolve them again would let a release of
# tomorrow break this: pip may try the newest version for a dependency with extras, whatever is pinned.
pip_install() { "$venv/bin/pip" install --quiet --disable-pip-version-check --no-deps "$@"; }

has_venv() { [ -x "$venv/bin/pip" ] && scripts/find_python.sh is "$venv/bin/python"; }

if has_venv; then
  scripts/install_packages.sh "$@"
else
  python=$(scripts/find_python.sh)
  scripts/install_packages.sh python "$@"
fi

if [[ " $* " == *" browser "* ]]; then
  pip_install --require-hashes -r requirements/browser.txt
fi
[ $# = 0 ] || exit 0

say "installing requirements/dev.txt into $venv (about a minute)"
has_venv || "$python" -m venv --clear "$venv"
pip_install --require-hashes -r requirements/dev.txt
pip_install --no-build-isolation -e .
"$venv/bin/pip" check --disable-pip-version-check >&2
# Without byte code each start takes twice as long; the environment may forbid writing it later.
"$venv/bin/python" -m compileall -q "$venv/lib" src || true
