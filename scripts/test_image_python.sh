#!/usr/bin/env bash
# Runs the tests of the commands and of the programs' I/O with the image's version of Python:
# test_image_python.sh VERSION. The dev server runs in .venv, because it needs a library that this
# Python lacks. The tests on real nodes run the whole programs with the image itself.
set -euo pipefail
cd "$(dirname "$0")/.."
unset PYTHONDONTWRITEBYTECODE PYTHON
venv=$PWD/build/python-$1

tests=(
  tests/unit/{cli,platform,vip} tests/unit/diagnostics/{explain,history,ui} tests/unit/speaker/test_loaded.py
  tests/programs/test_{host_guard,silent_carriers}.py
  tests/integration/test_{explain,extras,input,migrate,plan,pod_logs,status_watch,ui,workstation}.py
)

FERROLB_PYTHON_VERSION=$1 scripts/setup.sh "$venv"
PATH="$venv/bin:$PATH" FERROLB_TEST_SERVER_PYTHON=$PWD/.venv/bin/python PYTEST=$venv/bin/pytest \
  scripts/test.sh "${tests[@]}"
