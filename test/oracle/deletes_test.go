//go:build integration

package oracle

import (
	"slices"
	"testing"
	"time"
)

// TestJudgeDeletions: what a job that deletes has left, and what it has taken away.
func TestJudgeDeletions(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*story)
		want   []Promise
	}{
		"all as it should be": {func(s *story) { s.gone("other") }, nil},
		"one is left":         {func(*story) {}, []Promise{Clears}},
		"one is left that came late": {func(s *story) {
			s.Before.Objects["other"] = Object{Data: []byte("theirs"), Arrived: s.Began}
			s.Outcome.Objects["extra"], s.Outcome.Records = 1, append(s.Outcome.Records, Record{Key: "other", Outcome: "extra"})
		}, nil},
		"one is left whose directory may be unmounted": {func(s *story) {
			s.Deletes.MaybeUnmounted = func(key string, _ *Object) bool { return key == "other" }
		}, nil},
		"one that the source has": {func(s *story) {
			s.gone("other")
			delete(s.After.Objects, "skipped")
		}, []Promise{Arrives, Clears, Preserves}},
		"one that the job is not about": {func(s *story) {
			s.gone("other")
			s.Chosen = func(key string) bool { return key != "other" }
		}, []Promise{Clears}},
		"though it only plans": {func(s *story) {
			s.gone("other")
			s.Deletes.Plan = true
		}, []Promise{Clears, Preserves}},
		"one that came meanwhile": {func(s *story) {
			s.gone("other")
			s.Deletes.Came = map[string]bool{"late": true}
		}, []Promise{Clears}},
		"in spite of a failure": {func(s *story) {
			s.Outcome.Exit, s.Outcome.State, s.Outcome.Objects["failed"], s.Outcome.Objects["skipped"] = 3, "failed", 1, 1
			s.failed.Outcome = "failed"
			s.gone("other")
		}, []Promise{Clears}},
		"in spite of a key that a stale one blocks": {func(s *story) {
			s.Outcome.Exit, s.Outcome.State, s.Outcome.Objects["failed"], s.Outcome.Objects["skipped"] = 3, "failed", 1, 1
			s.failed.Outcome, s.failed.Class = "failed", "blocked"
			s.gone("other")
		}, nil},
		"said and not done": {func(s *story) {
			s.gone("other")
			s.After.Objects["other"] = Object{Data: []byte("new")}
		}, []Promise{Clears, Cleans, Preserves}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStory(t)
			s.succeed()
			s.After.Objects["failed"], s.failed.Outcome, s.Outcome.Objects["failed"] = Object{Data: []byte("4444")}, "skipped", 0
			s.Outcome.Objects["skipped"], s.Outcome.Bytes["skipped"] = 2, 6
			s.Deletes = &Deletes{Doubt: time.Second}
			c.change(s)
			var got []Promise
			for _, b := range Judge(s.Pass) {
				if b.Promise != AddsUp && !slices.Contains(got, b.Promise) {
					got = append(got, b.Promise)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("broken: %q, want %q", got, c.want)
			}
		})
	}
}

// gone has the job delete what only the destination had.
func (s *story) gone(key string) {
	delete(s.After.Objects, key)
	s.Outcome.Objects["extra"], s.Outcome.Objects["deleted"] = 1, 1
	s.Outcome.Records = append(s.Outcome.Records, Record{Key: key, Outcome: "extra"}, Record{Key: key, Outcome: "deleted"})
}
