#!/usr/bin/env bash
# Prints the path of a pinned tool, and installs it the first time: fetch_tool.sh helm3|helm4|cosign|flux|oc|traefik.
# It comes from conda-forge if micromamba is installed, and is built with Go otherwise.
set -euo pipefail
case "${1:-}" in
helm3) name=helm version=3.19.0 package=kubernetes-helm module=helm.sh/helm ;;
helm4) name=helm version=4.2.0 package=kubernetes-helm module=helm.sh/helm ;;
cosign) name=cosign version=3.0.4 package=cosign module=github.com/sigstore/cosign ;;
flux) name=flux version=2.8.8 package=flux module= ;; # its Go module lacks generated files
oc) name=oc version=4.20.2 package=openshift-cli module= ;;
traefik) name=traefik version=3.7.1 package=traefik module= ;;
*) echo "usage: fetch_tool.sh helm3|helm4|cosign|flux|oc|traefik" >&2 && exit 2 ;;
esac
cache=${XDG_CACHE_HOME:-$HOME/.cache}/ferrolb
tool=$cache/$name-$version

from_conda() {
  command -v micromamba >/dev/null &&
    micromamba create --quiet --yes --root-prefix "$scratch/mamba" --prefix "$scratch/$name" \
      --channel conda-forge "$package==$version"
}
from_source() {
  [ -n "$module" ] && command -v go >/dev/null && echo "building $name $version (some minutes, once)" &&
    GOBIN=$scratch/$name/bin CGO_ENABLED=0 go install "$module/v${version%%.*}/cmd/$name@v$version"
}

mkdir -p "$cache"
exec 9>"$cache/$name.lock" # tests run side by side
flock 9
if [ ! -x "$tool" ]; then
  scratch=$(mktemp -d "$cache/$name.XXXXXX")
  trap 'rm -rf "$scratch"' EXIT
  if ! { from_conda || from_source; } >&2; then
    echo "error: cannot install $name $version: install micromamba${module:+ or Go}, or copy it to $tool" >&2
    exit 1
  fi
  mv "$scratch/$name/bin/$name" "$tool"
fi
echo "$tool"
