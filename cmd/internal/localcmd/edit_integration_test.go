//go:build integration

package localcmd_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// leaveBadCopy runs a pass in which d/1 fails, and leaves a copy with the right size and time but
// the wrong content. The source file is years old.
func leaveBadCopy(t *testing.T, b *treetest.Bench) {
	t.Helper()
	leaveBadCopyOf(t, b, b.Src)
}

// leaveBadCopyOf is like leaveBadCopy, but takes the URL of the bench's source.
func leaveBadCopyOf(t *testing.T, b *treetest.Bench, source string) {
	t.Helper()
	old := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	mustSucceed(t, os.Chtimes(filepath.Join(b.Src, "d/1"), old, old))
	b.Put = func(_ context.Context, key string) error {
		if key != "d/1" {
			return nil
		}
		return &store.Error{Op: "put", Key: key, Class: store.Permanent}
	}
	b.Run(exitcode.Failed, "import", source, b.Dst)
	b.Put = nil
	bad := filepath.Join(b.Dst, "d/1")
	mustSucceed(t, os.WriteFile(bad, []byte("corrupt 1"), 0o600), os.Chtimes(bad, old, old))
}

func TestChangedOptionsRememberBadCopy(t *testing.T) {
	t.Parallel()
	for _, between := range []string{
		"--since 2021-01-01", "--exclude d/1", "--set filter.keys_from=LIST", "--restart --exclude d/1",
		"--exclude d/1; --restart --verify size --since 24h",
	} {
		t.Run(between, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			list := filepath.Join(b.Dir, "keys")
			treetest.Rewrite(t, list, "d/2\n")
			leaveBadCopy(t, b)
			args := []string{"import", b.Src, b.Dst}
			for flags := range strings.SplitSeq(between, ";") {
				flags := strings.Fields(flags)
				flags[len(flags)-1] = strings.Replace(flags[len(flags)-1], "LIST", list, 1)
				b.Run(exitcode.OK, slices.Concat(args, flags)...)
			}
			out, _ := b.Run(exitcode.OK, append(args, "--dry-run")...)
			output.Contains(t, "dry run", out, "d/1  9 B  failed in the previous pass")
			b.Run(exitcode.OK, args...)
			b.CheckCopied()
			if d := b.Document(exitcode.OK, append(args, "--exclude", "d/2")...); d.Objects.Copied != 0 {
				t.Errorf("the run after the repair copied %d objects, want 0", d.Objects.Copied)
			}
		})
	}
}

// A paused pass has already skipped the excluded keys and planned a deletion. Neither decision may
// outlive the options that it was made under.
func TestChangedOptionsAbandonUnfinishedPass(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	precious := filepath.Join(b.Dst, "a-precious")
	mustSucceed(t, os.MkdirAll(b.Dst, 0o755), os.WriteFile(precious, []byte("text"), 0o600))
	aged(t)
	args := []string{"import", b.Src, b.Dst, "--delete", "--set", "delete.max_share=100%"}
	b.Run(exitcode.Fatal, append(args, "--exclude", "d/0", "--stop-after", "objects=4")...)
	out, errs := b.Run(exitcode.OK, append(args, "--exclude", "a-precious")...)
	output.Contains(t, "stderr", errs, "starting pass 2 instead of resuming pass 1")
	output.Contains(t, "stdout", out, "pass 2 finished")
	b.CheckCopied()
	if _, err := os.Stat(precious); err != nil {
		t.Errorf("Stat of the excluded file: %v, want it to exist", err)
	}
}

func TestSettleWithSinceEnds(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	// Each pass takes over a second, so that --since 1h means a later time in every one.
	var passes atomic.Int32
	b.Put = func(_ context.Context, key string) error {
		if key != "d/0" {
			return nil
		}
		if passes.Add(1) == 4 {
			b.Signals <- os.Interrupt
		}
		aged(t)
		return nil
	}
	_, errs := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--settle", "--since", "1h", "--compare", "always")
	output.Contains(t, "stderr", errs, "passes have converged: ")
}
