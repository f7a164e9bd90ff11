#!/usr/bin/env bash
# Runs the tests of some folders or files: test.sh PATH...
# One process for each core runs one file at a time. EXTRA_WORKERS adds some, for tests that wait a lot.
# Then the tests marked `alone` have the machine to themselves.
# PYTEST names another way to start pytest (coverage.sh).
set -euo pipefail
cd "$(dirname "$0")/.."
read -ra pytest <<<"${PYTEST:-.venv/bin/pytest}"
pytest+=(-q --durations=5)

status=0
"${pytest[@]}" -m "not alone" -n "$(($(nproc) + ${EXTRA_WORKERS:-0}))" --dist=loadfile --no-loadscope-reorder "$@" || status=$?
mapfile -t timed < <(grep -rl --include='test_*.py' 'pytest\.mark\.alone' "$@" | sort)
[ ${#timed[@]} = 0 ] || "${pytest[@]}" -m alone "${timed[@]}" || status=$?
exit "$status"
