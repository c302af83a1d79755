//go:build integration

package localcmd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// syncAll runs a sync without limits on deletions, and returns its warnings.
func syncAll(b *treetest.Bench, flags ...string) string {
	b.T.Helper()
	_, errs := b.Run(exitcode.OK, slices.Concat([]string{"sync", b.Src, b.Dst, "--yes"}, deleteAll, flags)...)
	return errs
}

func TestSyncDeletesOnlyWhatEveryDialectWould(t *testing.T) {
	t.Parallel()
	b := orphaned(t, "gone", "shop/up/1", "x/y.log")
	flags := []string{"--exclude", "up/**", "--exclude", "x*.log"}
	output.Contains(t, "a dry run", syncAll(b, append(flags, "--dry-run")...), cli.AmbiguousHint(2))
	output.Contains(t, "without a dialect", syncAll(b, flags...), cli.AmbiguousHint(2))
	wantTree(b, "a", "shop", "shop/up", "shop/up/1", "x", "x/y.log")

	b.Env["BRIGADE_PATTERNS"] = "rclone"
	syncAll(b, flags...)
	wantTree(b, "a", "shop", "shop/up", "shop/up/1")

	if errs := syncAll(b, append(flags, "--patterns", "brigade")...); strings.Contains(errs, "rclone") {
		t.Errorf("warnings with --patterns brigade = %q, want none about rclone", errs)
	}
	wantTree(b, "a")
}

// Brigade excludes the directory "tmp" here, but rclone only files with that name.
func TestDeleteExcludedNeedsRcloneToAgree(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "a", "b/tmp", "tmp/c")
	flags := []string{"--exclude", "tmp", "--delete-excluded"}
	awaitSelected(b, 2, append(flags, deleteAll...)...)
	output.Contains(t, "the warnings", syncAll(b, flags...), cli.AmbiguousHint(1))
	wantTree(b, "a", "tmp", "tmp/c")
}

func TestMoveKeepsWhatAnotherDialectExcludes(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "a", "shop/up/1")
	_, errs := b.Run(exitcode.Failed, "move", b.Src, b.Dst, "--yes", "--set", "move.min_age=0s", "--exclude", "up/**")
	output.Contains(t, "the warnings", errs, cli.AmbiguousHint(1))
	if out, _ := b.Run(exitcode.OK, "ls", b.Src); out != "shop/up/1\n" {
		t.Errorf("the source has %q, want only shop/up/1", out)
	}
}

func TestMisplacedExcludeProtects(t *testing.T) {
	t.Parallel()
	b := orphaned(t, "cache/own")
	for _, flags := range [][]string{
		{"--patterns", "brigade", "--exclude", b.Src + "/cache"},
		{"--patterns", "rclone", "--exclude", "src/cache/**"},
		{"--patterns", "aws", "--exclude", "./cache/*"},
		{"--filter", "- " + b.Dst + "/cache/"},
	} {
		output.Contains(t, fmt.Sprint(flags), syncAll(b, flags...), "patterns are relative to the source")
		wantTree(b, "a", "cache", "cache/own")
	}
	b.Run(exitcode.Usage, "sync", b.Src, b.Dst, "--patterns", "rclone", "--include", b.Src+"/a", "--delete-excluded")
}

func TestExcludeIfPresent(t *testing.T) {
	t.Parallel()
	b := orphaned(t, "gone", "here/old", "there/~skip", "there/old")
	b.Write("here/new", "text")
	b.Write("here/~skip", "")
	syncAll(b, "--exclude-if-present", "~skip")
	wantTree(b, "a", "here", "here/old", "there", "there/old", "there/~skip")
}

func TestDialectFlagsThatAreRejected(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for want, flags := range map[string][]string{
		"add --patterns rclone":             {"--include", "a", "--filter", "- b"},
		"applies only to rclone's patterns": {"--exclude", "a", "--ignore-case"},
		"malformed rule":                    {"--filter", "*.tmp"},
		"missing }":                         {"--patterns", "rclone", "--exclude", "{a"},
		"is not a file name":                {"--exclude-if-present", "a/b"},
		"nested too deeply":                 {"--exclude", strings.Repeat("{", 101) + strings.Repeat("}", 101)},
		"already has patterns":              {"--set", "filter.exclude=a", "--set", "filter.patterns=aws"},
	} {
		_, errs := b.Run(exitcode.Usage, append([]string{"copy", b.Src, b.Dst}, flags...)...)
		output.Contains(t, fmt.Sprint(flags), errs, want)
	}
}

// The rules are larger than an ordinary log entry even when they are compressed.
func TestHeavyClusterTakesTenThousandRules(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	var rules strings.Builder
	for i := range uint64(9999) {
		fmt.Fprintf(&rules, "- %x\n", i*0x9e3779b97f4a7c15|1<<63)
	}
	file := filepath.Join(n.Dir, "rules")
	if err := os.WriteFile(file, []byte(rules.String()+"- /d/[1-9]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("j"), "--filter-from", file)
	n.Reaches("j", fsm.Succeeded)
	n.Run(exitcode.OK, "ctl", "edit", "j", "--set", "priority=1")
	if out, _ := n.Run(exitcode.OK, "ls", n.Dst); out != "d/0\n" {
		t.Errorf("the destination has %q, want only d/0", out)
	}
	n.Run(exitcode.Usage, "ls", n.Src, "--filter-from", file, "--filter", "- one-too-many")
}
