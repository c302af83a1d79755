//go:build linux

package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// runReruns copies a tree without measuring that, and then measures two more runs together. Unlike
// the sync of an unchanged tree, these runs have the state that the copy has left.
func (t *trial) runReruns(ctx context.Context, source string) (run results.Run, err error) {
	destination := filepath.Join(t.dir, "copy")
	defer func() { err = errors.Join(err, os.RemoveAll(destination)) }()
	args := t.syncArgs(source, destination)
	if err := t.runUntimed(ctx, args); err != nil {
		return run, err
	}
	before, err := lastChange(destination, t.shape.count)
	if err != nil {
		return run, err
	}
	if run, err = t.time(ctx, command{args: append([]string{"sh", "-c", `"$@" && "$@"`, "sh"}, args...)}); err != nil {
		return run, err
	}
	after, err := lastChange(destination, t.shape.count)
	if err == nil && after != before {
		err = errors.New("the program changed a file, want no change")
	}
	return run, err
}

// runUntimed runs a command that prepares the measured one.
func (t *trial) runUntimed(ctx context.Context, args []string) error {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(environment(t.dir), "RCLONE_CONFIG=")
	if output, err := cmd.CombinedOutput(); err != nil {
		return errors.Join(err, errors.New(string(output)))
	}
	return nil
}
