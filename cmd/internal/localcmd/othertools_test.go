//go:build integration

package localcmd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestOnlyAnotherToolsLineLiftsTheLimits(t *testing.T) {
	t.Parallel()
	b := orphaned(t, "x", "y")
	file := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, "source: {url: %q}\ndestination: {url: %q}\n", b.Src, b.Dst), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range [][]string{
		{"sync", b.Src, b.Dst},
		{"sync", b.Src, b.Dst, "--patterns", "brigade"},
		{"sync", b.Src, b.Dst, "--set", "filter.patterns=rclone"},
		{"sync", b.Src, b.Dst, "--patterns", "rclone", "--max-delete", "1"},
		{"sync", b.Src, b.Dst, "--patterns", "rclone", "--set", "delete.max_share=10%"},
		{"sync", file, "--patterns", "rclone"},
		{"import", b.Src, b.Dst, "--delete", "--patterns", "rclone"},
		{"rm", "-r", b.Dst},
		{"delete", b.Dst, "--patterns", "rclone", "--max-delete", "1"},
	} {
		out, errs := b.Run(exitcode.Failed, line...)
		output.Contains(t, fmt.Sprint(line), out+errs, "nothing was deleted", "delete.max")
	}
	out, _ := b.Run(exitcode.Failed, "sync", t.TempDir(), b.Dst, "--patterns", "rclone")
	output.Contains(t, "an empty source", out, "selects no objects at the source")
	wantTree(b, "a", "x", "y")

	b.Env["BRIGADE_PATTERNS"] = "rclone"
	_, errs := b.Run(exitcode.OK, "sync", b.Src, b.Dst)
	output.Contains(t, "sync", errs, "limits are lifted", "BRIGADE_PATTERNS")
	wantTree(b, "a")
	_, errs = b.Run(exitcode.OK, "delete", b.Dst)
	output.Contains(t, "delete", errs, "limits are lifted", "BRIGADE_PATTERNS")
	wantTree(b)
}

func TestLiftedLimitsStillStopACatastrophe(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "a")
	for i := range 1001 {
		if err := os.WriteFile(filepath.Join(b.Dst, fmt.Sprint(i)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	awaitSelected(b, 1001, deleteAll...)
	for _, line := range [][]string{
		{"sync", b.Src, b.Dst, "--patterns", "rclone"},
		{"s3", "sync", b.Src, b.Dst, "--delete"},
		{"mirror", b.Src, b.Dst, "--remove"},
		{"delete", b.Dst, "--patterns", "rclone", "--exclude", "a"},
	} {
		out, errs := b.Run(exitcode.Failed, line...)
		output.Contains(t, fmt.Sprint(line), out+errs, "nothing was deleted", "50%", "--max-delete 6000")
		out, errs = b.Run(exitcode.OK, slices.Concat(line, []string{"--exclude", "0", "--dry-run"})...)
		if strings.Contains(out+errs, "delete.max") {
			t.Errorf("a dry run of %q for 1000 objects names a limit, want none:\n%s%s", line, out, errs)
		}
	}
}

func TestDifferenceFromRcloneIsReportedOnce(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "a")
	for i, want := range []bool{true, false} {
		_, errs := b.Run(exitcode.OK, "sync", b.Src, b.Dst+"-new", "--patterns", "rclone")
		if strings.Contains(errs, "unlike rclone") != want {
			t.Errorf("run %d warns of %q, want a warning about directories: %v", i+1, errs, want)
		}
	}
}
