package ctl

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// This file writes the script that removes a migration's copies of erased versions. Brigade itself
// deletes no version, so the user reads the script and runs it.

// erasureHeader checks the alias first, because mc takes an unknown one for a local directory. It also checks each
// version again, because an application may have restored it since the job's pass.
const erasureHeader = `#!/usr/bin/env bash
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

// erasureScript writes a bash script with one command for each erased version in a job's records.
type erasureScript struct {
	out io.Writer
	// buckets maps the source's buckets to the destination's. It is nil unless the job copies all buckets.
	buckets map[string]string

	keys map[string]*surplusVersions // only the keys that have had surplus versions
}

// surplusVersions holds the versions of one key that only the destination has, as its latest records show them.
type surplusVersions struct {
	at     time.Time       // when those records were made
	erased map[string]bool // by ID; false if the version stays
}

// beginErasureScript writes the start of a script. allBuckets is set for a job that copies all buckets.
func beginErasureScript(out io.Writer, allBuckets bool) (*erasureScript, error) {
	s, argument := &erasureScript{out: out, keys: map[string]*surplusVersions{}}, "ALIAS/BUCKET[/PREFIX]"
	if allBuckets {
		s.buckets, argument = map[string]string{}, "ALIAS"
	}
	_, err := fmt.Fprintf(out, erasureHeader, argument)
	return s, err
}

// AddBucket notes the destination's name of a bucket.
func (s *erasureScript) AddBucket(source, destination string) {
	if s.buckets != nil {
		s.buckets[source] = destination
	}
}

// Add takes a record of any pass. A later record of a key's history replaces the earlier ones, because the
// source may have a version again, and the destination may have lost it.
func (s *erasureScript) Add(r *record.Record) {
	e, known := r.Entry, s.keys[r.RawKey()]
	isSurplus := e != nil && e.State == record.EntrySurplus
	switch {
	case !isSurplus && (r.History == nil || known == nil):
		return
	case known == nil, r.At.After(known.at):
		known = &surplusVersions{at: r.At, erased: map[string]bool{}}
		s.keys[r.RawKey()] = known
	case r.At.Before(known.at):
		return
	}
	if isSurplus && !e.Marker && e.Cause != record.CauseRepeated {
		known.erased[e.DestinationID] = e.Cause == record.CauseErased
	}
}

// pathOf returns the path of a key below the script's argument. ok is false if bash or mc would alter it.
func (s *erasureScript) pathOf(key string) (path string, ok bool) {
	if s.buckets != nil {
		bucket, rest, _ := strings.Cut(key, "/")
		key = s.buckets[bucket] + "/" + rest
	}
	isAltered := func(name string) bool { return name == "" || name == "." || name == ".." }
	return key, !strings.Contains(key, "\x00") && !slices.ContainsFunc(strings.Split(key, "/"), isAltered)
}

// End writes a command for each erased version, and the rest of the script.
func (s *erasureScript) End() error {
	var named, unproven, unreachable int
	for _, key := range slices.Sorted(maps.Keys(s.keys)) {
		path, ok := s.pathOf(key)
		erased := s.keys[key].erased
		for _, id := range slices.Sorted(maps.Keys(erased)) {
			switch {
			case !erased[id]:
				unproven++
			case !ok:
				unreachable++
			default:
				named++
				if _, err := fmt.Fprintln(s.out, cmdline.Join("remove", path, id)); err != nil {
					return err
				}
			}
		}
	}
	text := fmt.Sprintf("\n# Versions to remove: %d\n", named)
	if unproven > 0 {
		text += fmt.Sprintf("# Other versions that only the destination has: %d. They stay, because applications may\n"+
			"# have written them or may need them. The job's records mark them as surplus.\n", unproven)
	}
	if unreachable > 0 {
		text += fmt.Sprintf("# Erased versions whose keys mc cannot address: %d. Remove them with another client.\n"+
			"# The job's records give them the cause erased.\nstatus=1\n", unreachable)
	}
	_, err := io.WriteString(s.out, text+"exit $status\n")
	return err
}
