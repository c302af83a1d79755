//go:build integration && linux

package chaos_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// A restore and a recovery both roll the state back. The operations in this file block the
// operators' requests from the point that the state returns to, while the cluster works on. So only
// the cluster's own progress is lost, and every acknowledged request must survive: the oracle and
// the linearizability check apply unchanged.

// restoreSnapshot saves a snapshot, destroys the cluster a little later, and restores it on the
// first machine. The jobs' owners find their jobs paused, and continue them.
func (w *world) restoreSnapshot(t *testing.T, r *rand.Rand, order []*node) {
	t.Helper()
	w.requests.Lock()
	defer w.requests.Unlock()
	file, known := filepath.Join(t.TempDir(), "snapshot"), w.openUploads(t)
	w.awaitNode(t, pick(r, order...), "the snapshot is saved", func(ctx context.Context, c *caller) error {
		_, err := c.ctl(ctx, "snapshot", "save", file)
		if exitCode(err) == 3 && w.recoveries.Load() > 0 { // Segments are lost. Each pass checks its own.
			return nil
		}
		return err
	})
	late := fmt.Sprint("after-snapshot", w.performed[restore])
	w.addAt(t, order[0], w.emptyJob(late, "priority", 0))
	tick.Sleep(t.Context(), time.Duration(r.Int64N(int64(4*time.Second))))

	killTogether(t, order...)
	w.destroyWorker(t)
	judgeLog(t, order[0])
	w.discard(t, order...)
	w.noteOrphans(t, known)

	n := order[0]
	mustRun(t, "raft", "inspect", file)
	mustRun(t, "raft", "restore", file, "--data", n.data, "--cluster-key-file", n.key, "--yes")
	w.setNodes(order[:1])
	w.awaitReady(t, n)
	w.awaitNode(t, n, "the restored node lists its jobs", func(ctx context.Context, c *caller) error {
		list, err := c.Jobs(ctx)
		if err != nil {
			return err
		}
		for _, d := range list.Jobs {
			if d.ID == late || d.State == "running" || d.State == "pending" {
				t.Errorf(finding+" %s is %s after the restore, want only the snapshot's jobs, none running or pending", d.ID, d.State)
			}
		}
		return nil
	})
}

// recoverRaft destroys all machines but the first, and runs raft recover on that one. The survivor
// is suspended for up to three seconds before, so that it misses committed entries. The jobs'
// owners find their jobs paused, and continue them.
func (w *world) recoverRaft(t *testing.T, r *rand.Rand, order []*node) {
	t.Helper()
	w.requests.Lock()
	defer w.requests.Unlock()
	survivor, known := order[0], w.openUploads(t)
	var newest uint64 // Some node has applied every acknowledged request.
	w.awaitEach(t, "each node reports its index", func(ctx context.Context, _ *node, c *caller) error {
		state, err := c.StateHash(ctx)
		newest = max(newest, state.Index)
		return err
	})
	w.awaitNode(t, survivor, "the survivor has caught up", func(ctx context.Context, c *caller) error {
		state, err := c.StateHash(ctx)
		if err == nil && state.Index < newest {
			return fmt.Errorf("it is at entry %d of %d", state.Index, newest)
		}
		return err
	})
	survivor.signal(t, syscall.SIGSTOP)
	tick.Sleep(t.Context(), time.Duration(r.Int64N(int64(3*time.Second))))

	killTogether(t, order...)
	w.destroyWorker(t)
	judgeLog(t, order[1])
	w.discard(t, order[1:]...)
	w.recoveries.Add(1)
	w.noteOrphans(t, known)

	mustRun(t, "raft", "recover", "--data", survivor.data, "--yes")
	w.setNodes(order[:1])
	w.awaitReady(t, survivor)
}

func killTogether(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		n.signal(t, syscall.SIGSTOP)
	}
	for _, n := range nodes {
		n.kill(t)
	}
}

// mustRun runs a command of the program that needs no running node.
func mustRun(t *testing.T, args ...string) {
	t.Helper()
	if _, err := runProgram(t.Context(), nil, args...); err != nil {
		t.Fatalf(finding+" %v", err)
	}
}

// openUploads returns the open multipart uploads of each job.
func (w *world) openUploads(t *testing.T) map[*job][]string {
	t.Helper()
	open := map[*job][]string{}
	for _, j := range w.jobs {
		uploads, err := j.to.uploads(t.Context())
		must(t, err)
		open[j] = uploads
	}
	return open
}

// noteOrphans records the uploads that began after the point that the state returns to. The
// cluster cannot know of them, so they may stay open. All others must still be cleaned up.
func (w *world) noteOrphans(t *testing.T, known map[*job][]string) {
	t.Helper()
	for j, uploads := range w.openUploads(t) {
		for _, upload := range uploads {
			if !slices.Contains(known[j], upload) {
				j.orphans.Store(upload, true)
			}
		}
	}
}

func (j *job) isOrphan(upload string) bool {
	_, ok := j.orphans.Load(upload)
	return ok
}
