//go:build integration && linux

package deploy_test

import (
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestAloneAtFirst deploys to machines on which nodes were started by hand, each by itself, as people of osstransfer do. The one with jobs
// makes the cluster, and keeps them; those without any join it.
func TestAloneAtFirst(t *testing.T) {
	busy.Parallel(t)
	s := newSite(t, 4)
	fresh, busy, idle, late := s.machines[0], s.machines[1], s.machines[2], s.machines[3]
	add := func(m *machine, id string) {
		t.Helper()
		m.must(t, program, "ctl", "start") // logs outside the folders that deploy makes
		if id == "" {
			return
		}
		src := filepath.Join(s.dir, id)
		m.must(t, "mkdir", src)
		write(t, filepath.Join(src, "a"), "a")
		file := filepath.Join(s.dir, id+".yaml")
		write(t, file, "id: "+id+"\nsource: {url: "+src+"}\ndestination: {url: "+src+"-copy}\n")
		m.must(t, program, "ctl", "add", file)
	}
	add(busy, "early")
	add(idle, "")
	add(late, "other")

	out, _ := s.deploy(t, 0, "--hosts", s.list(t, fresh, busy, idle))
	output.Contains(t, "deploy", out, busy.Address()+"  started, created the cluster\n", fresh.Address()+"  started, joined\n", idle.Address()+"  started, joined\n")
	eventually(t, "three nodes see each other", func() bool { return fresh.alive(t) == 3 })
	output.Contains(t, "jobs", fresh.must(t, program, "ctl", "status", "--json"), `"id":"early"`)

	list := s.list(t, s.machines...)
	out, _ = s.deploy(t, 1, "--hosts", list)
	output.Contains(t, "a node with jobs of its own", out, late.Address()+"  FAILED: its standalone node has jobs", "--remove --remove-data --ip "+late.Address())
	output.Contains(t, "its jobs", late.must(t, program, "ctl", "status", "--json"), `"id":"other"`)
	late.must(t, program, "ctl", "rm", "--ended")
	out, _ = s.deploy(t, 0, "--hosts", list)
	output.Contains(t, "without them", out, late.Address()+"  started, joined\n")
	eventually(t, "four nodes see each other", func() bool { return late.alive(t) == 4 })
}
