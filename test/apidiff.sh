#!/usr/bin/env bash
# Usage: apidiff.sh COMMIT...
#
# Fails if the working tree breaks the Go API that a COMMIT exports. Every importable package outside
# test/ is checked. The apidiff program must be on PATH; make lint provides it.
set -euo pipefail
cd "$(dirname "$0")/.."

module=$(go list -m)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# describe writes the API of a commit to a new directory: apidiff's export data, and a program that uses
# every name.
describe() {
  local commit=$1 dir=$2 partial
  # A shallow clone does not contain the release commit.
  git cat-file -e "$commit^{commit}" 2>/dev/null || git fetch --quiet --depth=1 origin "$commit"
  rm -rf "$scratch/release"
  mkdir "$scratch/release"
  git archive "$commit" | tar -x -C "$scratch/release"
  # test/ is not covered by the compatibility promise, and programs are not importable. In tools/, only
  # bench/results is a library, and it needs test/sink.
  (cd "$scratch/release" && rm -r cmd && { grep -rlZ '^package main$' --include='*.go' . | xargs -0r rm; } &&
    find test -mindepth 1 -maxdepth 1 ! -name sink ! -name s3op -exec rm -r {} +)

  mkdir -p "$(dirname "$dir")"
  partial=$(mktemp -d "$dir.XXXXXX")
  (cd "$scratch/release" && apidiff -m -w "$partial/export" "$module")
  go run ./tools/apiuse "$scratch/release" >"$partial/apiuse.txt"
  mv -T "$partial" "$dir"
}

apidiff -m -w "$scratch/new" "$module"

# A release never changes, so its description is kept until the tools that write it do.
tools=$({ go version && cat test/apidiff.sh tools/apiuse/*.go test/tools/apidiff/go.mod; } | cksum | cut -d ' ' -f 1)

for commit; do
  released=$PWD/bin/released/api-$commit-$tools
  [[ -d $released ]] || describe "$commit" "$released"
  apidiff -m -incompatible "$released/export" "$scratch/new" >"$scratch/report" 2>"$scratch/log" || {
    cat "$scratch/log" >&2
    exit 1
  }

  # apidiff cannot follow an alias into another package, so it reports every use of a moved type as
  # "changed from". To check those cases, compile a program that uses the whole released API.
  cp "$released/apiuse.txt" "$scratch/apiuse.go"
  go build -gcflags=-e "$scratch/apiuse.go" 2>"$scratch/log" || { echo "the released API does not compile:"; cat "$scratch/log"; } >>"$scratch/report"

  # The two excluded constants are expected to increase with every release that extends the replicated state.
  if grep -Ev -e '^- [^ ]+: changed from ' -e '^- \./test/' -e '^- \./(fsm\.MaxLevel|cluster\.DirVersion): value changed ' "$scratch/report"; then
    echo "these changes break programs written against ${commit:0:7}; keep the old names and signatures" >&2
    exit 1
  fi
done
