//go:build integration

package files

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/internal/change"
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

func TestMountsOutsideTheTable(t *testing.T) { needs.WithMounts(t, testMountsOutsideTheTable) }

// In a chroot, the mount table lacks the mount that holds the root directory.
func testMountsOutsideTheTable(t *testing.T) {
	if err := unix.Mount(os.DevNull, "/proc/self/mountinfo", "", unix.MS_BIND, ""); err != nil {
		t.Fatal(err)
	}
	mounted := func(t *testing.T, kind string) *tree {
		tr := newTree(t, "")
		tr.check(unix.Mount("none", tr.path("."), kind, 0, ""))
		t.Cleanup(func() { tr.check(unix.Unmount(tr.path("."), unix.MNT_DETACH)) })
		return tr
	}
	for kind, unavailable := range map[string]bool{"tmpfs": false, "devpts": true} {
		t.Run(kind, func(t *testing.T) {
			tr := mounted(t, kind)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			err := Follow(ctx, tr.Config, cancelingSink{tr, cancel})
			if _, got := errors.AsType[UnavailableError](err); got != unavailable {
				t.Errorf("Follow() = %v, want an UnavailableError: %t", err, unavailable)
			}
		})
	}
}

// cancelingSink ends a feed as soon as it has subscribed.
type cancelingSink struct {
	change.Sink
	cancel context.CancelFunc
}

func (s cancelingSink) Subscribed(string, string) { s.cancel() }
