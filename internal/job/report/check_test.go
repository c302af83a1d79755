package report

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
)

func TestWhichCheckIsReported(t *testing.T) {
	passed, failed, done := &fsm.Check{Attempt: 1, Passed: true}, &fsm.Check{Attempt: 1}, &fsm.Attempt{Done: true}
	empty, of070 := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(of070, "check.json"), []byte(`{"passed":true}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		job       fsm.Job
		dir, want string
	}{
		"never checked":          {fsm.Job{}, empty, "none"},
		"not part of an attempt": {fsm.Job{Check: &fsm.Check{Passed: true}}, empty, "none"},
		"passed":                 {fsm.Job{Check: passed, Attempt: done}, empty, "passed"},
		"failed":                 {fsm.Job{Check: failed, Attempt: &fsm.Attempt{}}, empty, "failed"},
		"turned off":             {fsm.Job{Check: failed, Attempt: done}, empty, "none"},
		"saved by release 0.7.0": {fsm.Job{}, of070, "passed"},
		"failed since then":      {fsm.Job{Check: failed}, of070, "failed"},
		"finished since then":    {fsm.Job{Attempt: done}, of070, "none"},
	} {
		check, err := localCheck(job.ImportState{Job: &c.job, Dir: c.dir})
		got := "none"
		if check != nil {
			got = map[bool]string{true: "passed", false: "failed"}[check.Passed]
		}
		if got != c.want || err != nil {
			t.Errorf("%s: localCheck() = %s, %v, want %s", name, got, err, c.want)
		}
	}
}

func TestCheckProvesContent(t *testing.T) {
	passed := func(by client.Compared) *Check { return &Check{Passed: true, Compared: by} }
	for name, c := range map[string]struct {
		check *Check
		want  bool
	}{
		"all objects":     {passed(client.Compared{Content: 1, Checksums: 1, Earlier: 1, Empty: 1}), true},
		"no check":        {nil, false},
		"failed":          {&Check{Compared: client.Compared{Content: 4}}, false},
		"too few":         {passed(client.Compared{Content: 3}), false},
		"one by size":     {passed(client.Compared{Content: 4, Size: 1}), false},
		"one by headers":  {passed(client.Compared{Content: 4, Headers: 1}), false},
		"one by presence": {passed(client.Compared{Content: 4, Presence: 1}), false},
	} {
		if got := c.check.provesContent(4); got != c.want {
			t.Errorf("%s: provesContent(4) = %t, want %t", name, got, c.want)
		}
	}
}
