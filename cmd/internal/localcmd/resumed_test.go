//go:build integration

package localcmd_test

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestResumedPassCatchesUp(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*treetest.Bench){
		"created":      func(b *treetest.Bench) { b.Write("a", "new") },
		"rewritten":    func(b *treetest.Bench) { b.Write("d/0", "CONTENT 0") },
		"copy deleted": func(b *treetest.Bench) { mustSucceed(b.T, os.Remove(filepath.Join(b.Dst, "d/0"))) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			args := []string{"import", b.Src, b.Dst, "--compare", "always"}
			b.Run(exitcode.Fatal, append(args, "--stop-after", "objects=4")...)
			change(b)
			var writes atomic.Int32
			b.Put = func(context.Context, string) error {
				writes.Add(1)
				return nil
			}
			if d := b.Document(exitcode.OK, args...); d.Pass != 2 || writes.Load() != 7 {
				t.Errorf("the run ended with pass %d after %d writes, want pass 2 and 7 writes", d.Pass, writes.Load())
			}
			b.Run(exitcode.OK, "check", b.Src, b.Dst)
		})
	}
}

func TestOutdatedPassPausesWithStopAfter(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	args := []string{"import", b.Src, b.Dst, "--stop-after", "objects=7"}
	b.Run(exitcode.Fatal, args...)
	b.Write("d/0", "CONTENT 0")
	if d := b.Document(exitcode.Fatal, args...); d.State != fsm.Paused || d.Class != fsm.StopAfterClass {
		t.Errorf("the resumed run ended as %s with class %q, want it paused by stop_after", d.State, d.Class)
	}
	b.Run(exitcode.OK, args...)
	b.Run(exitcode.OK, "check", b.Src, b.Dst)
}
