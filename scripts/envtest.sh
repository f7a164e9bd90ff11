#!/usr/bin/env bash
# Runs the tests that need a real API server, and those of the programs again on one.
# Arguments go to pytest.
set -euo pipefail
cd "$(dirname "$0")/.."
export FERROLB_TEST_API=real

if [ $# -gt 0 ]; then
  exec .venv/bin/pytest "$@"
fi

tests=(tests/envtest tests/roles tests/integration/test_{controller,l2_status,manifest}.py tests/e2e tests/contract)
if [ "${FERROLB_TEST_PROFILE:-}" = long ]; then # what has hardly ever found a difference
  tests+=(tests/integration/test_{request_counts,not_announced}.py tests/lab/test_speakers.py tests/tools/demo/test_demo.py)
fi
exec scripts/test.sh "${tests[@]}"
