#!/usr/bin/env bash
# Runs the tests that need a real API server, and those of the programs again on one.
# Arguments go to pytest.
set -euo pipefail
cd "$(dirname "$0")/.."
export FERROLB_TEST_API=real

if [ $# -gt 0 ]; then
  exec .venv/bin/pytest "$@"
fi

tests=(tests/roles tests/envtest tests/integration/test_manifest.py tests/e2e) # the longest files first
tests+=(tests/contract/test_{custom_resources,leases,service_status,writes}.py) # what the programs rely on most
exec scripts/test.sh "${tests[@]}"
