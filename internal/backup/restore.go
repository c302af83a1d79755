package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/snapshot"
)

// The old cluster may have kept running after the snapshot. The new cluster skips this many indexes
// and terms, so that it never reuses an epoch, revision or event ID that the old one issued.
const (
	indexGap = 1 << 32
	termGap  = 1 << 20
)

// identifyTimeout limits the total time that a restore spends identifying the jobs' directories.
const identifyTimeout = 30 * time.Second

// Target describes the destination of a restore.
type Target struct {
	Dir     string
	KeyFile string
	// Identify returns the directories that a job's paths resolve to on this machine. It may be
	// nil.
	Identify func(context.Context, job.LocalPaths) job.Directories
	// PinKey records in Dir which key is current, so that the node refuses to start without it.
	PinKey func(dir string, keys fsm.Keys) error
}

// Restored describes the cluster that Restore created.
type Restored struct {
	Node     string            `json:"node"`
	Cluster  string            `json:"cluster"`
	Paused   []string          `json:"paused"`   // IDs of the jobs that the restore paused
	Deleting []string          `json:"deleting"` // IDs of the jobs that delete at their destinations
	Watching []string          `json:"watching"` // IDs of the jobs that follow changes
	Snapshot *snapshot.Summary `json:"snapshot"`
}

// Restore creates a single-node cluster from a snapshot file. It authenticates the whole file
// before it writes anything, and leaves nothing behind if it fails.
func Restore(ctx context.Context, file string, to Target) (*Restored, error) {
	if err := cluster.CheckRestorable(to.Dir); err != nil {
		return nil, directoryError(to.Dir, err)
	}
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file; restore needs a file written by brigade ctl snapshot save", file)
	}
	summary, err := readFile(file, snapshot.Check)
	if err != nil {
		return nil, err
	}
	if summary.Level > fsm.MaxLevel {
		return nil, fmt.Errorf("%s: %w: it has feature level %d, but this binary supports up to %d; restore it with version %s or later",
			file, snapshot.ErrNewerFormat, summary.Level, fsm.MaxLevel, summary.Version)
	}
	sealer, err := sealerFor(summary.Keys, to.KeyFile)
	if err != nil {
		return nil, err
	}
	machine := fsm.NewMachine()
	authentic, err := readFile(file, func(r io.Reader) (*snapshot.Summary, error) {
		return snapshot.Read(r, sealer, machine.Restore, func([]byte) error { return ctx.Err() })
	})
	if err != nil {
		return nil, err
	}
	return create(ctx, file, to, sealer, machine, authentic)
}

// create writes the data directory for an authenticated snapshot whose state is in machine.
func create(ctx context.Context, file string, to Target, sealer *keyring.Sealer, machine *fsm.Machine, saved *snapshot.Summary) (*Restored, error) {
	seed := cluster.Seed{
		NodeID: cluster.NewID(), ClusterID: cluster.NewID(), RestoredFrom: machine.ClusterID(),
		Index: saved.Index + indexGap, Term: saved.Term + termGap, Machine: machine,
	}
	when := saved.Time.UTC().Format(time.RFC3339)
	restoration := fsm.Restoration{
		ClusterID: seed.ClusterID, Index: seed.Index, Saved: saved.Time.UnixNano(),
		Reason: "restored from a snapshot taken at " + when + "; resume the job once the old cluster is stopped",
		Event: fsm.Event{
			At: time.Now().UnixNano(), Actor: "local", Role: fsm.Admin, Verb: "restore", Target: "snapshot of " + when,
		},
	}
	if to.Identify != nil {
		ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
		defer cancel()
		r := relocator{node: seed.NodeID, saved: restoration.Saved, identify: to.Identify}
		restoration.Relocate = func(j *fsm.Job) (*fsm.Places, *fsm.Origin) { return r.relocate(ctx, j) }
	}
	paused, err := machine.PrepareRestored(restoration)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	var keys fsm.Keys
	machine.Read(func(s *fsm.State) { keys = s.Keys() })
	if keys.Current == "" { // The state records no key until the first rotation.
		keys.Current = saved.Keys[0]
	}
	seed.Fill = func(dir string, spool *spool.Local) error {
		again, err := readFile(file, func(r io.Reader) (*snapshot.Summary, error) {
			return snapshot.Read(r, sealer, nil, func(data []byte) error {
				_, err := spool.Put(ctx, data)
				return err
			})
		})
		if err != nil {
			return err
		}
		if again.Index != saved.Index || again.Size != saved.Size || !again.Time.Equal(saved.Time) {
			return fmt.Errorf("%s was replaced during the restore; try again", file)
		}
		return to.PinKey(dir, keys)
	}
	if err := cluster.Restore(ctx, to.Dir, seed); err != nil {
		return nil, directoryError(to.Dir, err)
	}
	return &Restored{
		Node: seed.NodeID, Cluster: seed.ClusterID, Snapshot: saved,
		Paused: append([]string{}, paused...), Deleting: deletingJobs(machine), Watching: followingJobs(machine, paused),
	}, nil
}

