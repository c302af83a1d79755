// Package erasure writes the script that removes a migration's copies of erased versions. Brigade itself
// deletes no version, so the user reads the script and runs it.
package erasure

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// header checks the alias first, because mc takes an unknown one for a local directory. It also checks each
// version again, because an application may have restored it since the job's pass.
const header = `#!/usr/bin/env bash
# Permanently deletes the copies of versions that the source no longer has: they were
# erased there, or have expired. This cannot be undone. Delete markers stay.
#
# Usage: bash SCRIPT %[1]s
# The argument is the job's destination, and ALIAS is its server's name in mc.
set -u
target=${1:?usage: bash SCRIPT %[1]s}
target=${target%%/}
mc alias list "${target%%%%/*}" >/dev/null || exit 2
status=0

remove() {
  local object=$target/$1 id=$2
  if ! mc stat --version-id="$id" -- "$object" >/dev/null; then
    status=1
  elif [[ $(mc stat --json -- "$object" 2>&1) == *"\"versionID\":\"$id\""* ]]; then
    printf 'kept, because it is the current version: %%q %%q\n' "$object" "$id" >&2
    status=1
  else
    mc rm --version-id="$id" -- "$object" || status=1
  fi
}

`

// Script writes a bash script with one command for each erased version in a job's records.
type Script struct {
	out io.Writer
	// buckets maps the source's buckets to the destination's. It is nil unless the job copies all buckets.
	buckets map[string]string

	named       int64 // versions that the script removes
	unproven    int64 // other surplus versions, except those whose content the source has
	unreachable int64 // erased versions whose keys mc cannot address
}

// Begin writes the start of a script. For a job that copies all buckets, buckets maps their names at the source
// to those at the destination. It is nil for any other job.
func Begin(out io.Writer, buckets map[string]string) (*Script, error) {
	argument := "ALIAS/BUCKET[/PREFIX]"
	if buckets != nil {
		argument = "ALIAS"
	}
	_, err := fmt.Fprintf(out, header, argument)
	return &Script{out: out, buckets: buckets}, err
}

// Add writes the command for a record, if that describes an erased version.
func (s *Script) Add(r *record.Record) error {
	e := r.Entry
	switch {
	case e == nil, e.State != record.EntrySurplus, e.Marker, e.Cause == record.CauseRepeated:
		return nil
	case e.Cause != record.CauseErased:
		s.unproven++
		return nil
	}
	path, ok := s.pathOf(r.RawKey())
	if !ok {
		s.unreachable++
		return nil
	}
	s.named++
	_, err := fmt.Fprintln(s.out, cmdline.Join("remove", path, e.DestinationID))
	return err
}

// pathOf returns the path of a key below the script's argument. ok is false if bash or mc would alter it.
func (s *Script) pathOf(key string) (path string, ok bool) {
	if s.buckets != nil {
		bucket, rest, _ := strings.Cut(key, "/")
		key = s.buckets[bucket] + "/" + rest
	}
	isAltered := func(name string) bool { return name == "" || name == "." || name == ".." }
	return key, !strings.Contains(key, "\x00") && !slices.ContainsFunc(strings.Split(key, "/"), isAltered)
}

// End writes the rest of the script.
func (s *Script) End() error {
	text := fmt.Sprintf("\n# Versions to remove: %d\n", s.named)
	if s.buckets != nil { // Earlier waves and vanished buckets are not part of that pass.
		covered := slices.Sorted(maps.Values(s.buckets))
		text += cmdline.Join(append([]string{"echo", "this script covers only the buckets of the last pass:"}, covered...)...) + "\n"
	}
	if s.unproven > 0 {
		text += fmt.Sprintf("# Other versions that only the destination has: %d. They stay, because applications may\n"+
			"# have written them or may need them. The job's records mark them as surplus.\n", s.unproven)
	}
	if s.unreachable > 0 {
		text += fmt.Sprintf("# Erased versions whose keys mc cannot address: %d. Remove them with another client.\n"+
			"# The job's records give them the cause erased.\nstatus=1\n", s.unreachable)
	}
	_, err := io.WriteString(s.out, text+"exit $status\n")
	return err
}
