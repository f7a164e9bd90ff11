#!/usr/bin/env bash
# Runs tests/older_kubernetes on each older version: test_older_kubernetes.sh [PYTEST ARGUMENT...]
# Kubernetes comes from conda-forge. VERSIONS names other versions, separated by spaces.
set -euo pipefail
cd "$(dirname "$0")/.."
read -ra versions <<<"${VERSIONS:-1.25.3 1.29.4}"
unset KUBEBUILDER_ASSETS # its programs would take precedence

failed=()
for version in "${versions[@]}"; do
  echo "Kubernetes $version"
  export FERROLB_KUBERNETES=$version
  export FERROLB_ENVTEST_DIR=$HOME/.cache/ferrolb/envtest-$version
  scripts/build_envtest.sh
  scripts/build_nodes.sh
  pytest -q -rsf tests/older_kubernetes "$@" || failed+=("$version")
done
if [ ${#failed[@]} != 0 ]; then
  echo "error: tests failed on Kubernetes ${failed[*]}" >&2
  exit 1
fi
