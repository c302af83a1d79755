#!/usr/bin/env bash
# Usage: apidiff.sh COMMIT...
#
# Fails if the working tree breaks the API that package api/client has at a COMMIT. The apidiff program
# must be on PATH; make lint provides it.
set -euo pipefail
cd "$(dirname "$0")/.."

package=$(go list -m)/api/client
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

apidiff -w "$scratch/new" "$package"

for commit; do
  # A shallow clone does not contain the release commit.
  git cat-file -e "$commit^{commit}" 2>/dev/null || git fetch --quiet --depth=1 origin "$commit"
  mkdir "$scratch/$commit"
  git archive "$commit" | tar -x -C "$scratch/$commit"
  (cd "$scratch/$commit" && apidiff -w "$scratch/old" "$package")

  apidiff -incompatible "$scratch/old" "$scratch/new" >"$scratch/report"
  if grep . "$scratch/report"; then
    echo "these changes break programs written against ${commit:0:7}; keep the old names and signatures" >&2
    exit 1
  fi
done
