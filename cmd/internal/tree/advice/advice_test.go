//go:build integration && linux

// Package advice provokes the messages that advise a command or a flag, follows the advice in a shell, and
// checks the effect.
//
// To cover a new message, add a line to a scenario in testdata/*.sh. The steps are described in
// testdata/steps.bash. A message without a scenario must be listed in testdata/exceptions.txt.
//
// Slow scenarios belong in testdata/nightly, and need the tag nightly. The same file lists their messages, so
// that other runs can count them.
package advice

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/tlstest"
)

func TestAdviceWorks(t *testing.T) {
	var (
		mu       sync.Mutex
		followed []taken
		all      = readScenarios(t, "testdata")
		played   int
	)
	t.Cleanup(func() {
		if played == len(all) { // With -run, or without a server, the result would mean nothing.
			checkCoverage(t, followed)
		}
	})
	for _, s := range all {
		t.Run(s.name, func(t *testing.T) {
			busy.Parallel(t)
			advice := s.play(t)
			mu.Lock()
			defer mu.Unlock()
			followed, played = append(followed, advice...), played+1
		})
	}
}

// scenario is the part of a file in testdata that follows a line "## NAME".
type scenario struct {
	file, name string
	script     string // starts with blank lines, so that its line numbers are those of the file
}

func readScenarios(t *testing.T, dir string) (all []scenario) {
	files, err := filepath.Glob(dir + "/*.sh")
	check(t, err)
	for _, file := range files {
		line := 0
		for _, part := range regexp.MustCompile(`(?m)^## `).Split(readFile(t, file), -1) {
			if name, body, ok := strings.Cut(part, "\n"); ok {
				all = append(all, scenario{file, name, strings.Repeat("\n", line+1) + body})
			}
			line += strings.Count(part, "\n")
		}
	}
	return all
}

// taken is a piece of advice that a scenario has followed.
type taken struct {
	from                string // the argument of the latest step "from"
	before, text, after string // the output, split around the advice
}

// play runs the scenario in a new directory with the additional variables env, and
// returns the advice that it took.
func (s scenario) play(t *testing.T, env ...string) (all []taken) {
	needs.Tool(t, "curl", "curl")
	needs.Tool(t, "setfattr", "attr")
	dir := t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", s.script+"\nexit $failed", s.file)
	cmd.Dir, cmd.Env, cmd.WaitDelay = dir, append(s.environment(t, dir), env...), time.Minute
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	// ctl adds this flag to the texts of the source.
	records := strings.ReplaceAll(readFile(t, filepath.Join(dir, ".taken")), " --data data", "")
	for f := strings.Split(records, "\x00"); len(f) > 4; f = f[4:] {
		all = append(all, taken{f[0], f[1], f[2], f[3]})
	}
	return all
}

// environment starts the servers that the script mentions, and returns its variables.
func (s scenario) environment(t *testing.T, dir string) []string {
	steps, err := filepath.Abs("testdata/steps.bash")
	check(t, err)
	program, err := os.Executable()
	check(t, err)
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "BASH_ENV=" + steps, "PROGRAM=" + program}
	for i := range 8 {
		address, err := ports.Address()
		check(t, err)
		env = append(env, fmt.Sprintf("FREE%d=%s", i, address))
	}
	for _, name := range []string{"old", "new", "tls"} {
		if !regexp.MustCompile(`(?m)^servers .*\b` + name).MatchString(s.script) {
			continue
		}
		opts := servers.S3Options{AccessKey: "advice", SecretKey: "never-print-this", Dir: filepath.Join(dir, "."+name)}
		if name == "tls" {
			opts.CertFile, opts.KeyFile = tlstest.SelfSigned(t).Files(t)
			env = append(env, "certificate="+opts.CertFile)
		}
		server := servers.StartVersityGWWith(t, opts)
		env = append(env, name+"="+server.URL)
		if name == "old" && strings.Contains(s.script, "GUEST") {
			guest := server.NewRestrictedUser(t)
			env = append(env, "GUEST="+guest.AccessKey, "GUEST_SECRET="+guest.SecretKey)
		}
	}
	if strings.Contains(s.script, "notice.") {
		writeNotices(t, dir)
	}
	if strings.Contains(s.script, "$inbox") {
		env = append(env, "inbox="+startInbox(t, dir))
	}
	return env
}

// startInbox returns the URL of a webhook that saves the text of each message, which is also that of the
// email, to the file sent.KIND.
func startInbox(t *testing.T, dir string) string {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m struct {
			Text    string
			Notices []struct{ Kind string }
		}
		err := json.NewDecoder(r.Body).Decode(&m)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, "sent."+m.Notices[0].Kind), []byte(m.Text), 0o600)
		}
		if err != nil {
			t.Errorf("save a notification: %v", err)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// writeNotices renders each kind of notification about the job j and the node "second" to a file
// notice.LANGUAGE.TEMPLATE. A real node would take minutes to send most of them.
func writeNotices(t *testing.T, dir string) {
	job := &notify.Job{ID: "j", Type: "copy", State: "failed", AwaitsCutover: true}
	job.Counts.Failed = 1
	notices := map[string]notify.Notice{"problem": {Kind: "job-stalled", Job: job, Problem: &notify.Problem{Condition: "stalled"}}}
	notices["skipped"] = notify.Notice{Kind: notify.JobDone, Job: &notify.Job{ID: "j", Type: "copy", SkippedEntries: 2}}
	for _, kind := range notify.Kinds() {
		notices[string(kind)] = notify.Notice{Kind: kind, Job: job, Node: "second"}
	}
	for _, lang := range notify.Languages() {
		r, err := notify.NewRenderer(notify.Cluster{}, lang)
		check(t, err)
		for name, notice := range notices {
			m, err := r.Render([]notify.Notice{notice})
			check(t, err)
			check(t, os.WriteFile(filepath.Join(dir, "notice."+lang+"."+name), []byte(m.Text), 0o600))
		}
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	check(t, err)
	return string(data)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
