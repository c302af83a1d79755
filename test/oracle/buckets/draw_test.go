//go:build integration

package buckets_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/oracle/migration"
)

// sequence describes a source, a job and the events of its passes.
type sequence struct {
	plan   account.Plan
	job    migration.Job
	at     bool // the job has --at; an import moves the time forward before each pass
	create bool // the job creates the destination buckets; otherwise they exist beforehand
	onNode bool
	hides  bool // the job has migration.hide_newer, and the source also loses current versions
	passes []events
}

// events describes what happens before and during one pass.
type events struct {
	changes   int  // the number of writes to each source bucket before the pass
	expires   bool // the source loses some of its oldest versions before the pass
	newBucket bool
	lose      []int // the writes to the destination whose responses are lost, counted from 1
	kill      int   // the write after which the process is killed; 0 means none
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// draw returns the sequence of a seed. If ordersNull is false, the source server cannot show where
// a null version belongs in a history, so only unversioned buckets get them.
func draw(seed uint64, ordersNull bool) sequence {
	r := rand.New(rand.NewPCG(seed, 0xb0c))
	oneIn := func(n int) bool { return r.IntN(n) == 0 }
	s := sequence{create: !oneIn(4), onNode: oneIn(3)}
	// A default retention would lock the versions that are written after the first pass.
	settings := append(account.DefaultSettings(), account.Lifecycle, account.Policy, account.Website)
	s.plan = account.Plan{Seed: seed, Buckets: 3, Versions: 30, Settings: settings, NoNull: !ordersNull}
	s.plan.Multipart = pick(r, 0, 0, 0, 0, 1)
	s.job = migration.Job{Versions: !oneIn(3), Tags: oneIn(2), ExcludeDir: pick(r, "", "", "docs/old/")}
	s.job.Locks, s.at = s.job.Versions && !oneIn(3), !s.job.Versions && !oneIn(4)
	kinds := []account.Kind{account.Enabled, account.Locked, account.Suspended, account.Unversioned}
	if s.at {
		kinds = kinds[:2] // The others lose content when they change.
	}
	s.plan.Kinds = []account.Kind{pick(r, kinds...), pick(r, kinds...), pick(r, kinds...)}
	switch r.IntN(4) {
	case 0:
		s.job.Bucket = s.plan.Name(0)
	case 1:
		s.job.Include = []string{"bucket-00[01]", "new-*"}
	case 2:
		s.job.Exclude = []string{"*1"}
	}
	if oneIn(2) {
		s.job.Rename = map[string]string{s.plan.Name(0): "renamed"}
	}
	if s.create {
		s.job.Settings = account.DefaultSettings()
	}
	if s.create && oneIn(3) {
		s.job.Settings = settings
	}
	for i := range 2 + r.IntN(2) {
		e, writes := events{}, 25
		if i > 0 {
			e, writes = events{changes: 2 + r.IntN(5), expires: !s.at && oneIn(3), newBucket: s.create && oneIn(3)}, 8
		}
		for range r.IntN(4) {
			e.lose = append(e.lose, 1+r.IntN(writes))
		}
		if oneIn(3) {
			e.kill = 1 + r.IntN(writes)
		}
		s.passes = append(s.passes, e)
	}
	s.job.Deletes = s.job.Versions && oneIn(2)
	s.job.RemovesMarkers = s.job.Versions && seed%3 == 1
	s.hides = s.job.Versions && seed%2 == 1
	return s
}

// flags returns the job's flags other than --at.
func (s *sequence) flags() (flags []string) {
	add := func(selected bool, words ...string) {
		if selected {
			flags = append(flags, words...)
		}
	}
	j, all := s.job, s.job.Bucket == ""
	add(all, "--all-buckets")
	add(all != s.create, fmt.Sprint("--create-bucket=", s.create))
	add(j.Include != nil, "--set", "buckets.include="+strings.Join(j.Include, ","))
	add(j.Exclude != nil, "--set", "buckets.exclude="+strings.Join(j.Exclude, ","))
	for from, to := range j.Rename {
		add(all, "--set", "buckets.rename="+from+"="+to)
	}
	add(slices.Contains(j.Settings, account.Policy), "--set", "buckets.settings="+strings.Join(j.Settings, ","))
	add(j.Versions, "--versions", "all")
	add(j.Deletes, "--set", "delete.mode=apply", "--set", "delete.max_share=100%", "--yes")
	add(j.Locks, "--set", "preserve.object_lock=true")
	add(j.Tags, "--set", "preserve.tags=true")
	// These options must change nothing unless the source does. The seed selects them without a draw.
	add(j.Tags && s.plan.Seed%2 == 0, "--set", "preserve.refresh=true")
	add(s.plan.Seed%3 == 0, "--set", "preserve.redirects=true")
	add(j.RemovesMarkers, "--set", "remove_stale_markers=true")
	add(j.Deletes && s.plan.Seed%5 == 2, "--set", "migration.check=true")
	add(s.plan.Seed%5 == 3, "--set", "migration.keep_newer=false")
	add(s.hides, "--set", "migration.hide_newer=true")
	add(j.ExcludeDir != "", "--exclude", j.ExcludeDir+"**")
	add(s.plan.Multipart > 0, "--set", "multipart.threshold=5MiB", "--set", "multipart.part_size=5MiB")
	return flags
}

func (s *sequence) String() string {
	return fmt.Sprintf("buckets %v, flags %v, at: %t, on a node: %t, passes %+v", s.plan.Kinds, s.flags(), s.at, s.onNode, s.passes)
}

func TestUsualSeedsDrawEveryFeature(t *testing.T) {
	drawn := map[string]bool{}
	for seed := range uint64(usualSeeds) {
		s := draw(seed+1, false)
		for _, e := range s.passes {
			for name, has := range map[string]bool{
				"at": s.at, "locks": s.job.Locks, "one bucket": s.job.Bucket != "", "existing buckets": !s.create,
				"bucket patterns": len(s.job.Include)+len(s.job.Exclude) > 0, "rename": s.job.Rename != nil,
				"filter": s.job.ExcludeDir != "", "node": s.onNode, "deletions": s.job.Deletes,
				"hiding": s.hides, "no hiding": s.job.Versions && !s.hides,
				"killed replay": s.job.Versions && e.kill > 0, "lost response in a replay": s.job.Versions && e.lose != nil,
			} {
				drawn[name] = drawn[name] || has
			}
		}
	}
	for name, ok := range drawn {
		if !ok {
			t.Errorf("seeds 1 to %d do not draw %q", usualSeeds, name)
		}
	}
}
