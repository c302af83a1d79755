package worker

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// remountedSource is a directory whose path has come to lead to another mount.
type remountedSource struct {
	store.Source
	store.Identifier
}

func (remountedSource) SamePlace(context.Context) error { return errors.New("remounted") }
func (remountedSource) Close() error                    { return nil }

// The leader's evidence is about the old mount, so it must hear of the new one before a task uses that.
func TestRemountFailsThePreflightOnlyWhereEvidenceIsNeeded(t *testing.T) {
	for _, c := range []struct {
		kind, recordedBy string
		fails            bool
	}{{"fuse.x", "other", true}, {"fuse.x", "self", false}, {"fuse.x", "", false}, {"nfs", "other", false}} {
		dir := &mount.Identity{Type: c.kind, Source: "nas:/"}
		fix, err := place.FixCommand(&fsm.Job{}, protocol.JobKey{Pass: 1}, &protocol.Preflight{Sender: c.recordedBy, Source: dir}, false)
		if err != nil {
			t.Fatal(err)
		}
		job := &fsm.Job{ID: "j", Places: &fsm.Places{Pass: 1, Source: fix.Source}}
		w := &Worker{cfg: Config{Node: "self", Clock: protocol.SystemClock{}, Logger: slog.New(slog.DiscardHandler)}}
		w.jobs = newOpenJobs(func(context.Context, *fsm.Job) (*transfer.Job, protocol.Preflight, error) {
			return &transfer.Job{Stores: transfer.Stores{Source: remountedSource{}}}, protocol.Preflight{Source: dir}, nil
		}, nil, w.cfg.Logger)
		if _, err := w.open(t.Context(), protocol.KeyOf(job, 1), job); (err != nil) != c.fails {
			t.Errorf("open() on %s as recorded by %q = %v, want an error: %v", c.kind, c.recordedBy, err, c.fails)
		}
	}
}
