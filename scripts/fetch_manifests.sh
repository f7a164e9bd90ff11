#!/usr/bin/env bash
# Downloads the manifests of MetalLB that manifests.sha256 lists, once: fetch_manifests.sh FOLDER.
# Each comes from the first source that has it: the folder in FERROLB_MANIFESTS, MetalLB's Go module, GitHub.
# That folder's recordings in operator/ are copied too.
set -euo pipefail
sums=$(cd "$(dirname "$0")" && pwd)/manifests.sha256
folder=${1:?usage: fetch_manifests.sh FOLDER}
named=${FERROLB_MANIFESTS:-}

fail() { echo "error: $1" >&2 && exit 1; }
is_intact() { [ -f "$1" ] && [ "$(sha256sum <"$1")" = "$sum  -" ]; }
from_named() { [ -n "$named" ] && [ -f "$named/$name" ] && cat "$named/$name"; }
from_module() {
  local module=go.universe.tf/metallb@$version
  command -v go >/dev/null && (cd / && go mod download "$module") && cat "$(go env GOMODCACHE)/$module/$path"
}
from_github() { curl -fsSL --max-time 60 "https://raw.githubusercontent.com/metallb/metallb/$version/$path"; }

if [ -n "$named" ] && [ -d "$named/operator" ] && ! [ "$named" -ef "$folder" ]; then
  mkdir -p "$folder"
  cp -RLu --no-preserve=mode "$named/operator" "$folder"
fi

part=$(mktemp)
trap 'rm -f "$part"' EXIT
while read -r sum name; do
  if is_intact "$folder/$name"; then continue; fi
  IFS=- read -r _ version mode <<<"$name"
  path=config/manifests/metallb-$mode
  from_named >"$part" || from_module >"$part" || from_github >"$part" ||
    fail "cannot download $name; FERROLB_MANIFESTS can name a folder that has it"
  is_intact "$part" || fail "$name does not have the checksum in $sums"
  install -D -m 644 "$part" "$folder/$name"
done <"$sums"
