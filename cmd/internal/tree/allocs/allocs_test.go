//go:build integration && !race

// Package allocs holds the allocations and system calls per object to recorded figures. Unlike
// times, these do not depend on the machine. The race detector changes them, so it is left out.
//
// TestSystemCallsPerFile copies 100 and then 600 files of 4 KiB under strace, from disk to disk,
// from S3 to disk and from disk to S3. It divides the difference by 500, which removes the fixed
// cost of a run. It counts the calls on the copied files, and those that check a cached directory.
// Calls for sockets, /proc and the job's state vary with the machine's speed, and are left out.
// Flushes and the reopening of directories also depend on timing, and have separate limits.
//
// One more call per file fails the test. With -v, it prints the count of each call. If a figure
// falls, record the new one in syscalls_linux_test.go.
package allocs

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/sink"
)

const (
	objectSize = 4096
	margin     = 1.25 // over a recorded figure: timers and polls allocate too, the more the slower the machine is
	maxTries   = 3    // a stall of the machine only adds allocations, so the lowest figure counts
	asServer   = "ALLOCS_SERVER"
	asImport   = "ALLOCS_IMPORT" // holds the home directory
)

func TestAllocationsPerObject(t *testing.T) {
	from, to := startServer(t), startServer(t)
	synthetic := func(server string, n int) string { return fmt.Sprintf("s3://syn%d-%d/%s", n, objectSize, server) }
	for _, c := range []struct {
		name          string
		objects       int
		allocs, bytes float64 // recorded; lower them when they fall
		args          func(n int) []string
	}{
		{"disk to S3", 2000, 97, 18_500, func(n int) []string { return []string{files(t, n), fmt.Sprintf("s3://put/%d/%s", n, to)} }},
		{"S3 to S3", 2000, 117, 19_500, func(n int) []string { return []string{synthetic(from, n), fmt.Sprintf("s3://copy/%d/%s", n, to)} }},
		{"list", 200_000, 3.4, 1750, func(n int) []string { return []string{"--type", "list", synthetic(from, n)} }},
		{"compare", 200_000, 3.6, 1850, func(n int) []string { return []string{synthetic(from, n), synthetic(to, n)} }},
	} {
		const few = 100 // what a run costs however small it is does not count
		within := false
		for try := 0; try < maxTries && !within; try++ {
			baseAllocs, baseBytes := allocated(t, c.args(few))
			allocs, bytes := allocated(t, c.args(few+c.objects))
			allocs, bytes = (allocs-baseAllocs)/float64(c.objects), (bytes-baseBytes)/float64(c.objects)
			t.Logf("%s: %.1f allocations and %.0f bytes an object", c.name, allocs, bytes)
			within = allocs <= c.allocs*margin && bytes <= c.bytes*margin
		}
		if !within {
			t.Errorf("%s allocates more than the recorded %.1f and %.0f", c.name, c.allocs, c.bytes)
		}
	}
}

// allocated runs an import in this process and returns what it allocated.
func allocated(t *testing.T, args []string) (allocs, bytes float64) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if code := runImport(t.Context(), t.Output(), t.TempDir(), args); code != 0 {
		t.Fatalf("import %q: exit code %d", args, code)
	}
	runtime.ReadMemStats(&after)
	return float64(after.Mallocs - before.Mallocs), float64(after.TotalAlloc - before.TotalAlloc)
}

// runImport runs an import in this process and returns its exit code. The directory home replaces
// the user's own, because a job looks through the state in it once a second.
func runImport(ctx context.Context, stderr io.Writer, home string, args []string) int {
	getenv := func(name string) string {
		if strings.HasPrefix(name, "XDG_") {
			return home
		}
		if name == "BRIGADE_DATA" {
			return filepath.Join(home, "node")
		}
		if strings.HasPrefix(name, "BRIGADE_") && (strings.HasSuffix(name, "_ACCESS_KEY") || strings.HasSuffix(name, "_SECRET_KEY")) {
			return "not-checked"
		}
		return ""
	}
	env := &cli.Env{App: &term.App{Out: io.Discard, Err: stderr, Getenv: getenv}, Stores: job.Providers()}
	return tree.Run(ctx, env, append([]string{"import", "--yes", "--concurrency", "16"}, args...))
}

func files(t *testing.T, n int) string {
	t.Helper()
	root := t.TempDir()
	dir := filepath.Join(root, "a", "b")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for i := range n {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%06d.jpg", i)), make([]byte, objectSize), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return root + "/"
}

// startServer starts an S3 server in a process of its own, where its allocations do not count, and returns the query that names it.
func startServer(t *testing.T) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), asServer+"=1")
	if _, err := cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	url, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return "?region=us-east-1&endpoint=" + strings.TrimSpace(url)
}

func TestMain(m *testing.M) {
	if home := os.Getenv(asImport); home != "" {
		os.Exit(runImport(context.Background(), os.Stderr, home, os.Args[1:]))
	}
	if os.Getenv(asServer) == "" {
		m.Run()
		return
	}
	fmt.Println(httptest.NewServer(sink.New(sink.Options{})).URL)
	_, _ = io.Copy(io.Discard, os.Stdin) // until the test is gone
}
