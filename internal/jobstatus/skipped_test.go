package jobstatus

import (
	"encoding/json"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestSkippedEntries(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*fsm.Job, *fsm.Spec)
		want int64
	}{
		"no rule":         {func(*fsm.Job, *fsm.Spec) {}, 2},
		"a verify job":    {func(j *fsm.Job, _ *fsm.Spec) { j.Type = fsm.TypeVerify }, 0},
		"a bucket":        {func(_ *fsm.Job, s *fsm.Spec) { s.Source.URL = "s3://from/" }, 0},
		"a filter":        {func(_ *fsm.Job, s *fsm.Spec) { s.Filter.MinSize = 1 }, 0},
		"one file system": {func(_ *fsm.Job, s *fsm.Spec) { s.Source.URL += "?one_file_system=true" }, 0},
		"a move":          {func(_ *fsm.Job, s *fsm.Spec) { s.Move.Enabled = true }, 0},
		"a kept object":   {func(j *fsm.Job, _ *fsm.Spec) { j.Counts.Kept = 1 }, 0},
		"a conflict":      {func(j *fsm.Job, _ *fsm.Spec) { j.Counts.Conflicts = 1 }, 0},
		"a switch":        {func(j *fsm.Job, _ *fsm.Spec) { j.FollowsSwitch = true }, 0},
	} {
		j := &fsm.Job{Type: fsm.TypeCopy, Counts: fsm.Counts{Filtered: 2}}
		spec := fsm.Spec{Version: 1, Source: fsm.Side{URL: "file:///data/"}}
		c.edit(j, &spec)
		var err error
		j.Spec, err = json.Marshal(spec)
		if err != nil {
			t.Fatal(err)
		}
		if got := SkippedEntries(j, &j.Counts); got != c.want {
			t.Errorf("with %s, SkippedEntries() = %d, want %d", name, got, c.want)
		}
	}
}