func deletingJobs(machine *fsm.Machine) []string {
	ids := []string{}
	machine.Read(func(s *fsm.State) {
		for _, j := range s.Jobs() {
			if j.Limits.Delete.Apply {
				ids = append(ids, j.ID)
			}
		}
	})
	return ids
}

func directoryError(dir string, err error) error {
	if errors.Is(err, cluster.ErrNotEmpty) || errors.Is(err, cluster.ErrLocked) {
		return fmt.Errorf("cannot restore into %s: %w; set --data to a new or empty directory", dir, err)
	}
	return fmt.Errorf("cannot restore into %s: %w", dir, err)
}

// sealerFor returns the sealer that opens a snapshot, if the key file has all the needed keys.
func sealerFor(needed []string, keyFile string) (*keyring.Sealer, error) {
	if len(needed) == 0 {
		return nil, fmt.Errorf("%w: its header lists no key", snapshot.ErrCorrupt)
	}
	keys, err := keyring.ReadKeys(keyFile)
	if err != nil {
		return nil, err
	}
	var held []string
	for _, key := range keys {
		held = append(held, key.ID())
	}
	switch {
	case !slices.ContainsFunc(needed, func(id string) bool { return !slices.Contains(held, id) }):
		return keys[slices.Index(held, needed[0])].Sealer()
	case len(needed) > 1:
		return nil, fmt.Errorf("wrong cluster key: the snapshot was saved during a key rotation and needs keys %s, but %s contains %s; "+
			"put both keys in the file, one per line", strings.Join(needed, " and "), keyFile, strings.Join(held, " and "))
	}
	return nil, fmt.Errorf("wrong cluster key: the snapshot needs key %s, but %s contains %s; "+
		"use the key file that the cluster had when the snapshot was saved", needed[0], keyFile, strings.Join(held, " and "))
}

// readFile calls read with the content of a file, and adds the file's name to errors about it.
func readFile(path string, read func(io.Reader) (*snapshot.Summary, error)) (*snapshot.Summary, error) {
	f, err := fsutil.OpenInput(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	summary, err := read(f)
	switch {
	case errors.Is(err, snapshot.ErrTruncated), errors.Is(err, snapshot.ErrCorrupt):
		return nil, fmt.Errorf("%s: %w; copy the file again, or use another snapshot", path, err)
	case err != nil:
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return summary, nil
}

// followingJobs returns those of the given jobs that follow changes, and so do not protect the objects
// that applications write at the destination.
func followingJobs(machine *fsm.Machine, ids []string) []string {
	following := []string{}
	machine.Read(func(s *fsm.State) {
		for _, id := range ids {
			if s.Job(id).Following() {
				following = append(following, id)
			}
		}
	})
	return following
}
