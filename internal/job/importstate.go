package job

import (
	"bytes"
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/cmdline"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ErrNoState means that there is no saved state for an import with the given ID.
var ErrNoState = errors.New("no saved import state found")

// ImportState is the saved state of a `brigade import` job.
type ImportState struct {
	Job     *fsm.Job
	Node    string // the node ID that this machine used for the job
	Dir     string // the state directory
	KeyFile string // path of the job's own key file
	// StateDir is the value of --state-dir with which the job was found, or "".
	StateDir string
	Tasks    []*fsm.Task
	Spool    *spool.Local

	// Buckets holds the buckets of a parent. Tasks then holds the tasks of its children.
	Buckets []jobstatus.BucketJob
	// Children holds all children of a parent by ID, including those outside its current pass.
	Children map[string]*fsm.Job
}

// LocalCommand returns a ctl command for local jobs. It works in any directory, and even if a cluster
// has a job with the same ID. stateDir is the value of --state-dir.
func LocalCommand(verb, stateDir string, args ...string) cmdline.Command {
	return cmdline.New("ctl "+verb, args...).With(LocalFlags(stateDir)...)
}

// LocalFlags returns the flags with which ctl finds the local jobs in a state directory.
func LocalFlags(stateDir string) []string {
	if stateDir == "" {
		return []string{"--local"}
	}
	if abs, err := store.AbsPath(stateDir); err == nil {
		stateDir = abs
	}
	return []string{"--state-dir", stateDir}
}

// Find returns the job or the child with the given ID, or nil if there is none.
func (s ImportState) Find(id string) *fsm.Job {
	if s.Job != nil && s.Job.ID == id {
		return s.Job
	}
	return s.Children[id]
}

// Lines calls the function take with the latest record of each object, unmodified except that a
// parent's keys start with their bucket. It returns the records that could not be read.
func (s ImportState) Lines(ctx context.Context, take func(line []byte) error) (missing client.Missing, err error) {
	for i := range s.Buckets {
		line, err := audit.EncodeBucket(&s.Buckets[i].Bucket)
		if err == nil {
			err = take(line)
		}
		if err != nil {
			return missing, err
		}
	}
	for _, part := range audit.PartsOf(s.Job, s.Buckets) {
		err := s.linesOf(ctx, part.Job, audit.LostInBucket(part.Bucket, missing.Add), func(line []byte) error {
			line, err := audit.InBucket(part.Bucket, line)
			if err != nil {
				return err
			}
			return take(line)
		})
		if err != nil {
			return missing, err
		}
	}
	return missing, nil
}

// linesOf implements Lines for one job.
func (s ImportState) linesOf(ctx context.Context, j *fsm.Job, lost func(*client.Missing), take func(line []byte) error) error {
	r := audit.Reader{Get: s.Spool.Get, Lost: lost}
	err := r.Lines(ctx, audit.LinesFrom(j.Audit, 0), func(line []byte) error {
		if bytes.Contains(line, []byte(audit.MarkFailed)) {
			// Skip failures here. If the failure is the object's latest outcome, it is read from
			// the lists of failed keys below.
			return nil
		}
		return take(line)
	})
	for _, list := range s.failed(j) {
		if err == nil {
			err = r.Lines(ctx, list, take)
		}
	}
	return err
}

// failed returns the ranges of records that hold the job's failed keys, including those assigned to
// running or abandoned retry tasks.
func (s ImportState) failed(j *fsm.Job) []audit.LineRange {
	lists := []audit.LineRange{audit.LinesFrom(j.Failed, 0)}
	of := func(t *fsm.Task) {
		if t.Retry && t.Kind == fsm.ListTask {
			lists = append(lists, audit.LineRange{List: []fsm.Segment{*t.Segment}, From: t.Line, To: t.EndLine})
		}
	}
	for _, t := range s.Tasks {
		if t.Job == j.ID {
			of(t)
		}
	}
	for i := range j.LostRanges {
		of(&j.LostRanges[i].Task)
	}
	return lists
}
