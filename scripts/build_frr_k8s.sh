#!/usr/bin/env bash
# Builds frr-k8s, once for each version: build_frr_k8s.sh [DIRECTORY]. Beside the program come the
# script by which it has FRR read its configuration, and the definitions of its resources. Needs root
# if Debian's frr-pythontools is missing.
set -euo pipefail
sources=$(cd "$(dirname "$0")" && pwd)/frr-k8s
target=${1:-${XDG_CACHE_HOME:-$HOME/.cache}/ferrolb/frr-k8s}
module=github.com/metallb/frr-k8s
wanted=$(cat "$sources"/go.* | sha256sum | cut -d' ' -f1)

mkdir -p "$target"
exec 9>"$target/.lock"
flock 9 # a second build waits, and finds everything there
if [ "$(cat "$target/.built" 2>/dev/null)" = "$wanted" ]; then exit 0; fi
if [ ! -x /usr/lib/frr/frr-reload.py ]; then # which that script calls
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends frr-pythontools >/dev/null
fi
command -v go >/dev/null || {
  echo "error: building frr-k8s needs Go 1.27 or newer" >&2
  exit 1
}
echo "building frr-k8s, which takes some minutes ..." >&2
export CGO_ENABLED=0 GOFLAGS="-mod=readonly ${GOFLAGS:-}" GOTOOLCHAIN=local
cd "$sources"
go build -trimpath -ldflags "-s -w" -o "$target/frr-k8s" "$module/cmd/frr-k8s-controller"
published=$(go list -m -f '{{.Dir}}' "$module")
install -m 755 "$published/cmd/reloader/frr-reloader.sh" "$target"
cat "$published"/config/crd/bases/*.yaml >"$target/definitions.yaml"
echo "$wanted" >"$target/.built"
