//go:build integration

package cluster_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
)

// jobsUser follows jobs between directories on the pages of one node.
type jobsUser struct {
	*pageUser
	at *node
}

// TestJobPagesTellTheTruth compares what the pages of a job show with what has happened to it.
func TestJobPagesTellTheTruth(t *testing.T) {
	parallel(t)
	u := jobsUser{newPageUser(t, false), startCluster(t, 1).nodes[0]}
	waitForLevel2(t, u.at)
	u.signIn(u.at)
	u.retryDeadLinks()
	u.migrateDirectory()
	u.checkConsole()
	u.removeFromTerminal()
}

func (u jobsUser) write(path, text string) string {
	u.t.Helper()
	u.check(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// add submits a job, and opens its page.
func (u jobsUser) add(id, source, destination, keys string) {
	u.t.Helper()
	text := fmt.Sprintf("id: %s\nsource: {url: %q}\ndestination: {url: \"file://%s/\"}\n%s\n", id, source, destination, keys)
	u.at.must(u.t, "ctl", "add", u.write(filepath.Join(u.t.TempDir(), "job.yaml"), text), "--yes")
	u.open(id)
}

func (u jobsUser) open(id string) {
	u.t.Helper()
	u.check(u.Go(fmt.Sprint("http://127.0.0.1:", u.at.ports.HTTP, "/jobs/", id)))
}

func (u jobsUser) text(selector string) (text string) {
	u.t.Helper()
	u.sees(selector)
	u.read(selector, "e.textContent", &text)
	return text
}

func (u jobsUser) shows(selector, text string) {
	u.t.Helper()
	u.until(selector+" has "+text, fmt.Sprintf("!!document.querySelector(%q)?.textContent.includes(%q)", selector, text))
}

func (u jobsUser) lacks(selector string) {
	u.t.Helper()
	u.until(selector+" is gone", fmt.Sprintf("!document.querySelector(%q)", selector))
}

var bucketWord = regexp.MustCompile(`(?i).{0,40}\b(buckets?|objects?)\b.{0,40}`)

func (u jobsUser) speaksOfFiles() {
	u.t.Helper()
	if found := bucketWord.FindAllString(u.text("#live"), -1); found != nil {
		u.t.Errorf("the page of a directory has %q, want no words for buckets", found)
	}
}

func (u jobsUser) retryDeadLinks() {
	var mended atomic.Bool
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := map[string]int{"/lost": http.StatusNotFound, "/gone": http.StatusGone, "/denied": http.StatusForbidden}[r.URL.Path]
		if status != 0 && !mended.Load() {
			w.WriteHeader(status)
			return
		}
		fmt.Fprint(w, "content")
	}))
	defer web.Close()
	for _, c := range []struct{ id, keys, first, second string }{
		{"required", "filter: {keys_required: true}", "/lost", "/gone"},
		{"accepted", "filter: {keys_required: false}", "/lost", "/gone"},
		{"denied", "retries: 0", "/lost", "/denied"},
	} {
		mended.Store(false)
		list := u.write(filepath.Join(u.t.TempDir(), "urls"), web.URL+"/good\n"+web.URL+c.first+"\n"+web.URL+c.second+"\n")
		u.add(c.id, "urllist:"+list, u.t.TempDir(), c.keys)
		u.sees("#verdict #act-retry")
		u.shows("#failures", web.URL+c.first)
		u.shows("#failures", web.URL+c.second)
		before := u.text(".timeline")
		mended.Store(true)
		u.answer("retry")
		u.shows("#verdict.done", "Every object that the job selected")
		u.lacks("#failures")
		if after := u.text("#timeline"); !containsLines(after, before) {
			u.t.Errorf("after a retry the timeline is\n%s\nwant it to keep\n%s", after, before)
		}
	}
}

func containsLines(text, lines string) bool {
	for line := range strings.Lines(lines) {
		if !strings.Contains(text, line) {
			return false
		}
	}
	return true
}

func (u jobsUser) migrateDirectory() {
	source, destination := u.t.TempDir(), u.t.TempDir()
	u.write(filepath.Join(source, "first"), "content")
	u.add("share", "file://"+source+"/", destination, "preset: migrate")
	u.shows(".top .state", "ready for the cutover")
	u.speaksOfFiles()

	u.write(filepath.Join(destination, "first"), "corrupt")
	u.repair()

	// The limit keeps the last pass running until the late file has been written.
	u.at.must(u.t, "ctl", "edit", "share", "--set", "limits.bandwidth=10kB/s")
	u.write(filepath.Join(source, "large"), strings.Repeat("x", 20<<20))
	u.follow("#act-cutover")
	u.speaksOfFiles()
	u.follow("#stopped")
	u.speaksOfFiles()
	u.follow("#confirm", "#to-job")
	u.shows("#pass .meters", "of 2 found")
	u.write(filepath.Join(source, "late-write"), "content")
	u.pauseAndResume()
	u.at.must(u.t, "ctl", "edit", "share", "--set", "limits.bandwidth=10GB/s")
	u.follow("#act-cutover")
	u.shows("#findings", "late-write")
	u.speaksOfFiles()
	u.audit("cutover-findings")
	u.follow("#again", "#confirm", "#switched")
	u.speaksOfFiles()
	u.follow("#confirm")
	u.sees("#signed-report")
	u.speaksOfFiles()
	u.follow("#to-job")
	u.speaksOfFiles()

	u.follow("#act-remove")
	u.shows("#derived", "share-repair-")
	u.speaksOfFiles()
	u.audit("remove")
	u.follow("#confirm")
	u.says("Job removed.")
	if jobs := u.text("#jobs"); strings.Contains(jobs, "share") || strings.Contains(jobs, "check-") {
		u.t.Errorf("the overview lists %s, want neither the migration nor its checks and repairs", jobs)
	}
}

func (u jobsUser) removeFromTerminal() {
	u.open("accepted")
	u.follow("#act-verify", "#start-verify")
	check := u.text("#results a")
	if out := u.at.must(u.t, "ctl", "rm", "accepted", "--json"); !strings.Contains(string(out), check) {
		u.t.Errorf("ctl rm = %s, want it to name the check %s, which remains", out, check)
	}
}

func (u jobsUser) repair() {
	u.follow("#act-verify")
	u.fill("verify", "reread")
	u.follow("#start-verify", ".repair")
	u.speaksOfFiles()
	u.follow("#confirm")
	u.shows("#results .state.done", "repaired")
	u.lacks(".repair")
	check := u.text("#results a")
	u.follow("#results a")
	u.shows("#verdict.done", "has copied all those files again")
	if status, _ := u.at.brigade("ctl", "status", check); !strings.Contains(string(status), "repaired since by job share-repair-") {
		u.t.Errorf("ctl status %s = %s, want it to name the repair", check, status)
	}
	u.follow(`nav [href="/"]`)
	u.shows("#job-"+check+" .state.done", "repaired")
	u.lacks("#attention")
	u.open("share")
	u.shows(".top .state", "ready for the cutover")
}

func (u jobsUser) pauseAndResume() {
	u.answer("pause")
	// Once the page has lost its timer for regular refreshes, only an event can update it.
	u.check(u.Run(`(() => {
		const original = setTimeout;
		window.setTimeout = (f, ms) => ms < 3000 ? original(f, ms) : (window.timerLost = true, 0);
	})()`, nil))
	u.shows(".top .state", "paused")
	u.lacks("#notice .notice")
	u.until("the page has lost its timer", "window.timerLost === true")
	u.at.must(u.t, "ctl", "continue", "share")
	u.until("the page shows by itself that the job runs", "!document.querySelector('.top .state.paused')")
}
