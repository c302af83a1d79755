//go:build integration

package histories_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// The examples with --watch in the guide to scheduling, in order.
const (
	copyExample = iota
	serverExample
	syncExample
	watchExamples
)

// example is a running command from that guide.
type example struct {
	*driver.Process
	t     *testing.T
	shown output.Buffer
}

func startExample(t *testing.T, p driver.Program, n int, flags ...string) *example {
	lines := regexp.MustCompile(`(?m)^brigade (copy|sync) .* --watch.*`).FindAllString(shellBlocks(t, "guides/scheduling.md"), -1)
	if len(lines) != watchExamples {
		t.Fatalf("the guide has the examples %q, want %d", lines, watchExamples)
	}
	cmd := p.Command(t.Context(), append(strings.Fields(lines[n])[1:], flags...)...)
	cmd.Env = append(cmd.Env, binary.PatientStop)
	e := &example{t: t}
	cmd.Stdout, cmd.Stderr = &e.shown, &e.shown
	var err error
	e.Process, err = driver.Start(cmd)
	must(t, err)
	t.Cleanup(func() {
		e.Kill()
		t.Logf("%q printed:\n%s", cmd.Args[1:], e.shown.String())
	})
	return e
}

func (e *example) await(what string, holds func() bool) {
	e.t.Helper()
	for end := time.Now().Add(5 * time.Minute); !holds(); time.Sleep(200 * time.Millisecond) {
		if !e.Running() || time.Now().After(end) {
			e.t.Fatalf("the command exited or timed out before %s", what)
		}
	}
}

func (e *example) awaitText(text string) {
	e.t.Helper()
	e.await("it printed "+text, func() bool { return strings.Contains(e.shown.String(), text) })
}

func (e *example) interrupt(want int) {
	e.t.Helper()
	if code, err := e.Stop(os.Interrupt, 5*time.Minute); code != want {
		e.t.Errorf("exit code = %d (error %v), want %d", code, err, want)
	}
}

// cpuTime returns the sum of utime and stime in proc_pid_stat(5), which count hundredths of a second.
func (e *example) cpuTime() (total time.Duration) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", e.PID()))
	must(e.t, err)
	_, fields, _ := strings.Cut(string(stat), ") ")
	for _, field := range strings.Fields(fields)[11:13] {
		ticks, err := strconv.Atoi(field)
		must(e.t, err)
		total += time.Duration(ticks) * 10 * time.Millisecond
	}
	return total
}

func TestGuideWatchesADirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name string) { must(t, os.WriteFile(filepath.Join(dir, "photos", name), []byte(name), 0o600)) }
	exists := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	must(t, os.Mkdir(filepath.Join(dir, "photos"), 0o700))
	for i := range 10 {
		write(strconv.Itoa(i))
	}
	copying, syncing := startExample(t, programIn(dir), copyExample), startExample(t, programIn(dir), syncExample)
	copying.awaitText("in sync; watching for changes, press Ctrl-C to stop")
	syncing.awaitText("in sync")
	copying.Kill()
	write("new")
	must(t, os.Remove(filepath.Join(dir, "photos", "0")))
	syncing.await("the mirror was updated", func() bool { return exists("mirror/new") && !exists("mirror/0") && exists("mirror/.trash") })
	syncing.interrupt(0)

	copying = startExample(t, programIn(dir), copyExample)
	copying.awaitText("in sync")
	if !exists("backup/new") || !exists("backup/0") {
		t.Error("the restarted copy is in sync, but lacks the new file or the one that left the source")
	}
	copying.await("it used less than 1% of a core", func() bool {
		const period = 5 * time.Second
		before := copying.cpuTime()
		time.Sleep(period)
		used := copying.cpuTime() - before
		t.Logf("an idle watch used %v of CPU time in %v", used, period)
		return used < period/100
	})
	copying.interrupt(0)
}

func TestGuidePollsAServerWithoutEvents(t *testing.T) {
	t.Parallel()
	watchServer(t, servers.StartVersityGW(t), "repeating full passes").interrupt(130)
}

// watchServer runs the example for a whole server until it prints state, and checks that it then
// copies a new version, a delete marker and a new bucket.
func watchServer(t *testing.T, src *servers.S3Server, state string) *example {
	ctx, dst, p := t.Context(), servers.StartVersityGW(t), programIn(t.TempDir())
	p.Env = append(p.Env, "OLD_ENDPOINT="+src.URL, "OLD_ACCESS_KEY="+src.AccessKey, "OLD_SECRET_KEY="+src.SecretKey,
		"NEW_ENDPOINT="+dst.URL, "NEW_ACCESS_KEY="+dst.AccessKey, "NEW_SECRET_KEY="+dst.SecretKey, "PROGRAM="+program)
	remotes, _, _ := strings.Cut(shellBlocks(t, "guides/migrate-a-server.md"), "brigade migrate")
	_, err := driver.Program{Path: "sh", Dir: p.Dir, Env: p.Env}.Output(ctx, "-ec", `brigade() { "$PROGRAM" "$@"; }; `+remotes)
	must(t, err)
	source := account.New(src)
	put := func(bucket, key, text string) {
		_, err := source.Put(ctx, bucket, key, account.Object{Data: []byte(text), ContentType: "text/plain"})
		must(t, err)
	}
	must(t, source.CreateBucket(ctx, "first", account.Enabled))
	put("first", "a", "one")
	put("first", "b", "one")

	e := startExample(t, p, serverExample, "-v", "--set", "watch.interval=5s")
	e.awaitText(state)
	put("first", "a", "two")
	must(t, source.Delete(ctx, "first", "b", ""))
	must(t, source.CreateBucket(ctx, "second", account.Enabled))
	put("second", "c", "one")
	want, err := source.Read(ctx, "")
	must(t, err)
	e.await("both servers were equal", func() bool {
		got, err := account.New(dst).Read(ctx, "")
		return err == nil && len(account.Diff(want, got, account.Options{})) == 0
	})
	return e
}
