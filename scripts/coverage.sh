#!/usr/bin/env bash
# Runs the tests of these folders with branch coverage, also of the programs that tests start, and prints what is
# missing. All is slower by half then: tests that judge by time may fail on a slow machine.
set -euo pipefail
cd "$(dirname "$0")/.."
rm -f .coverage .coverage.*
PYTEST=".venv/bin/coverage run -m pytest" scripts/test.sh "$@" || echo "some tests failed" >&2
.venv/bin/coverage combine -q
.venv/bin/coverage report --skip-covered --skip-empty --fail-under=95
