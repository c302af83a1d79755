#!/usr/bin/env bash
# Usage: go test -exec=/absolute/path/of/cputime.sh
#
# Runs a test binary, and appends a line to bin/test/cpu-times: the user and system time of the binary and
# its children in seconds, and its package.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
mkdir -p "$root/bin/test"
LC_NUMERIC=C TIMEFORMAT="%U %S ${PWD#"$root"/}"
{ time "$@" 2>&3 3>&-; } 3>&2 2>>"$root/bin/test/cpu-times"
