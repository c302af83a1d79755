//go:build integration

package localcmd_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestFollow: an import that is to go on copies what comes later, until a signal ends it.
func TestFollow(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	end := make(chan int, 1)
	go func() {
		end <- tree.Run(context.Background(), b.App, []string{"import", b.Src, b.Dst, "--every", "10ms"})
	}()
	has := func(key string) {
		t.Helper()
		tick := time.NewTicker(10 * time.Millisecond)
		defer tick.Stop()
		over := time.After(treetest.Patience)
		for {
			if _, err := os.Stat(filepath.Join(b.Dst, key)); err == nil {
				return
			}
			select {
			case <-tick.C:
			case code := <-end:
				t.Fatalf("it ended with %d before %s was there:\n%s", code, key, b.Stderr.String())
			case <-over:
				t.Fatalf("%s does not arrive:\n%s", key, b.Stderr.String())
			}
		}
	}
	has("d/9")
	b.Write("later", "text")
	has("later")
	b.Signals <- os.Interrupt
	select {
	case code := <-end:
		if code != exitcode.OK && code != exitcode.Interrupted { // between two passes, or in one
			t.Errorf("exit code = %d, want %d or %d", code, exitcode.OK, exitcode.Interrupted)
		}
	case <-time.After(treetest.Patience):
		t.Fatal("a signal does not end it")
	}
	output.Contains(t, "stderr", b.Stderr.String(), "the next pass starts at")
	b.CheckCopied()
}

// TestFollowEndsWhereItIsRefused: a first pass that cannot begin is no reason to wait for the next.
func TestFollowEndsWhereItIsRefused(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.Fatal, "import", filepath.Join(b.Dir, "nothing"), b.Dst, "--follow")
	b.Run(exitcode.Usage, "import", b.Src, b.Dst, "--follow", "--dry-run")
	b.Run(exitcode.Usage, "import", b.Src, b.Dst, "--every", "-1h")
}

// TestSettle: passes end by themselves, and say what is left to do. The one after that has both sides in step.
func TestSettle(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.Usage, "import", b.Src, b.Dst, "--settle", "--every", "1h")
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--settle")
	output.Contains(t, "stderr", b.Stderr.String(), "the next pass will take about", "once more without --settle")
	b.Write("later", "text")
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--json")
	output.Contains(t, "stdout", b.Stdout.String(), `"in_step_since":"`, `"next_pass_seconds":`, `"copied":1,`)
	b.CheckCopied()
}

// TestFollowedBucketIsEmptied: its prefix may have been renamed, and nobody looks.
func TestFollowedBucketIsEmptied(t *testing.T) {
	t.Parallel()
	b, other := sourceOf(t), sourceOf(t, "d/9")
	bucket, _ := startBucket(t)
	other.Run(exitcode.OK, "copy", other.Src, bucket)
	end := make(chan int, 1)
	go func() {
		end <- tree.Run(context.Background(), b.App, []string{"import", bucket, b.Dst, "--every", "10ms", "--json"})
	}()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	over := time.After(treetest.Patience)
	for emptied := false; !strings.Contains(b.Stderr.String(), "the source is now empty"); {
		if _, err := os.Stat(filepath.Join(b.Dst, "d/9")); err == nil && !emptied {
			other.Run(exitcode.OK, "rm", inBucket(bucket, "d/9"), "--yes")
			emptied = true
		}
		select {
		case <-tick.C:
		case code := <-end:
			t.Fatalf("it ended with %d:\n%s", code, b.Stderr.String())
		case <-over:
			t.Fatalf("it is not told:\n%s", b.Stderr.String())
		}
	}
	b.Signals <- os.Interrupt
	select {
	case <-end:
	case <-over:
		t.Fatal("a signal does not end it")
	}
}
