//go:build linux

package main

import (
	"path/filepath"

	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// piped returns a command that runs the program with the workload's only file on a pipe. A redirected file
// would reveal its size. The measured CPU time includes that of cat.
func (t *trial) piped(env []string, args ...string) (command, error) {
	shell := []string{"sh", "-c", `cat "$0" | "$@"`, t.onlyFile(), t.program.path}
	return command{args: append(shell, args...), env: env}, nil
}

// onlyFile returns the path of the source of a workload with one file.
func (t *trial) onlyFile() string { return filepath.Join(t.source.Dir, t.data.objects[0].Key) }

// streamTarget returns the bucket and key that a stream is written to.
func (t *trial) streamTarget() string { return t.destination.Bucket + "/" + t.data.objects[0].Key }

func (p program) streams() bool {
	return p.name == results.Brigade || p.name == results.Rclone || p.name == results.MC
}
