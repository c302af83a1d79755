//go:build integration

package ctl_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// surfaces reads the state of the job photos from a terminal, the web UI and a mail server.
type surfaces struct {
	*treetest.Node
	mail    *servers.Mail
	browser http.Client
	origin  string
}

func newSurfaces(t *testing.T) *surfaces {
	t.Helper()
	t.Parallel()
	s := &surfaces{mail: servers.StartMail(t), Node: treetest.StartNode(t)}
	s.Run(exitcode.OK, "ctl", "set", "mail.from=b@test.local", "mail.to=ops@test.local", "mail.host=127.0.0.1",
		fmt.Sprint("mail.port=", s.mail.Plain), "mail.security=none")
	link, _ := s.Run(exitcode.OK, "ctl", "open", "--print")
	origin, code, _ := strings.Cut(strings.TrimSpace(link), "/open#")
	s.origin = origin
	s.browser.Jar, _ = cookiejar.New(nil)
	s.page(http.MethodPost, "/session", url.Values{"code": {code}})
	return s
}

func (s *surfaces) page(method, path string, form url.Values) string {
	s.T.Helper()
	r, err := http.NewRequestWithContext(s.T.Context(), method, s.origin+path, strings.NewReader(form.Encode()))
	if err != nil {
		s.T.Fatal(err)
	}
	r.Header = http.Header{"Accept": {"text/html"}, "Content-Type": {"application/x-www-form-urlencoded"}, "Origin": {s.origin}}
	resp, err := s.browser.Do(r)
	if err != nil {
		s.T.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return string(body)
}

var colors = regexp.MustCompile("\x1b\\[\\d+m")

// terminal returns the output of a ctl command on a terminal, with single spaces and no colors.
func (s *surfaces) terminal(args ...string) string {
	b := s.As(s.T)
	b.App.Terminals.Out = true
	out, _ := b.Run(exitcode.OK, append([]string{"ctl"}, args...)...)
	return strings.Join(strings.Fields(colors.ReplaceAllString(out, "")), " ")
}

// wantState waits until both lists and both detailed views show a phase and a health.
func (s *surfaces) wantState(phase, health string) {
	s.T.Helper()
	want := phase + " " + health
	s.Eventually("the terminal shows "+want, func() bool {
		return strings.Contains(s.terminal("status"), "photos "+want) &&
			strings.Contains(s.terminal("status", "photos"), "phase "+phase+" health "+health)
	})
	for _, path := range []string{"/?q=photos", "/jobs/photos"} {
		s.Eventually(path+" shows "+want, func() bool {
			page := s.page(http.MethodGet, path, nil)
			return strings.Contains(page, ">"+phase+"</span>") && (health == "ok" || strings.Contains(page, ">"+health+"</span>"))
		})
	}
}

// wantMail waits for the nth email, and checks that one has the subject and the state.
func (s *surfaces) wantMail(n int, subject, state string) {
	s.T.Helper()
	s.Eventually("an email says "+subject, func() bool { return len(s.mail.Kept(s.T)) >= n })
	var texts []string
	for _, e := range s.mail.Kept(s.T) {
		text, _, _ := strings.Cut(string(e.Message), "text/html")
		texts = append(texts, strings.Join(strings.Fields(text), " "))
	}
	if want := regexp.MustCompile(subject + ".* Phase " + state); len(texts) != n || !slices.ContainsFunc(texts, want.MatchString) {
		s.T.Fatalf("emails = %q, want %d, of which one matches %q", texts, n, want)
	}
}

func TestStatesAgreeDuringAMigration(t *testing.T) {
	s := newSurfaces(t)
	copyLate := make(chan struct{})
	s.Put = func(ctx context.Context, key string) error {
		if key == "late" {
			return await(ctx, copyLate)
		}
		return nil
	}
	s.Run(exitcode.OK, "ctl", "add", "--yes", s.JobFile("photos", "preset: migrate", "watch: {source: webhook}"))
	s.wantMail(1, "Job photos is ready for the cutover", "ready for the cutover")
	s.wantState("ready for the cutover", "ok")

	s.Run(exitcode.OK, "ctl", "cutover", "photos", "--step", "stopped")
	s.wantMail(2, "Job photos: safe to switch", "safe to switch")
	s.wantState("safe to switch", "ok")
	output.Contains(t, "list", s.terminal("status"), "photos safe to switch ok 100% 10 ")
	if got := s.terminal("status", "photos"); strings.Contains(got, ", 0 ") || !strings.Contains(got, "total 10 objects") {
		t.Errorf("ctl status photos = %q, want the total of all passes and no counts of zero", got)
	}
	piped, _ := s.Run(exitcode.OK, "ctl", "status", "photos")
	output.Contains(t, "status for scripts", piped, "waiting for the switch", "0 copied")

	s.Write("late", "written during the pause")
	s.Run(exitcode.OK, "ctl", "changes", "photos", s.List("late"))
	s.wantMail(3, "Job photos: do not switch", "cutting over Health do not switch")
	s.wantState("cutting over", "do not switch")
	close(copyLate)
	s.wantMail(4, "Job photos: safe to switch", "safe to switch")
}

func TestStatesAgreeWithoutAWatch(t *testing.T) {
	s := newSurfaces(t)
	s.Run(exitcode.OK, "ctl", "add", "--yes", s.JobFile("photos", "preset: migrate"))
	s.wantMail(1, "Job photos is ready for the cutover", "ready for the cutover")
	s.wantState("ready for the cutover", "ok")
	output.Contains(t, "ctl status --watch", s.terminal("status", "photos", "--watch"), "phase ready for the cutover")
	output.Contains(t, "ctl why", s.terminal("why", "photos", "d/3"), "job photos, pass 1")
	piped, _ := s.Run(exitcode.OK, "ctl", "status")
	output.Contains(t, "list for scripts", piped, "succeeded")

	s.Run(exitcode.OK, "ctl", "cutover", "photos", "--step", "stopped")
	s.wantMail(2, "Job photos: safe to switch", "safe to switch")
	s.wantState("safe to switch", "ok")
}

func TestStatesAgreeAboutAnObstacle(t *testing.T) {
	const obstacle = "no run has found an object"
	s := newSurfaces(t)
	s.Src = t.TempDir()
	s.Run(exitcode.OK, "ctl", "add", "--yes", s.JobFile("photos", "preset: migrate"))
	s.wantMail(1, "Job photos is blocked", "waiting Health needs attention")
	s.wantState("waiting", "needs attention")
	output.Contains(t, "the email", string(s.mail.Kept(t)[0].Message), "Obstacles to the switch", obstacle)
	output.Contains(t, "ctl status", s.terminal("status", "photos"), "obstacle "+obstacle, "migration.allow_empty=true")
	output.Contains(t, "the job's page", s.page(http.MethodGet, "/jobs/photos", nil), "Obstacle to the switch", obstacle)
	output.Contains(t, "the cutover page", s.page(http.MethodGet, "/jobs/photos/cutover", nil), "Do not stop writes", obstacle)
	output.Contains(t, "the report", s.page(http.MethodGet, "/jobs/photos/report.html", nil), "Do not switch off the source", "Needs attention", "No run has found an object")
	_, log := s.Run(exitcode.Differs, "ctl", "cutover", "photos", "--step", "wait")
	output.Contains(t, "--step wait", log, "do not stop writes yet: "+obstacle)
	if j := s.Status("photos"); j.State != fsm.Succeeded || j.Final.Obstacles[0].Code != fsm.DoubtNoObjects {
		t.Errorf("the API has the state %s and %+v, want succeeded and no_objects", j.State, j.Final.Obstacles)
	}
}

func TestStatesAgreeAfterAPause(t *testing.T) {
	s := newSurfaces(t)
	s.Run(exitcode.OK, "ctl", "add", s.JobFile("photos", "schedule: {every: 24h}"))
	s.Reaches("photos", fsm.Waiting)
	s.wantState("waiting", "ok")
	output.Contains(t, "ctl pause", s.terminal("pause", "photos"), "photos is paused")
	output.Contains(t, "ctl continue", s.terminal("continue", "photos"), "photos is waiting")
}

func TestStatesAgreeAfterFailures(t *testing.T) {
	s := newSurfaces(t)
	s.Put = func(_ context.Context, key string) error {
		if key != "d/3" {
			return nil
		}
		return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("denied by the test")}
	}
	s.Run(exitcode.OK, "ctl", "add", s.JobFile("photos", "retries: 0"))
	s.Reaches("photos", fsm.Failed)
	s.wantMail(1, "1 failed object", "finished Health failed")
	s.wantState("finished", "failed")
	output.Contains(t, "list", s.terminal("status"), "photos: 1 object failed")
	if got := s.terminal("status", "--machine"); strings.Contains(got, "=0 ") {
		t.Errorf("ctl status --machine = %q, want no counts of zero in the warnings", got)
	}
}
