//go:build integration

package sameusers_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// jargon matches internal terms and rows of zeros.
var jargon = regexp.MustCompile(`(?i)\b(epoch|segment|evidence|ledger|spool)|(?m:(^|\s)0 .* 0( |$))`)

// onTerminal runs a command, answers its question with yes, and returns what remains on the screen.
// That must have no jargon, and at most maxLines lines.
func onTerminal(b *treetest.Bench, code, maxLines int, args ...string) string {
	b.T.Helper()
	b.App.Terminals, b.App.In, b.App.Out = term.Terminals{In: true, Out: true, Err: true}, strings.NewReader("y\n"), &b.Stderr
	_, shown := b.Run(code, args...)
	screen := output.Screen(strings.ReplaceAll(shown, "[y/N] ", "[y/N] y\n"))
	b.T.Logf("brigade %s\n%s", strings.Join(args, " "), screen)
	if lines := strings.Count(screen, "\n"); lines > maxLines || jargon.MatchString(screen) {
		b.T.Errorf("%q printed %d lines and the jargon %q, want at most %d and none", args, lines, jargon.FindString(screen), maxLines)
	}
	return screen
}

// cleanCheck runs a check whose output must name the method, and fit in 4 rows of 80 columns.
func cleanCheck(b *treetest.Bench, method string, args ...string) {
	b.T.Helper()
	screen, rows := onTerminal(b, exitcode.OK, 4, append([]string{"check"}, args...)...), 0
	for line := range strings.Lines(screen) {
		rows += 1 + (len(line)-2)/80
	}
	if rows > 4 {
		b.T.Errorf("check %q printed %d rows, want at most 4", args, rows)
	}
	output.Contains(b.T, "check", screen, "no differences", method)
}

func TestTerminalOutputOfDailyCommands(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	report := filepath.Join(b.Dir, "report.csv")
	onTerminal(b, exitcode.OK, 4, "plan", b.Src, b.Dst)
	onTerminal(b, exitcode.OK, 12, "copy", b.Src, b.Dst, "--dry-run")
	onTerminal(b, exitcode.OK, 3, "copy", b.Src, b.Dst)
	onTerminal(b, exitcode.OK, 3, "sync", b.Src, b.Dst, "--dry-run")
	onTerminal(b, exitcode.OK, 3, "sync", b.Src, b.Dst)
	onTerminal(b, exitcode.OK, 3, "ctl", "report", "@last")
	onTerminal(b, exitcode.OK, 7, "ctl", "why", "@last", "d/1")
	onTerminal(b, exitcode.OK, 4, "ctl", "report", "@last", "-o", report)
	output.Contains(t, "verify-report", onTerminal(b, exitcode.OK, 9, "verify-report", report), "hashed before writing but not read back")
	for _, args := range [][]string{{"ctl", "report", "@last"}, {"ctl", "why", "@last", "d/1"}, {"verify-report", report}} {
		_, shown := b.Run(exitcode.OK, append(args, "-v")...)
		output.Contains(t, fmt.Sprint(args, " -v"), shown, "evidence")
	}
	for flag, method := range map[string]string{
		"--verify=reread": "by content", "--verify=size": "by size only", "--verify=headers": "by size and headers",
		"--verify=sample:50%": "sample:", "--exclude=d/1": "by content",
	} {
		cleanCheck(b, method, b.Src, b.Dst, flag)
	}

	must(t, os.Remove(filepath.Join(b.Dst, "d/1")))
	must(t, os.Truncate(filepath.Join(b.Dst, "d/2"), 1000))
	output.Contains(t, "check", onTerminal(b, exitcode.Differs, 8, "check", b.Src, b.Dst), "d/1", "d/2", "--repair")
	shown := onTerminal(b, exitcode.OK, 12, "check", b.Src, b.Dst, "--repair")
	if ids := regexp.MustCompile(`-[0-9a-f]{12}\b`).FindAllString(shown, -1); len(ids) > 1 || !strings.HasSuffix(shown, "no differences remain\n") {
		t.Errorf("the repair named the jobs %q, want at most one, and the result on the last line", ids)
	}
	must(t, os.Rename(filepath.Join(b.Dst, "d/1"), filepath.Join(b.Dst, "stray")))
	output.Contains(t, "a partial repair", onTerminal(b, exitcode.Differs, 14, "check", b.Src, b.Dst, "--repair"), "stray", "has not resolved")
}

// TestTerminalOutputOfAMigration has more buckets than fit in the budget with a line for each.
func TestTerminalOutputOfAMigration(t *testing.T) {
	t.Parallel()
	buckets := strings.Fields("b00 b01 b02 b03 b04 b05 b06 b07 b08 b09 b10 b11")
	b, from, to := treetest.NewBench(t), startServer(t, buckets...), startServer(t)
	addRemotes(b, "remote", from.S3Server, to.S3Server)
	from.addUser("app", "readwrite")
	ctx, root := t.Context(), from.as("")
	put := func(bucket, key string) {
		_, err := root.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(key)})
		must(t, err)
	}
	_, err := root.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{
		Bucket: &buckets[0], VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
	})
	must(t, err)
	for _, name := range buckets {
		put(name, "kept")
		policy := `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + name + `/*"}]}`
		_, err = root.PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: &name, Policy: &policy})
		must(t, err)
	}
	put("b01", "gone")
	line := []string{"migrate", "old:", "new:", "--users", "--set", "delete.max_share=100%"}
	output.Contains(t, "migrate", onTerminal(b, exitcode.OK, 16, line...), "12 would be created", "public policy", "do not switch yet")

	put("b00", "added")
	_, err = root.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &buckets[1], Key: new("gone")})
	must(t, err)
	shown := onTerminal(b, exitcode.OK, 25, append(line, "--final", "-o", filepath.Join(b.Dir, "report.html"))...)
	output.Contains(t, "migrate --final", shown, "app (readwrite)", "2 more: would get a public policy", "now public", "b01/gone", "safe to switch")
	cleanCheck(b, "--verify reread", "old:", "new:", "--all-buckets")
	output.Contains(t, "copy", onTerminal(b, exitcode.OK, 5, "copy", b.Src, "new:other", "--create-bucket", "--verify", "size"),
		"other was created", "not confirmed by a checksum")
	cleanCheck(b, "by stored checksums", b.Src, "new:other")
}

func TestTerminalOutputEndsWithTheObstacle(t *testing.T) {
	t.Parallel()
	b, from, to := treetest.NewBench(t), startServer(t, "data"), startServer(t, "data", "other")
	addRemotes(b, "remote", from.S3Server, to.S3Server)
	from.addUser("app", "readwrite")
	policy := `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::data/*"}]}`
	_, err := from.as("").PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: new("data"), Policy: &policy})
	must(t, err)
	onTerminal(b, exitcode.OK, 4, "copy", b.Src, "old:data")
	shown := onTerminal(b, exitcode.OK, 30, "migrate", "old:", "new:", "--users", "--yes")
	if strings.Contains(shown, "finish with --final") {
		t.Fatal("migrate advised --final, want the obstacles instead")
	}
	next := strings.Fields(shown[strings.LastIndex(shown, "  brigade "):])[1:]
	output.Contains(t, "the advised command", onTerminal(b, exitcode.OK, 20, next...), "finish with --final")
	onTerminal(b, exitcode.OK, 25, append(next, "--final", "-o", filepath.Join(b.Dir, "report.html"))...)

	b.Write("x\xff", "1")
	if strings.Contains(onTerminal(b, exitcode.Failed, 10, "copy", b.Src, "new:other"), "Retry") {
		t.Error("copy offered to retry an invalid name, want no question")
	}
}
