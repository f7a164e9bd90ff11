#!/usr/bin/env bash
# Gets the manifests of MetalLB that manifests.sha256 lists, once: fetch_manifests.sh FOLDER.
# Each comes from the folder in FERROLB_MANIFESTS, or else from GitHub. That folder's recordings in operator/ are copied too.
# A manifest that neither has is only a warning. A wrong checksum is an error.
set -euo pipefail
sums=$(cd "$(dirname "$0")" && pwd)/manifests.sha256
folder=${1:?usage: fetch_manifests.sh FOLDER}
named=${FERROLB_MANIFESTS:-}
is_offline=
http_error=22 # curl's status if the server answers, but not with the file

is_intact() { [ -f "$1" ] && [ "$(sha256sum <"$1")" = "$sum  -" ]; }
from_named() { [ -n "$named" ] && [ -f "$named/$name" ] && cat "$named/$name"; }
from_github() {
  [ -z "$is_offline" ] || return 1
  curl -fsSL --connect-timeout 5 --max-time 60 \
    "https://raw.githubusercontent.com/metallb/metallb/$version/config/manifests/metallb-$mode" && return
  [ $? = $http_error ] || is_offline=1
  return 1
}

mkdir -p "$folder"
if [ -n "$named" ] && [ -d "$named/operator" ] && ! [ "$named" -ef "$folder" ]; then
  cp -RLu --no-preserve=mode "$named/operator" "$folder"
fi

part=$(mktemp)
trap 'rm -f "$part"' EXIT
lacking=()
while read -r sum name; do
  if is_intact "$folder/$name"; then continue; fi
  IFS=- read -r _ version mode <<<"$name"
  if ! from_named >"$part" && ! from_github >"$part"; then
    [[ " ${lacking[*]} " = *" $version "* ]] || lacking+=("$version")
  elif is_intact "$part"; then
    install -m 644 "$part" "$folder/$name"
  else
    echo "error: $name does not have the checksum in $sums" >&2
    exit 1
  fi
done <"$sums"

if [ ${#lacking[@]} != 0 ]; then
  newest=$(find "$folder" -maxdepth 1 -name 'metallb-v*-native.yaml' -exec basename {} \; | cut -d- -f2 | sort -V | tail -n 1)
  echo "warning: cannot get the manifests of MetalLB ${lacking[*]}; FERROLB_MANIFESTS can name a folder that has them" >&2
  echo "  Their tests are skipped. Other tests and the benchmarks take the newest that is here: ${newest:-none}" >&2
fi
