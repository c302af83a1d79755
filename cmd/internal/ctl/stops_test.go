//go:build integration

package ctl_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestWindowAndStopAfter(t *testing.T) {
	t.Parallel() // it mostly waits
	n := treetest.StartNode(t)
	opens := time.Now().UTC().AddDate(0, 0, 3).Truncate(24 * time.Hour)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("a", "stop_after: {objects: 3, bytes: 1GB, duration: 8h}"), "--window", opens.Format("Mon UTC"))
	n.Eventually("the job waits", func() bool {
		d := n.Status("a")
		return d.Pass == 1 && d.State == fsm.Pending && d.WaitsUntil != nil
	})
	if d := n.Status("a"); d.WaitsUntil == nil || !d.WaitsUntil.Equal(opens) || d.Objects.Found != 0 {
		t.Errorf("outside the window: %+v", d)
	}
	if out, _ := n.Run(exitcode.OK, "ctl", "status"); !strings.Contains(out, "a is waiting: outside its time window until "+opens.Format("Mon 2006-01-02")) {
		t.Errorf("ctl status = %s, want job a waiting for its time window until %s", out, opens.Format("Mon 2006-01-02"))
	}
	n.Run(exitcode.OK, "ctl", "edit", "a", "--set", "window=off")
	n.Reaches("a", fsm.Paused)
	n.Run(exitcode.OK, "ctl", "retry") // a bound is no trouble to be tried again
	if d := n.Status("a"); d.Objects.Copied != 3 || d.Reason != "reached the limit stop_after.objects (3)" {
		t.Errorf("at the bound: %+v", d)
	}
	n.Run(exitcode.OK, "ctl", "edit", "a", "--set", "stop_after.objects=off")
	n.Run(exitcode.OK, "ctl", "continue", "a")
	n.Reaches("a", fsm.Succeeded)
	n.CheckCopied()
}

func TestAddRefusesEmptyFlags(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for _, flag := range []string{"--since", "--bandwidth", "--every", "--window", "--stop-after"} {
		if _, message := b.Run(exitcode.Usage, "ctl", "add", b.Src, b.Dst, flag, ""); !strings.Contains(message, flag) {
			t.Errorf("ctl add with an empty %s: stderr = %s, want it to name the flag", flag, message)
		}
	}
}
