#!/usr/bin/env bash
# Downloads the manifests of MetalLB that manifests.sha256 lists, once: fetch_manifests.sh FOLDER.
# They come from MetalLB's Go module if Go can get that, and otherwise from GitHub.
# If FERROLB_MANIFESTS names a folder, that one is checked instead. It may lack those of $optional,
# which only the long suites read.
set -euo pipefail
sums=$(cd "$(dirname "$0")" && pwd)/manifests.sha256
folder=${FERROLB_MANIFESTS:-${1:?usage: fetch_manifests.sh FOLDER}}
optional=v0.16.2

fail() { echo "error: $1" >&2 && exit 1; }
is_intact() { [ -f "$1" ] && [ "$(sha256sum <"$1")" = "$sum  -" ]; }
from_module() {
  local module=go.universe.tf/metallb@$version
  command -v go >/dev/null && (cd / && go mod download "$module") && cat "$(go env GOMODCACHE)/$module/$path"
}
from_github() { curl -fsSL --max-time 60 "https://raw.githubusercontent.com/metallb/metallb/$version/$path"; }

part=$(mktemp)
trap 'rm -f "$part"' EXIT
while read -r sum name; do
  if is_intact "$folder/$name"; then continue; fi
  IFS=- read -r _ version mode <<<"$name"
  if [ -n "${FERROLB_MANIFESTS:-}" ] && [ "$version" = "$optional" ] && [ ! -e "$folder/$name" ]; then continue; fi
  [ -z "${FERROLB_MANIFESTS:-}" ] || fail "$name is missing or changed in $folder (FERROLB_MANIFESTS)"
  path=config/manifests/metallb-$mode
  from_module >"$part" || from_github >"$part" || fail "cannot download $name; FERROLB_MANIFESTS can name a folder that has it"
  is_intact "$part" || fail "the download of $name does not have the checksum in $sums"
  install -D -m 644 "$part" "$folder/$name"
done <"$sums"
