package job

import (
	"errors"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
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

// Pass returns the reader for the records of the job's current pass.
func (s ImportState) Pass() audit.Pass {
	return audit.Pass{Job: s.Job, Buckets: s.Buckets, Tasks: s.Tasks, Get: s.Spool.Get}
}
