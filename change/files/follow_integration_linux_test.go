//go:build integration

package files

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/needs"
)

func TestUnwatchableMountsAreUnavailable(t *testing.T) { needs.WithMounts(t, testUnwatchableMounts) }

func testUnwatchableMounts(t *testing.T) {
	for want, mount := range map[string]func(*tree) error{
		"same directory": func(tr *tree) error { return unix.Mount(tr.path("a"), tr.path("b"), "", unix.MS_BIND, "") },
		// Like NFS, devpts is not among the local types, but it needs no server.
		"type devpts": func(tr *tree) error { return unix.Mount("none", tr.path("b"), "devpts", 0, "newinstance") },
	} {
		t.Run(want, func(t *testing.T) {
			tr := newTree(t, "", "a/f", "b/f")
			tr.check(mount(tr))
			t.Cleanup(func() { tr.check(unix.Unmount(tr.path("b"), unix.MNT_DETACH)) })
			err := tr.follow().AwaitError()
			if _, ok := errors.AsType[UnavailableError](err); !ok || !strings.Contains(err.Error(), want) {
				t.Errorf("Follow() = %v, want an UnavailableError with %q", err, want)
			}
		})
	}
}
