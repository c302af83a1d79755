#!/usr/bin/env bash
# Usage: capture.sh DIR [PATTERN]
#
# Starts three nodes and an S3 server with sample jobs. Writes screenshots of the web UI's pages to
# DIR, and updates those in the README and the manual. PATTERN is a regular expression that selects
# pages by name. Needs Chromium, fonts-inter, fonts-noto-cjk and versitygw (make tools).
#
# BIN names a directory that already has brigade and picture. PORT is the first of 42 free ports.
set -euo pipefail
mkdir -p "${1:?usage: capture.sh DIR [PATTERN]}"
out=$(cd "$1" && pwd)
cd "$(dirname "$0")/../../.."
PATH=$PWD/bin/tools:$PATH
dir=$(mktemp -d "${TMPDIR:-/tmp}/demo-XXX")
pids=()
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; wait 2>/dev/null; rm -rf "$dir"' EXIT
bin=${BIN:-$dir/bin} port=${PORT:-17500}
[[ -n ${BIN:-} ]] || go build -trimpath -o "$bin/" ./cmd/brigade ./test/browser/picture

ctl() { "$bin/brigade" ctl --data "$dir/1" "$@"; }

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
fill "$dir/old/invoices" 220 30K
fill "$dir/old/website" 120 8K
fill "$dir/videos" 600 400K
fill "$dir/扫描 scans" 12 90K
fill "$dir/uploads" 5 20K
fill "$dir/new/archive/mirror/stale" 3 1K
mkdir -p "$dir"/backup/img-0000{1..7}.jpg/kept # directories in the way of seven files
export ROOT_ACCESS_KEY=demo ROOT_SECRET_KEY=demo-secret-key

"$bin/brigade" keygen "$dir/key" >/dev/null
for i in 1 2 3; do
  "$bin/brigade" node start --data "$dir/$i" --name "storage-$i" --label "rack=r$i" --cluster-key-file "$dir/key" \
    --bind 127.0.0.1 --http "127.0.0.1:$((port + 10 * i))" --peer-port $((port + 10 * i + 1)) --gossip-port $((port + 10 * i + 2)) \
    --bootstrap-expect 3 --join "127.0.0.1:$((port + 12)),127.0.0.1:$((port + 22)),127.0.0.1:$((port + 32))" --log-file "$dir/$i.log" &
  pids+=($!)
done
await "healthy voters: 3" status --machine
for server in old:$((port + 40)) new:$((port + 41)); do
  name=${server%:*} address=127.0.0.1:${server#*:}
  versitygw --quiet --port "$address" posix "$dir/$name" >/dev/null &
  pids+=($!)
  ctl remote add "$name" --endpoint "http://$address" --access-key env:ROOT_ACCESS_KEY --secret-key env:ROOT_SECRET_KEY
done
ctl add "$dir/扫描 scans" "$dir/backup" --set id=scans --set retries=0 --yes
ctl add "$dir/videos" new:archive/videos/ --set id=videos --set task.objects=50 --bandwidth 600K --yes
ctl add old:invoices/ new:archive/invoices-2024/ --set id=invoices --yes
ctl add old: new: --set id=server --all-buckets --set buckets.settings=all --watch --bandwidth 1500K --yes
ctl add "$dir/uploads" new:archive/uploads/ --set id=uploads --watch --yes
ctl add old:website/ new:archive/mirror/ --set id=mirror --set delete.mode=plan --yes
await succeeded status invoices
ctl run invoices
ctl pause uploads
ctl continue uploads

"$bin/picture" "$(ctl open --print)" "$out" "${2:-.}"
[[ ! -f $out/manual-job.png ]] || cp "$out/manual-job.png" docs/web-ui.png
for name in overview problem; do
  [[ ! -f $out/manual-$name.png ]] || cp "$out/manual-$name.png" "docs/web-ui-$name.png"
done
