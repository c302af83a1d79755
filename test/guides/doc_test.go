//go:build integration && linux

// Package guides_test follows the guides in docs/guides as a reader would. It runs every command of
// a page's sh blocks in the order printed, in one bash with an empty home directory, against real
// servers.
//
// A guide's test first creates only what the page says that the reader already has, such as data,
// remotes or a running cluster. It never creates a job or a file that the page should create itself.
// It then calls follow, with a step for each command that needs more than exit code 0.
//
// Commands stay on this machine. Example directories such as /data are moved below a temporary
// root, a command that still names an example host fails without running, and an HTTP request for
// any host but loopback ends at a proxy that fails the test.
package guides_test

import (
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
)

// program is the absolute path of brigade.
var program string

func TestMain(m *testing.M) {
	binary.Main(func(path, _ string) (code int, err error) {
		if program, err = filepath.Abs(path); err != nil {
			return 1, err
		}
		return m.Run(), nil
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
