#!/usr/bin/env bash
# Usage: slowest.sh FILE...
#
# Prints the ten slowest packages in files that hold the output of go test, each with its file's name.
set -euo pipefail

awk '($1 == "ok" || $1 == "FAIL") && $3 ~ /^[0-9.]+s$/ {
  suite = FILENAME
  sub(".*/", "", suite)
  sub("^[^/]+/[^/]+/[^/]+/", "", $2)
  printf "%6.0f s  %s (%s)\n", $3, $2, suite
}' "$@" | sort -rn | awk 'NR == 1 {print "the slowest packages:"} NR <= 10'
