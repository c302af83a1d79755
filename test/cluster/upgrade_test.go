//go:build integration

package cluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/figure"
)

// leaderless bounds how long an upgrade may leave the cluster without a leader.
const leaderless = 20 * time.Second

// currentFormat is the version of a data directory after the upgrade.
const currentFormat = fsm.MaxLevel + 1

// TestRollingUpgrade upgrades a cluster of the previous release node by node while a job runs. Until
// the last node is upgraded, the old nodes can read everything that is written. After that a program
// with an older format is rejected, both on an upgraded data directory and as a new member.
func TestRollingUpgrade(t *testing.T) {
	parallel(t)
	release := binary.PreviousRelease()
	old, err := binary.Released(release.Commit)
	if err != nil {
		t.Fatal(err)
	}
	j := newJob(t)
	j.files(t, newRandom(t), 1000)
	c := newCluster(t, 3)
	c.useRealTime() // as the release does
	for _, n := range c.nodes {
		n.program = old
		n.start(t)
	}
	c.waitWhole(t)
	j.prolong(time.Second)
	j.add(t, c.nodes[0], 4)
	j.waitWrites(t, 20)
	c.waitFormat(t, release.Format)
	for i, n := range c.nodes {
		for _, n := range c.nodes {
			if got := n.version(t); got != release.Format {
				t.Fatalf("with %d nodes upgraded, the data directory of %s has version %d, want %d",
					i, n.name, got, release.Format)
			}
		}
		n.stop(t)
		n.program = ""
		n.start(t)
		c.waitWhole(t)
		j.waitWrites(t, 20)
	}
	if d, ok := j.status(t, c.nodes[0]); !ok || d.State != "running" {
		t.Fatalf("the job did not run all the time: %+v", d)
	}
	for _, n := range c.nodes {
		eventually(t, n.name+" records the new level", func() bool { return n.version(t) == currentFormat })
		if said := n.said(t); strings.Contains(said, "too old for this cluster") || strings.Contains(said, "panic") {
			t.Errorf("%s kept others out, or panicked, during the upgrade", n.name)
		}
	}
	j.proxy.Clear()
	j.finish(t, c.nodes[0])
	j.checkSameEverywhere(t, c)
	figure.AtMost(t, "the longest time without a leader", c.longestWithoutLeader(t), leaderless)
	// The new program must be able to reopen the directory that it upgraded.
	c.nodes[1].stop(t)
	c.nodes[1].start(t)
	c.waitWhole(t)
	if release.Format < currentFormat {
		c.refuseOld(t, old, release.Format)
	}
}

// refuseOld starts the old program on a folder of the new one, and on a folder of its own.
func (c *cluster) refuseOld(t *testing.T, old string, format int) {
	t.Helper()
	back := c.nodes[2]
	back.stop(t)
	before := len(back.said(t))
	back.program = old
	back.start(t)
	back.waitExit(t, 1)
	line := strings.TrimSpace(back.said(t)[before:])
	want := fmt.Sprintf(`^.*written by a newer version: .*version %d, .*this binary .* %d$`, currentFormat, format)
	if !regexp.MustCompile(want).MatchString(line) {
		t.Errorf("the old program printed %q, want one line with %q", line, want)
	}
	late := c.addNode(t)
	late.program = old
	late.start(t)
	const words = "too old for this cluster"
	late.waitSaid(t, "the leader", words)
	c.nodes[0].waitSaid(t, words, "rejected a node")
}

// version returns the format version of the node's data directory.
func (n *node) version(t *testing.T) int {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(n.data, "version"))
	if err != nil {
		t.Fatal(err)
	}
	version, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	return version
}

// longestWithoutLeader reads in the logs when nodes began and ended to lead. All of them were stopped in order.
func (c *cluster) longestWithoutLeader(t *testing.T) (longest time.Duration) {
	t.Helper()
	type turn struct {
		at    time.Time
		leads bool
	}
	var turns []turn
	for _, n := range c.nodes {
		for line := range strings.Lines(n.said(t)) {
			lost := strings.Contains(line, "this node is no longer the leader")
			if !lost && !strings.Contains(line, "this node is now the leader") {
				continue
			}
			at, err := time.Parse(time.RFC3339Nano, timeOf(line))
			if err != nil {
				t.Fatalf("read time of %q: %v", line, err)
			}
			turns = append(turns, turn{at, !lost})
		}
	}
	slices.SortFunc(turns, func(a, b turn) int { return a.at.Compare(b.at) })
	leaders, since := 0, time.Time{}
	for _, turn := range turns {
		switch {
		case !turn.leads:
			leaders--
			since = turn.at
		case leaders == 0 && !since.IsZero():
			longest = max(longest, turn.at.Sub(since))
			leaders++
		default:
			leaders++
		}
	}
	return longest
}

// timeOf is the time of a line of a node's log.
func timeOf(line string) string {
	_, rest, _ := strings.Cut(line, "time=")
	at, _, _ := strings.Cut(rest, " ")
	return at
}
