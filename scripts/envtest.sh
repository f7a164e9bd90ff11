#!/usr/bin/env bash
# Runs the tests that need a real API server, and those of the programs again on one.
# Arguments go to pytest.
set -euo pipefail
cd "$(dirname "$0")/.."
export FERROLB_TEST_API=real

if [ $# -gt 0 ]; then
  exec .venv/bin/pytest "$@"
fi

tests=(tests/envtest tests/roles tests/integration/test_manifest.py tests/e2e)
if [ "${FERROLB_TEST_PROFILE:-}" = long ]; then # CI runs these on the dev API server
  tests+=(tests/integration/test_{controller,l2_status,request_counts,not_announced}.py tests/lab/test_speakers.py tests/tools/demo/test_demo.py)
  tests+=(tests/contract)
else # what the programs rely on most
  tests+=(tests/contract/test_{custom_resources,leases,service_status,writes}.py)
fi
exec scripts/test.sh "${tests[@]}"
