//go:build integration

package localcmd_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// syncVerdict is like syncAll, but returns the verdict.
func syncVerdict(b *treetest.Bench, flags ...string) *client.Verdict {
	b.T.Helper()
	out, _ := b.Run(exitcode.OK, slices.Concat([]string{"sync", b.Src, b.Dst, "--yes", "--json"}, deleteAll, flags)...)
	var job client.Job
	if err := json.Unmarshal([]byte(out), &job); err != nil {
		b.T.Fatalf("sync --json printed %q: %v", out, err)
	}
	return job.Verdict
}

func TestSyncDeletesWithPatternsOfItsOwn(t *testing.T) {
	t.Parallel()
	b := orphaned(t, "2024/old", "b.txt")
	b.Write("2024/new.txt", "text")
	for _, pattern := range []string{"2024/", "*.jpg,*.txt"} {
		if v := syncVerdict(b, "--include", pattern); !v.Proven {
			t.Errorf("the verdict of sync --include %s is %+v, want it proven", pattern, v)
		}
	}
	wantTree(b, "2024", "2024/new.txt", "a")
}

func TestMoveAndRemoveWithPatternsOfTheirOwn(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "a", "2024/b", "c.txt")
	b.Run(exitcode.OK, "move", b.Src, b.Dst, "--yes", "--set", "move.min_age=0s", "--include", "2024/")
	b.Run(exitcode.OK, "rm", b.Src, "--yes", "--set", "delete.max_share=100%", "--include", "*.jpg,*.txt")
	if out, _ := b.Run(exitcode.OK, "ls", b.Src); out != "a\n" {
		t.Errorf("the source has %q, want only a", out)
	}
}

func TestVerdictNamesAVeto(t *testing.T) {
	t.Parallel()
	b := orphaned(t, "shop/up/1")
	flags := []string{"--exclude", "up/**"}
	v := syncVerdict(b, flags...)
	d := v.Find("kept_by_patterns")
	if v.Proven || d == nil {
		t.Fatalf("the verdict is %+v, want the reason kept_by_patterns", v)
	}
	output.Contains(t, "the remedy", d.Remedy, "--patterns brigade")
	out, _ := b.Run(exitcode.OK, slices.Concat([]string{"sync", b.Src, b.Dst, "--yes"}, deleteAll, flags)...)
	output.Contains(t, "the summary", out, "but 1 object was not deleted")

	if d := syncVerdict(b, append(flags, "--update")...).Find(fsm.DoubtKeptByOption); d == nil {
		t.Error("with --update, the verdict lacks the reason kept_by_option")
	} else {
		output.Contains(t, "the remedy with --update", d.Remedy, "--patterns brigade")
	}
	if v := syncVerdict(b, append(flags, "--patterns", "brigade")...); !v.Proven {
		t.Errorf("after the remedy, the verdict is %+v, want it proven", v)
	}
	wantTree(b, "a")
}

// import stores its patterns as the sync of 0.6.0 did, without filter.typed_rules.
func TestSavedJobKeepsTheMeaningOfItsPatterns(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "a", "shop/up/1", "shop/up/2")
	flags := []string{"--exclude", "up/**"}
	b.Run(exitcode.OK, slices.Concat([]string{"import", b.Src, b.Dst}, deleteAll, flags)...)
	removeFromSource(b, "shop/up/1")
	awaitSelected(b, 1, deleteAll...)
	out, _ := b.Run(exitcode.OK, slices.Concat([]string{"sync", b.Src, b.Dst, "--dry-run"}, deleteAll, flags)...)
	output.Contains(t, "a dry run", out, "1 object", "would be deleted")
	if v := syncVerdict(b, flags...); !v.Proven {
		t.Errorf("the verdict is %+v, want it proven", v)
	}
	wantTree(b, "a", "shop", "shop/up", "shop/up/2")

	removeFromSource(b, "shop/up/2")
	if v := syncVerdict(b, append(flags, "--exclude", "*.tmp")...); v.Proven {
		t.Error("with other patterns, the verdict is proven, want a veto")
	}
}

func TestWatchingJobIsNotInSyncAfterAVeto(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Write("shop/up/1", "text")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("j"), "--watch", "--delete", "--set", "delete.max_share=100%",
		"--exclude", "up/**", "--set", "filter.typed_rules=exclude up/**")
	inSync := func() bool { w := n.Status("j").Watch; return w != nil && w.InSync }
	n.Eventually("the job is in sync", inSync)
	removeFromSource(n.Bench, "shop/up/1")
	n.Eventually("the verdict names the veto", func() bool { return n.Status("j").Verdict.Find("kept_by_patterns") != nil })
	if inSync() {
		t.Error("the job is in sync, although it kept a deleted file")
	}
}
