//go:build integration

package cluster

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/test/busy"
)

func TestSpoolKeepsTwoCopies(t *testing.T) {
	busy.Parallel(t)
	c := newSteadyCluster(t)
	c.form("a", "b", "c")
	spools := c.spools()
	c.everybodySeesAll()
	data := bytes.Repeat([]byte("x"), spool.MaxSegment)
	name, err := spools[0].Put(deadline(t), data)
	if err != nil {
		t.Fatal(err)
	}
	if got := copies(t, spools, name); got != 2 {
		t.Errorf("segment has %d copies, want 2", got)
	}
	for i, s := range spools {
		got, err := s.Peek(deadline(t), name)
		if err != nil || !bytes.Equal(got, data) {
			t.Errorf("spool %d: Peek() error = %v, want nil and the stored data", i, err)
		}
	}
	if got := copies(t, spools, name); got != 2 {
		t.Errorf("%d copies after all have peeked at it", got)
	}
	for i, s := range spools {
		got, err := s.Get(deadline(t), name)
		if err != nil || !bytes.Equal(got, data) {
			t.Errorf("spool %d: Get() error = %v, want nil and the stored data", i, err)
		}
	}
	if got := copies(t, spools, name); got != 3 {
		t.Errorf("%d copies after all have read it", got)
	}
	if _, err := spools[0].Get(deadline(t), sha256.Sum256([]byte("nobody has this"))); !errors.Is(err, spool.ErrNoSegment) {
		t.Errorf("Get() error = %v, want ErrNoSegment", err)
	}
}

func TestSpoolOfOneNodeGetsItsSecondCopyLater(t *testing.T) {
	busy.Parallel(t)
	c := newSteadyCluster(t)
	c.form("a")
	first := c.spools()[0]
	name, err := first.Put(deadline(t), []byte("alone"))
	if err != nil {
		t.Fatal(err)
	}
	if first.Singles() != 1 {
		t.Errorf("%d segments with one copy", first.Singles())
	}
	b := c.prepare("b", 1, c.nodes[0].GossipAddr())
	c.start(b)
	local := shareSpool(t, b).local
	eventually(t, "a second copy", func() bool {
		_, err := local.Get(deadline(t), name)
		return err == nil && first.Singles() == 0
	})
}

// TestSpoolSurvivesItsNode reads what a node wrote that is gone.
func TestSpoolSurvivesItsNode(t *testing.T) {
	busy.Parallel(t)
	c := newSteadyCluster(t)
	c.form("a", "b", "c")
	spools := c.spools()
	c.everybodySeesAll()
	name, err := spools[2].Put(deadline(t), []byte("kept"))
	if err != nil {
		t.Fatal(err)
	}
	c.stop(c.nodes[2])
	for _, s := range spools[:2] {
		if got, err := s.Get(deadline(t), name); err != nil || string(got) != "kept" {
			t.Errorf("Get() = %q, %v, want \"kept\", nil", got, err)
		}
	}
	if err := spools[0].Replicate(deadline(t), name); err != nil {
		t.Error(err)
	}
	if got := copies(t, spools[:2], name); got != 2 {
		t.Errorf("%d copies on those that are left", got)
	}
}

// TestSpoolWithAFullPeer stores the second copy elsewhere, or fails where there is no elsewhere.
func TestSpoolWithAFullPeer(t *testing.T) {
	busy.Parallel(t)
	c := newSteadyCluster(t)
	c.form("a", "b", "c")
	spools := c.spools()
	c.everybodySeesAll()
	full := func(string) (uint64, uint64, error) { return 0, 1 << 40, nil }
	spools[1].local.DiskSpace = full
	for _, text := range []string{"one", "two", "three", "four"} { // some would go to the full one first
		if _, err := spools[0].Put(deadline(t), []byte(text)); err != nil {
			t.Error(err)
		}
	}
	spools[2].local.DiskSpace = full
	if _, err := spools[0].Put(deadline(t), []byte("five")); !errors.Is(err, spool.ErrFull) {
		t.Errorf("Put() error = %v, want ErrFull", err)
	}
}

func TestSpoolRepairsAndRefusesCorruption(t *testing.T) {
	busy.Parallel(t)
	c := newSteadyCluster(t)
	c.form("a", "b")
	spools := c.spools()
	c.everybodySeesAll()
	name, err := spools[0].Put(deadline(t), []byte("right"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(spools[0].path(name), []byte("wrong"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := spools[0].Get(deadline(t), name); err != nil || string(got) != "right" {
		t.Errorf("Get() = %q, %v, want \"right\", nil", got, err)
	}
	if got, err := spools[0].local.Get(deadline(t), name); err != nil || string(got) != "right" {
		t.Errorf("not repaired: %q, %v", got, err)
	}
	// What does not match its name is not taken.
	_, err = c.nodes[0].net.rpc.Call(deadline(t), "b", http.MethodPut, "/spool/"+hex.EncodeToString(name[:]), []byte("left"))
	var remote *rpc.Error
	if !errors.As(err, &remote) || remote.Code != "bad_segment" {
		t.Errorf("error = %v, want a remote error with code bad_segment", err)
	}
	for _, path := range []string{"zz", hex.EncodeToString(name[:4])} {
		_, err := c.nodes[0].net.rpc.Call(deadline(t), "b", http.MethodGet, "/spool/"+path, nil)
		if !errors.As(err, &remote) || remote.Status != http.StatusBadRequest {
			t.Errorf("GET /spool/%s: error = %v, want status 400", path, err)
		}
	}
}

func TestSweep(t *testing.T) {
	busy.Parallel(t)
	c := newSteadyCluster(t)
	c.form("a")
	s := c.spools()[0]
	var names [][32]byte
	for _, text := range []string{"one", "two", "three"} {
		name, err := s.Put(deadline(t), []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, name)
	}
	keep := func(name [32]byte) bool { return name == names[1] }
	if n, err := s.Sweep(deadline(t), time.Now().Add(-time.Hour), keep); n != 0 || err != nil {
		t.Errorf("%d young segments removed, %v", n, err)
	}
	if n, err := s.Sweep(deadline(t), time.Now().Add(time.Hour), keep); n != 2 || err != nil {
		t.Errorf("Sweep() = %d, %v, want 2, nil", n, err)
	}
	if _, err := s.Get(deadline(t), names[1]); err != nil || s.Singles() != 1 {
		t.Errorf("Get() error = %v, Singles() = %d; want nil and 1", err, s.Singles())
	}
}

func TestHoldStopsSweepsOnAllNodes(t *testing.T) {
	busy.Parallel(t)
	c := newSteadyCluster(t)
	c.form("a", "b")
	spools := c.spools()
	c.everybodySeesAll()
	if _, err := spools[0].Put(deadline(t), []byte("unused")); err != nil {
		t.Fatal(err)
	}
	sweepAll := func(want int) {
		t.Helper()
		for i, s := range spools {
			if got, err := s.Sweep(deadline(t), time.Now().Add(time.Hour), func([32]byte) bool { return false }); got != want || err != nil {
				t.Errorf("Sweep() on node %d = %d, %v; want %d removed", i, got, err, want)
			}
		}
	}
	release := spools[0].Hold()
	sweepAll(0)
	release()
	sweepAll(1)
}
