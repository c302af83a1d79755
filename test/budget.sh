#!/usr/bin/env bash
# Usage: budget.sh SECONDS OUTPUT CPU_TIMES
#
# Prints the time of make test beside its budget, and names the packages that took more than their share.
# SECONDS is that time, the file OUTPUT holds what make test printed, and cputime.sh has written CPU_TIMES.
# Exceeding the budget is no error, because the machine may be slow or busy.
set -euo pipefail

# The budgets are in seconds on two cores of a 2 GHz Xeon. Only the last does not depend on Go's caches.
# It is what compiling leaves of the budget after make demo, if that may be exceeded by 20%.
cold_budget=420 after_demo_budget=240 running_budget=165

# A share is CPU time in seconds, which does not depend on the packages that run at the same time. Before
# you raise one, make the package's slowest tests quicker or move them to the integration suite.
default_share=5
shares='
  api                  10
  api/page             8
  cmd/internal/tree    12
  fsm                  10
  notify               7
  scheduler            18
  test                 7
  test/released        42
  transfer             18
'

die() { echo "budget.sh: $*" >&2; exit 2; }

minutes() { echo "$(($1 / 60)) min $(($1 % 60)) s"; }

# compare prints a time beside its budget.
compare() {
  local verdict=within
  (($1 <= $2)) || verdict=OVER
  echo "$(minutes "$1"), $verdict the budget of $(minutes "$2")"
}

[[ $# == 3 && $1 =~ ^[0-9]+$ ]] || die "expected the arguments SECONDS (a whole number), OUTPUT and CPU_TIMES"
total=$1 output=$2 cpu_times=$3
compiling=$(sed -n 's/^compiling took \([0-9]*\) s$/\1/p' "$output")
[[ -n $compiling ]] || die "$output is not the output of make test"
[[ -s $cpu_times ]] || die "$cpu_times has no times; run the tests through cputime.sh"

echo "make test took $(minutes "$total"); its budget is $(minutes $cold_budget) with empty caches," \
  "and $(minutes $after_demo_budget) after make demo"
echo "without compiling it took $(compare $((total - compiling)) $running_budget)"

awk -v default_share=$default_share '
  NR == FNR { share[$1] = $2; next }
  {
    limit = ($3 in share) ? share[$3] : default_share
    if ($1 + $2 > limit) {
      printf "%s took %.1f s of CPU time, OVER its share of %d s\n", $3, $1 + $2, limit
      over++
    }
  }
  END { if (!over) print "no package took more than its share" }
' - "$cpu_times" <<<"$shares"
