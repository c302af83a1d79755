#!/usr/bin/env bash
# Usage: capture.sh DIR [PATTERN]
#
# Starts three nodes and an S3 server with sample jobs. Writes screenshots of the web UI's pages to
# DIR, and updates the README's screenshot. PATTERN is a regular expression that selects pages by
# name. Needs Chromium, a Chinese font (fonts-noto-cjk) and versitygw (make tools).
set -euo pipefail
mkdir -p "${1:?usage: capture.sh DIR [PATTERN]}"
out=$(cd "$1" && pwd)
cd "$(dirname "$0")/../../.."
PATH=$PWD/bin/tools:$PATH
dir=$(mktemp -d "${TMPDIR:-/tmp}/demo-XXX")
pids=()
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; wait 2>/dev/null; rm -rf "$dir"' EXIT
go build -trimpath -o bin/ ./cmd/brigade ./test/browser/picture

ctl() { bin/brigade ctl --data "$dir/1" "$@"; }

# await TEXT ARGS... waits until the output of ctl ARGS contains TEXT.
await() {
  local deadline=$((SECONDS + 180))
  until [[ $(ctl "${@:2}" 2>&1) == *"$1"* ]]; do
    ((SECONDS < deadline)) || { echo "ctl ${*:2} never printed $1" >&2 && exit 1; }
    sleep 1
  done
}

# fill DIR COUNT SIZE creates sparse files.
fill() { mkdir -p "$1" && (cd "$1" && seq -f 'img-%05g.jpg' "$2" | xargs truncate -s "$3"); }

fill "$dir/old/photos/2024" 1500 400K
fill "$dir/old/invoices" 20 30K
fill "$dir/old/website" 12 8K
fill "$dir/扫描 scans" 12 90K
fill "$dir/uploads" 5 20K
fill "$dir/new/archive/mirror/stale" 3 1K
mkdir -p "$dir"/backup/img-0000{1..7}.jpg/kept # directories in the way of seven files
export ROOT_ACCESS_KEY=demo ROOT_SECRET_KEY=demo-secret-key

bin/brigade keygen "$dir/key" >/dev/null
for i in 1 2 3; do
  bin/brigade node start --data "$dir/$i" --name "storage-$i" --label "rack=r$i" --cluster-key-file "$dir/key" \
    --bind 127.0.0.1 --http "127.0.0.1:175${i}0" --peer-port "175${i}1" --gossip-port "175${i}2" \
    --bootstrap-expect 3 --join 127.0.0.1:17512,127.0.0.1:17522,127.0.0.1:17532 --log-file "$dir/$i.log" &
  pids+=($!)
done
await "healthy voters: 3" status --machine
for server in old:17540 new:17541; do
  name=${server%:*} address=127.0.0.1:${server#*:}
  versitygw --quiet --port "$address" posix "$dir/$name" >/dev/null &
  pids+=($!)
  ctl remote add "$name" --endpoint "http://$address" --access-key env:ROOT_ACCESS_KEY --secret-key env:ROOT_SECRET_KEY
done
ctl add "$dir/扫描 scans" "$dir/backup" --set id=scans --set retries=0 --yes
ctl add old:photos/ new:archive/photos/ --set id=photos --set task.objects=50 --bandwidth 3M --yes
ctl add old: new: --set id=server --all-buckets --set buckets.exclude=photos --yes
ctl add "$dir/uploads" new:archive/uploads/ --set id=uploads --watch --yes
ctl add old:website/ new:archive/mirror/ --set id=mirror --set delete.mode=plan --yes
await succeeded status server

bin/picture "$(ctl open --print)" "$out" "${2:-.}"
[[ ! -f $out/readme.png ]] || cp "$out/readme.png" docs/web-ui.png
