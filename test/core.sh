#!/usr/bin/env bash
# Applies core.txt, the list of the integration tests that CI runs.
#
#   core.sh packages             prints the packages, in the order of the list
#   core.sh run BINARY ARG...    for go test -exec: runs the listed tests of the current directory's package
#   core.sh check RESULTS        fails unless each listed test has passed in this output of go test -json
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)

# entries prints a line for each package, and one for each name after a package.
entries() {
  awk '{ sub(/#.*/, "") } NF { print $1; for (i = 2; i <= NF; i++) print $1, $i }' "$root/test/core.txt"
}

# pattern turns names such as TestA/b on standard input into a value for -test.run or -test.skip.
pattern() { sed 's|\*|.*|g; s|/|$/^|g; s|.*|^&$|' | paste -sd '|'; }

run() {
  local names only except
  names=$(entries | awk -v package="${PWD#"$root"/}" '$1 == package && NF == 2 { print $2 }')
  only=$(sed -n '/^Test/p' <<<"$names" | pattern)
  except=$(sed -n 's/^-//p' <<<"$names" | pattern)
  exec "$root/test/cputime.sh" "$@" ${only:+"-test.run=$only"} ${except:+"-test.skip=$except"}
}

# check notices a test that was renamed or tagged nightly, which would otherwise leave CI silently.
check() {
  local package name status=0
  while read -r package name; do
    if [[ $name == Test* ]] && ! grep -F -- "--- PASS: $name (" "$1" | grep -F "/$package\"," >/dev/null; then
      echo "test/core.txt names $name in $package, which has not passed" >&2
      status=1
    fi
  done < <(entries)
  return $status
}

case ${1:-} in
  packages) entries | awk '!seen[$1]++ { print "./" $1 }' ;;
  run) run "${@:2}" ;;
  check) check "$2" ;;
  *)
    echo "usage: core.sh packages | run BINARY ARG... | check RESULTS" >&2
    exit 2
    ;;
esac
