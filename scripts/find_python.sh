#!/usr/bin/env bash
# Prints the Python for the project's environment: $PYTHON, or the system's, or the one on the PATH.
# Builds without a distribution's optimisations, such as pyenv's, need a third more CPU time.
set -euo pipefail
is_suitable='import ensurepip, sys; sys.exit(not (3, 11) <= sys.version_info < (3, 15))'

if [ -n "${PYTHON:-}" ]; then
  echo "$PYTHON"
elif /usr/bin/python3 -c "$is_suitable" 2>/dev/null; then
  echo /usr/bin/python3
else
  echo python3
fi
