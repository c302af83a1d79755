package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
)

// halt is the answer of a state machine that cannot read an entry.
type halt struct{ error }

func (halt) Halt() {}

// TestUnknownMemberCountsAtTheLevelOfTheState has a member in Raft's configuration that gossip never
// reported. It holds the level where it is until it is removed.
func TestUnknownMemberCountsAtTheLevelOfTheState(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	n := c.prepare("a", 1)
	n.conf.Level = 2
	c.start(n)
	c.leader()
	c.apply("level 1")
	if err := n.raft.AddNonvoter("gone", "gone", 0, 0).Error(); err != nil {
		t.Fatal(err)
	}
	if level, held := n.Level(); level != 1 || held != "gone" {
		t.Errorf("Level() = %d, %q, want 1, gone", level, held)
	}
	if err := n.RemoveMember(deadline(t), "gone"); err != nil {
		t.Fatalf("RemoveMember(gone) = %v, want nil", err)
	}
	if level, held := n.Level(); level != 2 || held != "" {
		t.Errorf("after the removal, Level() = %d, %q, want 2 and no node", level, held)
	}
}

// TestLevelIsRecorded keeps programs out of the directory that could not read its log.
func TestLevelIsRecorded(t *testing.T) {
	path := t.TempDir()
	version := func(want string) {
		t.Helper()
		text, err := os.ReadFile(filepath.Join(path, "version"))
		if err != nil || strings.TrimSpace(string(text)) != want {
			t.Errorf("version %q, %v, want %s", text, err, want)
		}
	}
	for _, want := range []string{"1", "2"} { // the second start finds the level in the log
		d, err := OpenDir(path)
		if err != nil {
			t.Fatal(err)
		}
		version(want)
		m := &recorder{}
		n := start(t, Config{Dir: d.Raft(), Machine: m, Raised: d.Raise})
		lead(t, n)
		if _, err := n.Apply(deadline(t), []byte("level 1")); err != nil {
			t.Fatal(err)
		}
		version("2")
		stop(t, n)
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestHaltIsTold(t *testing.T) {
	stuck := make(chan error, 2)
	n := start(t, Config{Dir: t.TempDir(), Machine: &recorder{}, OnStuck: func(err error) { stuck <- err }})
	lead(t, n)
	for range 2 {
		if _, err := n.Apply(deadline(t), []byte("level 10")); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-stuck; err == nil || err.Error() != "too high" {
		t.Errorf("reported error = %v, want \"too high\"", err)
	}
	if len(stuck) > 0 {
		t.Error("told twice")
	}
}

// Another node can still gossip about a process that has since been replaced by a newer version.
func TestOutdatedProcessDoesNotRemoveItsSuccessor(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a")
	n := c.nodes[0].net
	n.table.put(Member{ID: "b", Start: 2, Level: 1}, time.Now())
	for _, c := range []struct {
		start uint64
		want  bool
	}{{1, true}, {3, false}} {
		n.rejectOutdated(Member{ID: "b", Start: c.start}, errors.New("too old"))
		if _, known := n.table.get("b"); known != c.want {
			t.Errorf("after process %d was rejected, process 2 is known: %v, want %v", c.start, known, c.want)
		}
	}
}
