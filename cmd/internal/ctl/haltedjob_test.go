//go:build integration

package ctl_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestRetryOfAHaltedJob: a job that a store's refusal stopped has failed for scripts of ossimport, and retry has it go on. One that a person paused
// stays paused, whatever the scripts do.
func TestRetryOfAHaltedJob(t *testing.T) {
	t.Parallel() // it mostly waits
	n := treetest.StartNode(t)
	var mended atomic.Bool
	answered := make(chan struct{})
	n.Put = func(ctx context.Context, key string) error {
		if mended.Load() {
			return await(ctx, answered) // else the job may be done before the retry is answered
		}
		return &store.Error{Op: "put", Key: key, Class: store.Auth, Err: errors.New("no right for this object")}
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Paused)
	out, _ := n.Run(exitcode.OK, "ctl", "status", "--format", "ossimport")
	output.Contains(t, "halted", out, "JobState:Failed\n", "FailedTasks:")
	mended.Store(true)
	out, _ = n.Run(exitcode.OK, "ctl", "retry")
	close(answered)
	output.Contains(t, "retry of all", out, "photos is running")
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()

	n.Run(exitcode.OK, "ctl", "redo", "photos", "--paused")
	out, _ = n.Run(exitcode.OK, "ctl", "status", "--format", "ossimport")
	output.Contains(t, "paused by a person", out, "JobState:Abort\n")
	out, _ = n.Run(exitcode.OK, "ctl", "retry")
	output.Contains(t, "retry of all", out, "no job has failures")
	_, errs := n.Run(exitcode.Fatal, "ctl", "retry", "photos")
	output.Contains(t, "retry", errs, "which is paused")
}
