#!/usr/bin/env bash
# Applies core.txt, the list of the integration tests that CI runs.
#
#   core.sh validate             fails if a line of the list cannot mean what it says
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

# problem prints what is wrong with the name $2 after the package $1, if anything is.
problem() {
  local function=${2#-}
  function=${function%%/*}
  if [[ $1 == ./* || ! -d $root/$1 ]]; then
    echo "is not the directory of a package, such as test/chaos"
  elif [[ -z $2 ]]; then
    return
  elif [[ $function != Test* || $2 == Test*'*'* ]]; then
    echo "has $2, which is neither the name of a test nor -PATTERN"
  elif ! grep -qs "^func ${function//'*'/[[:alnum:]_]*}(" "$root/$1"/*_test.go; then
    echo "has no test $function"
  elif [[ $2 == Test* ]] && grep -qE "^$1 *(#.*)?$" "$root/test/core.txt"; then
    echo "is listed whole, but $2 would select only that test"
  fi
}

validate() {
  local package name found status=0
  while read -r package name; do
    found=$(problem "$package" "$name")
    if [[ -n $found ]]; then
      echo "test/core.txt: $package $found" >&2
      status=1
    fi
  done < <(entries)
  return $status
}

# check notices a subtest that was renamed, or a test that was tagged nightly, which would otherwise leave CI silently.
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
  validate) validate ;;
  packages) entries | awk '!seen[$1]++ { print "./" $1 }' ;;
  run) run "${@:2}" ;;
  check) check "$2" ;;
  *)
    echo "usage: core.sh validate | packages | run BINARY ARG... | check RESULTS" >&2
    exit 2
    ;;
esac
