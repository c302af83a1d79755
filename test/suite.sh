#!/usr/bin/env bash
# Runs the slower suites for make, which provides the servers and gotestsum. The build tags select the
# tests; this script only adds a scratch directory, the program, and the packages for the race detector.
#
#   suite.sh integration   the tests with the tag integration, and those without a tag
#   suite.sh nightly       the same, and those with the tag nightly
#   suite.sh race          the untagged tests of the concurrent packages, with the race detector
#   suite.sh race-all      the tests of all packages that do not run the program, with the race detector
#   suite.sh figures       the tests with speed targets, one at a time, with the targets enforced
set -euo pipefail
cd "$(dirname "$0")/.."

suite=${1:-}
results=bin/results/$suite.json
concurrent=(./cluster/... ./scheduler/... ./transfer/... ./change/... ./api/... ./internal/node/... ./internal/replica)
# These start no goroutines, or count allocations.
sequential='cmd/internal/tree/allocs|conf|conf/.*|fsm|notify|tally|transfer/listformat'
# These take the longest, mostly by waiting. They start first, so that the others fill their idle time.
slowest=(./test/cluster ./test/e2e ./test/chaos ./cluster ./cmd/internal/ctl ./cmd/internal/importjob ./cmd/internal/nodecmd)

# has_memory_dir reports whether /dev/shm has 8 GiB free, lets programs run, and supports the extended
# attributes that versitygw needs. Syncing small files to a disk takes a third of a cluster test's CPU time.
has_memory_dir() {
  local need=$((8 << 20)) probe ok=0
  [[ -z ${TMPDIR:-} && -d /dev/shm ]] || return 1
  (($(df --output=avail /dev/shm | tail -n 1) >= need && $(awk '/^MemAvailable:/ {print $2}' /proc/meminfo) >= need)) || return 1
  probe=$(mktemp -p /dev/shm) || return 1
  chmod +x "$probe" && [[ -x $probe ]] && setfattr -n user.probe "$probe" 2>/dev/null || ok=1
  rm "$probe"
  return $ok
}

# packages prints the directories of the packages that match the patterns, except those that match $1.
packages() {
  go list -find -tags integration "${@:2}" | sed "s|^$(go list -m)/||" | grep -Evx "$1" | sed 's|^|./|'
}

# mentioning prints the test files that contain a regular expression.
mentioning() { grep -rlE --include='*_test.go' --exclude-dir=bin "$1" . | sed 's|^\./||'; }

alternatives() { sort -u | paste -sd '|'; }

run() {
  mkdir -p bin/results
  gotestsum --format pkgname --format-hide-empty-pkg --jsonfile "$results" -- -vet=off -count=1 -timeout=60m "$@"
  if [[ ${CI:-} == true ]] && grep -q '"Action":"skip".*"Test":' "$results"; then
    echo "no test may be skipped with CI=true" >&2
    return 1
  fi
}

run_with_race() {
  if ! echo '#include <stdlib.h>' | $(go env CC) -E - >/dev/null 2>&1; then
    echo "skipped the race detector, which needs a C compiler (packages gcc and libc6-dev)" >&2
    [[ ${CI:-} != true ]]
    return
  fi
  # CRC-64 is the only checksum that is not in assembly. The detector would check its every lookup. It
  # would also make the tests named TestHeavy up to 30 times slower.
  CGO_ENABLED=1 run -race -gcflags=hash/crc64=-race=false -skip '^TestHeavy' -parallel=4 "$@"
}

scratch_parent=${TMPDIR:-/tmp}
if has_memory_dir; then scratch_parent=/dev/shm; fi
BRIGADE_SCRATCH=$(mktemp -d -p "$scratch_parent" suite.XXXXXX)
trap 'rm -rf "$BRIGADE_SCRATCH"' EXIT
chmod 755 "$BRIGADE_SCRATCH" # Some tests run the program as another user.
export BRIGADE_SCRATCH

parallel_packages=$(($(nproc) + 2))
case $suite in
  integration) run -tags integration -p "$parallel_packages" "${slowest[@]}" ./... ;;
  nightly) run -tags integration,nightly -p "$parallel_packages" "${slowest[@]}" ./... ;;
  race)
    mapfile -t chosen < <(packages "$sequential" "${concurrent[@]}")
    run_with_race "${chosen[@]}"
    ;;
  race-all)
    # The detector would only slow down the tests that run the program, because it does not see inside it.
    harnesses=$(mentioning 'binary\.(Main|Find)\(' | grep '^test/' | xargs dirname | alternatives)
    mapfile -t chosen < <(packages "$sequential|$harnesses" ./...)
    run_with_race -tags integration "${chosen[@]}"
    ;;
  figures) # make figures runs the tests named TestFigure itself.
    mapfile -t files < <(mentioning '/test/figure"')
    mapfile -t chosen < <(dirname "${files[@]/#/./}" | sort -u)
    names=$(grep -ohE '^func Test\w+\(t ' "${files[@]}" | sed -E 's/^func (\w+).*/\1/' | alternatives)
    BRIGADE_FIGURES=1 run -tags integration,nightly -p 1 -parallel 1 -run "^($names)$" -skip '^TestFigure' "${chosen[@]}"
    ;;
  *)
    echo "usage: suite.sh integration | nightly | race | race-all | figures" >&2
    exit 2
    ;;
esac
