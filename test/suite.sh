#!/usr/bin/env bash
# Runs the slower suites for make, which provides the servers and gotestsum. It selects the tests, and
# adds a scratch directory and the programs that they run.
#
#   suite.sh core          the tests with the tag integration that core.txt lists
#   suite.sh integration   all tests with the tag integration
#   suite.sh nightly       the same, those with the tag nightly, and those without a tag
#   suite.sh race          the unit tests of the concurrent packages, with the race detector
#   suite.sh race-all      the tests of all packages that do not run the program, with the race detector
#   suite.sh figures       the tests with speed targets, one at a time, with the targets enforced
set -euo pipefail
cd "$(dirname "$0")/.."

suite=${1:-}
results=bin/results/$suite.json
# These packages share the most between goroutines. race-all has the others too.
concurrent=(./transfer ./scheduler ./api ./cluster/... ./scheduler/{worker,follow} ./internal/change/files
  ./transfer/{breaker,limit,listing,md5lanes,request,workpool} ./transfer/internal/{objectcopy,move}
  ./transfer/store/{file,groupsync,http1,s3,urllist,wire})
# These start no goroutines, or count allocations.
sequential='cmd/internal/tree/allocs|conf|conf/.*|fsm|notify|transfer/listformat'
# These take the longest, mostly by waiting. They start first, so that the others fill their idle time.
slowest=(./test/cluster ./test/e2e ./test/nas ./test/chaos ./test/stories ./cluster ./cmd/internal/ctl ./cmd/internal/localcmd
  ./cmd/internal/nodecmd ./test/released ./test/histories)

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

# test_files prints the test files that a list of build tags selects.
test_files() {
  # shellcheck disable=SC2016 # $dir belongs to the template.
  go list -find -tags "$1" -f '{{$dir := .Dir}}
    {{- range .TestGoFiles}}{{printf "%s/%s\n" $dir .}}{{end}}
    {{- range .XTestGoFiles}}{{printf "%s/%s\n" $dir .}}{{end}}' ./... | sort
}

# tests_in prints a regular expression that matches the names of the tests in the files.
tests_in() {
  echo "^($(grep -ohE '^func (Test|Fuzz|Example)\w*' "$@" | cut -d ' ' -f 2 | alternatives))\$"
}

# tagged_files prints the test files that need the tag integration. make test runs the others.
tagged_files() { comm -13 <(test_files '') <(test_files integration); }

# build_program links the program once, for all packages that run it.
build_program() {
  [[ -z ${BRIGADE_BIN:-} ]] || return 0
  export BRIGADE_BIN=$BRIGADE_SCRATCH/brigade
  go run ./test/binary/build "$BRIGADE_BIN"
}

# build_releases builds the earlier releases before the tests need them. Otherwise several packages would
# compile each one at once, and leave the tests so little CPU time that they time out.
build_releases() {
  GOGC=400 GOMEMLIMIT=1GiB go run ./test/binary/releases "$@"
}

# run passes its arguments to go test, along with the arrays build_flags and chosen. Compiling first keeps
# the compiler from competing with the tests, and lets it collect less garbage.
run() {
  GOGC=400 GOMEMLIMIT=1GiB go list -test -export "${build_flags[@]}" "${chosen[@]}" >/dev/null
  echo "compiling took $SECONDS s"
  mkdir -p bin/results
  gotestsum --format standard-quiet --jsonfile "$results" -- \
    -vet=off -count=1 -timeout=60m "${build_flags[@]}" "$@" "${chosen[@]}" | tee "$BRIGADE_SCRATCH/$suite"
  test/slowest.sh "$BRIGADE_SCRATCH/$suite"
  if [[ ${CI:-} == true ]] && grep -q '"Action":"skip".*"Test":' "$results"; then
    echo "no test may be skipped with CI=true" >&2
    return 1
  fi
}

# run_in_parallel runs more packages than there are cores, because many tests wait. The tests and their
# servers have small heaps, so a higher GOGC saves CPU time. binary.Environment hides it from the program.
run_in_parallel() {
  GOGC=400 run -p $(($(nproc) + 2)) "$@"
}

run_with_race() {
  if ! echo '#include <stdlib.h>' | $(go env CC) -E - >/dev/null 2>&1; then
    echo "skipped the race detector, which needs a C compiler (packages gcc and libc6-dev)" >&2
    [[ ${CI:-} != true ]]
    return
  fi
  # CRC-64 is the only checksum that is not in assembly. The detector would check its every lookup. It
  # would also make the tests named TestHeavy up to 30 times slower.
  build_flags+=(-race -gcflags=hash/crc64=-race=false)
  # The extra package uses the second that each binary sleeps before it exits.
  CGO_ENABLED=1 run -p $(($(nproc) + 1)) -skip '^TestHeavy' -parallel=4
}

scratch_parent=${TMPDIR:-/tmp}
if has_memory_dir; then scratch_parent=/dev/shm; fi
BRIGADE_SCRATCH=$(mktemp -d -p "$scratch_parent" suite.XXXXXX)
trap 'rm -rf "$BRIGADE_SCRATCH"' EXIT
chmod 755 "$BRIGADE_SCRATCH" # Some tests run the program as another user.
export BRIGADE_SCRATCH

build_flags=()
case $suite in
  core)
    test/core.sh validate
    mapfile -t files < <(tagged_files)
    mapfile -t chosen < <(test/core.sh packages)
    build_flags=(-tags integration)
    build_program
    build_releases
    run_in_parallel -p $(($(nproc) + 3)) -run "$(tests_in "${files[@]}")" -exec "'$PWD/test/core.sh' run"
    test/core.sh check "$results"
    ;;
  integration)
    mapfile -t files < <(tagged_files)
    mapfile -t tagged < <(dirname "${files[@]}" | sort -u)
    build_flags=(-tags integration)
    chosen=("${slowest[@]}" "${tagged[@]}")
    build_program
    build_releases -all
    run_in_parallel -run "$(tests_in "${files[@]}")"
    ;;
  nightly)
    build_flags=(-tags 'integration,nightly')
    chosen=(./test/gate ./test/applications "${slowest[@]}" ./...) # Their nightly tests take the longest of all.
    build_program
    build_releases -all
    run_in_parallel -timeout=2h
    ;;
  race)
    chosen=("${concurrent[@]}")
    run_with_race
    ;;
  race-all)
    # The detector would only slow down the tests that run the program, because it does not see inside it.
    harnesses=$(mentioning 'binary\.(Main|Find)\(' | grep '^test/' | xargs dirname | alternatives)
    mapfile -t chosen < <(packages "$sequential|$harnesses" ./...)
    build_flags=(-tags integration)
    run_with_race
    ;;
  figures) # make figures runs the tests named TestFigure itself.
    mapfile -t files < <(mentioning '/test/figure"')
    mapfile -t chosen < <(dirname "${files[@]/#/./}" | sort -u)
    build_flags=(-tags 'integration,nightly')
    BRIGADE_FIGURES=1 run -p 1 -parallel 1 -run "$(tests_in "${files[@]}")" -skip '^TestFigure'
    ;;
  *)
    echo "usage: suite.sh core | integration | nightly | race | race-all | figures" >&2
    exit 2
    ;;
esac
