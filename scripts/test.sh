#!/usr/bin/env bash
# Runs the tests of some folders or files: test.sh PATH...
# One process for each core runs one file at a time, so there is at most one lab for each core.
# Then the tests marked `alone` have the machine to themselves.
# PYTEST names another way to start pytest (coverage.sh).
set -euo pipefail
cd "$(dirname "$0")/.."
read -ra pytest <<<"${PYTEST:-.venv/bin/pytest}"
pytest+=(-q --durations=5)

"${pytest[@]}" -m "not alone" -n "$(nproc)" --dist=loadfile --no-loadscope-reorder "$@"
mapfile -t timed < <(grep -rl --include='test_*.py' 'pytest\.mark\.alone' "$@" | sort)
[ ${#timed[@]} = 0 ] || "${pytest[@]}" -m alone "${timed[@]}"
