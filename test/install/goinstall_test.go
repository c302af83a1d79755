//go:build integration

// Package install_test installs the program in the ways that the manual names, each outside of the checkout, and runs what came of it.
package install_test

import (
	"bytes"
	"os/exec"
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
)

const (
	repository = "github.com/bucketbrigade/brigade"
	tag        = "v0.99.1" // a fixed one, for what Go built of equal files it need not build again
)

// run returns what a command printed to its output.
func run(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = dir, binary.Environment()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s %v failed: %v\n%s%s", name, args, err, stdout.Bytes(), stderr.Bytes())
	}
	return stdout.String()
}
