//go:build integration && !race

package allocs

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/needs"
)

const (
	// callMargin is less than one, so that one more call for each file fails the test. It covers
	// the calls that are made per task.
	callMargin = 0.8
	// maxFlushes is the most calls that make one file durable. A file takes one call, and a batch of
	// at least eight takes two more. Their exact number depends on timing and on the file system.
	maxFlushes = 1.4
	// maxReopens is the most calls per file that open and close directories on an idle machine.
	// Cached handles expire, so a slow run makes more. Without the cache, it takes four per level.
	maxReopens = 5.0
)

func TestSystemCallsPerFile(t *testing.T) {
	strace := needs.Tool(t, "strace", "strace")
	if exec.Command(strace, "-o", os.DevNull, "true").Run() != nil {
		needs.Lacks(t, "permission to trace a child process (ptrace)")
	}
	server := startServer(t)
	for _, c := range []struct {
		name  string
		calls float64 // the recorded figure, without flushes and reopening; lower it when it falls
		args  func(n int) []string
	}{
		{"disk to disk", 19, func(n int) []string { return []string{files(t, n), t.TempDir()} }},
		{"S3 to disk", 9, func(n int) []string {
			return []string{fmt.Sprintf("s3://syn%d-%d/%s", n, objectSize, server), t.TempDir()}
		}},
		{"disk to S3", 8, func(n int) []string { return []string{files(t, n), fmt.Sprintf("s3://put/%d/%s", n, server)} }},
	} {
		const few, more = 100, 500 // The difference between two runs leaves out the fixed cost of a run.
		base, all := countCalls(t, strace, c.args(few)), countCalls(t, strace, c.args(few+more))
		perFile := func(name string) float64 { return float64(all[name]-base[name]) / more }
		var calls float64
		var shares []string
		for _, name := range slices.Sorted(maps.Keys(all)) {
			if name != flushCalls && name != reopenCalls {
				calls += perFile(name)
			}
			shares = append(shares, fmt.Sprintf("%s %.1f", name, perFile(name)))
		}
		t.Logf("%s: %.2f calls per file: %s", c.name, calls, strings.Join(shares, ", "))
		if calls > c.calls+callMargin {
			t.Errorf("%s makes %.2f calls per file, want at most the recorded %v", c.name, calls, c.calls)
		}
		if n := perFile(flushCalls); n > maxFlushes {
			t.Errorf("%s makes %.2f %s per file, want at most %.1f", c.name, n, flushCalls, maxFlushes)
		}
		n := perFile(reopenCalls)
		figure.Check(t, n <= maxReopens, "%s makes %.2f %s per file, want at most %.1f", c.name, n, reopenCalls, maxReopens)
	}
}

// countCalls uses these names for the two classes of calls whose number depends on timing.
const (
	flushCalls  = "flushes"
	reopenCalls = "calls to reopen directories"
)

var (
	// callName matches the start of a call in a trace, but not the line that resumes one.
	callName = regexp.MustCompile(`^\d+ +(\w+)\(`)
	// onFile matches a call on a copied file or its temporary file, and the check that a cached
	// directory is still at its path.
	onFile = regexp.MustCompile(`\d{6}\.jpg|k\d{9}|\.brigade-|fstatat\w*\([^,]*, "a(/b)?"`)
	// onDirectory matches a call on a directory that the function files creates.
	onDirectory = regexp.MustCompile(`"[ab]"|["/]a/b["/>]`)
)

// countCalls runs an import in a child process, and counts its system calls on the copied files
// and their directories, by name. Other calls, such as those for sockets, /proc and the job's state,
// vary with the machine's speed and are left out.
func countCalls(t *testing.T, strace string, args []string) map[string]int {
	t.Helper()
	state, trace := t.TempDir(), filepath.Join(t.TempDir(), "trace")
	cmd := exec.CommandContext(t.Context(), strace, append([]string{"-f", "-y", "-s", "0", "--seccomp-bpf", "-o", trace,
		"-e", "trace=%file,%desc", "-e", "signal=none", os.Args[0]}, args...)...)
	cmd.Env = append(os.Environ(), asImport+"="+state)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("import %q under strace: %v: %s", args, err, out)
	}
	text, err := os.ReadFile(trace)
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for line := range strings.Lines(string(text)) {
		match := callName.FindStringSubmatch(line)
		switch {
		case match == nil, strings.Contains(line, state):
		case match[1] == "fstatfs": // This is called once per batch of flushes.
		case strings.Contains(match[1], "sync"):
			if onFile.MatchString(line) {
				counts[flushCalls]++
			}
		case onFile.MatchString(line):
			counts[match[1]]++
		case onDirectory.MatchString(line):
			counts[reopenCalls]++
		}
	}
	if counts["openat"] == 0 {
		t.Fatalf("found no call of openat in the trace, which starts with:\n%.1000s", text)
	}
	return counts
}
