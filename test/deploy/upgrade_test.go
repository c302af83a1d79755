//go:build integration && linux

package deploy_test

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestUpgradeFromAnOlderRelease checks that no node is stopped, and no program replaced, while the other
// nodes are too old for a rolling upgrade, and that the advice in the error works.
func TestUpgradeFromAnOlderRelease(t *testing.T) {
	busy.Parallel(t)
	older := binary.OlderReleases()
	old, err := binary.Released(older[len(older)-1].Commit)
	if err != nil {
		t.Fatal(err)
	}
	const installed, remedy = "/usr/local/bin/brigade", "stop all nodes before you start the first with this version"
	s := newSite(t, 2)
	first, list := s.machines[0], s.list(t, s.machines...)
	s.deployBy(t, old, 0, "--accept-new", "--hosts", list)
	eventually(t, "two nodes see each other", func() bool { return first.alive(t) == 2 })

	out, _ := s.deploy(t, 1, "--hosts", list, "--upgrade")
	if strings.Count(out, remedy) != 2 {
		t.Errorf("deploy --upgrade printed %q, want %q for both hosts", out, remedy)
	}
	for _, m := range s.machines {
		m.must(t, "cmp", old, installed)
	}

	first.must(t, "install", program, installed)
	_, errs, _ := first.run(t, installed, "ctl", "restart")
	output.Contains(t, "ctl restart", errs, "the node was left running", remedy)
	if got := first.alive(t); got != 2 {
		t.Errorf("%d nodes are alive after the refusals, want 2", got)
	}

	first.must(t, program, "ctl", "stop", "--hosts", list)
	s.deploy(t, 0, "--hosts", list, "--upgrade")
	eventually(t, "the upgraded nodes see each other", func() bool { return first.alive(t) == 2 })
	s.machines[1].must(t, "cmp", program, installed)
}
