#!/usr/bin/env bash
# Runs the commands' tests with conda-forge's builds of the given Python versions, and with the
# newest libraries that pip finds for them. The dev server runs in .venv: it needs a library that
# the newest Python may lack.
set -euo pipefail
cd "$(dirname "$0")/.."
unset PYTHONDONTWRITEBYTECODE
command -v micromamba >/dev/null || {
  echo "error: micromamba is needed to install other Pythons" >&2
  exit 1
}

tests=(
  tests/unit/cli tests/unit/diagnostics/{explain,history,ui}
  tests/unit/platform/kube/test_{access,client,connecting,exec_plugin,logins,proxies}.py
  tests/unit/platform/runtime/test_tls.py
  tests/integration/test_{explain,extras,input,migrate,plan,pod_logs,status_watch,ui,workstation}.py
)

status=0
for version in "$@"; do
  prefix=$PWD/build/python-$version
  [ -x "$prefix/bin/python" ] || micromamba create -qy -p "$prefix" -c conda-forge "python=$version" pip
  "$prefix/bin/python" -m pip install -q --upgrade -e '.[ui]' pytest pytest-xdist hypothesis h2
  echo "== $("$prefix/bin/python" --version)"
  PATH="$prefix/bin:$PATH" FERROLB_TEST_SERVER_PYTHON=$PWD/.venv/bin/python \
    "$prefix/bin/python" -m pytest -q -n 2 --dist=loadfile "${tests[@]}" || status=$?
done
exit "$status"
