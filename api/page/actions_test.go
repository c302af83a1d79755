package page

import (
	"context"
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// planDeletions adds the job d, which has planned 250 deletions, and returns their review.
func (s *stand) planDeletions() string {
	nonce := make([]byte, 16)
	s.must(fsm.RaiseLevel{Level: 2},
		fsm.SubmitJob{ID: "d", Nonce: nonce, Kind: fsm.TypeCopy, Spec: []byte(`{"delete":{"mode":"plan"}}`), At: 1},
		fsm.StartPass{Job: "d", Nonce: nonce, Pass: 1, At: 2, Clock: 2})
	var task uint64
	s.machine.Read(func(state *fsm.State) { task = state.LastTask() })
	s.must(fsm.AssignTasks{Grants: []fsm.Grant{{Task: task, Node: ownNode}}})
	s.must(fsm.AdvanceTask{
		Task: task, Epoch: s.index, Done: true, Counts: fsm.Counts{Listed: 1, Copied: 1, Extra: 250, ToDelete: 250},
		ToDelete: &fsm.Segment{Name: make([]byte, 32), Lines: 250},
	}, fsm.FinishPass{Job: "d", Nonce: nonce, Pass: 1, At: 3})
	return s.job("d").DeletionReview()
}

// Deletions lists keys that contain markup and a right-to-left mark.
func (s *stand) Deletions(_ context.Context, j *fsm.Job, after int64, limit int) (all []client.Deletion, err error) {
	for i := after; i < j.Counts.ToDelete && len(all) < limit; i++ {
		all = append(all, client.Deletion{ObjectKey: client.NewKey(fmt.Sprintf("<i>\u202e%d", i))})
	}
	return all, nil
}

// hiddenInputs returns the hidden fields of a page.
func (a answerOf) hiddenInputs() url.Values {
	form := url.Values{}
	for _, m := range regexp.MustCompile(`type="hidden" name="([^"]+)" value="([^"]*)"`).FindAllStringSubmatch(a.text, -1) {
		form.Add(m[1], html.UnescapeString(m[2]))
	}
	return form
}

func (a answerOf) expect(t *testing.T, status int, text string) {
	t.Helper()
	if a.StatusCode != status || !strings.Contains(a.text, text) {
		t.Errorf("%s = %d, want %d with %q:\n%s", a.Request.URL, a.StatusCode, status, text, a.text)
	}
}

func signedInAs(t *testing.T, role fsm.Role) *browser {
	s := newStand(t)
	return s.browser().in(s.token("ann", role, time.Hour))
}

func TestActionsApplyOnceToTheJobThatWasShown(t *testing.T) {
	for name, a := range jobActions() {
		b, path := signedInAs(t, fsm.Operator), "/jobs/d/"+name
		old := []byte("an earlier nonce")
		b.must(fsm.SubmitJob{ID: "d", Nonce: old, Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: 1})
		stale := b.get(path).hiddenInputs()
		b.must(fsm.RemoveJob{Job: "d", Nonce: old})
		if name == "cancel" {
			b.addJob("d", map[string]any{})
		} else {
			b.planDeletions()
		}
		before := b.index
		b.post(path, stale).expect(t, http.StatusConflict, "was replaced")
		b.post(path, nil).expect(t, http.StatusConflict, "was replaced")
		if b.index != before {
			t.Errorf("%s: an outdated form changed the state", name)
		}
		form := b.get(path).hiddenInputs()
		b.post(path, form).expect(t, http.StatusOK, a.done)
		before = b.index
		b.post(path, form).expect(t, http.StatusOK, a.done)
		if b.index != before {
			t.Errorf("%s: the second submission changed the state", name)
		}
	}
}

func TestActionsRefuseViewers(t *testing.T) {
	b := signedInAs(t, fsm.Viewer)
	b.planDeletions()
	for _, s := range screens() {
		path := regexp.MustCompile(`\{\w+\}`).ReplaceAllString(s.pattern, "d")
		if s.post != nil {
			b.post(path, nil).expect(t, http.StatusForbidden, "requires the role")
		}
	}
	b.get("/settings/snapshot").expect(t, http.StatusForbidden, "requires the role")
}

func TestDeletionPagesBelongToOneList(t *testing.T) {
	b := signedInAs(t, fsm.Operator)
	query := "?review=" + b.planDeletions()
	b.get("/jobs/d/deletions").expect(t, http.StatusOK, query+"&amp;after=200")
	b.get("/jobs/d/deletions"+query+"&after=200").expect(t, http.StatusOK, `&lt;i&gt;\u{202e}249`)
	form := b.get("/jobs/d/deletions/approve" + query).hiddenInputs()
	b.must(fsm.StartPass{Job: "d", Nonce: b.job("d").Nonce, Pass: 2, At: 5, Clock: 5})
	b.get("/jobs/d/deletions"+query+"&after=200").expect(t, http.StatusConflict, "has changed")
	b.post("/jobs/d/deletions/approve"+query, form).expect(t, http.StatusConflict, "has changed")
}

func TestStrictCutoverCanBeAborted(t *testing.T) {
	b := signedInAs(t, fsm.Operator)
	b.must(fsm.RaiseLevel{Level: 2}, fsm.SubmitJob{
		ID: "w", Nonce: make([]byte, 16), Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: 1,
		Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchWebhook}},
	})
	step := func(name string) answerOf {
		return b.post("/jobs/w/cutover/"+name, b.get("/jobs/w/cutover/"+name).hiddenInputs())
	}
	step("stopped?strict=on").expect(t, http.StatusOK, "Waiting for a full pass")
	if c := b.job("w").Cutover(); !c.Strict {
		t.Errorf("cutover = %+v, want a strict one", c)
	}
	step("switched").expect(t, http.StatusConflict, "not safe to switch")
	step("abort").expect(t, http.StatusOK, "Do not stop writes yet")
}

func TestNodeActionsAskFirst(t *testing.T) {
	b := signedInAs(t, fsm.Admin)
	for _, step := range [][2]string{{"drain", "is draining"}, {"undrain", "accepting tasks"}, {"remove", "Node removed"}} {
		path := "/machines/" + ownNode + "/" + step[0]
		question := b.get(path)
		question.expect(t, http.StatusOK, "this node?")
		b.post(path, question.hiddenInputs()).expect(t, http.StatusOK, step[1])
	}
}

func TestExpiredSessionKeepsInputButNoSecrets(t *testing.T) {
	b, path := signedInAs(t, fsm.Admin), "/settings/edit"
	b.later(2 * time.Hour)
	a := b.post(path, url.Values{
		"set:limit.bandwidth": {"77MB/s"}, "set:mail.password": {"hunter2"}, "set:webhook.a.url": {"hunter2"},
		"added": {"webhook.b.secret=hunter2\nendpoint.nas.requests=88"}, "other": {"https://ann:hunter2@host/"},
	})
	if strings.Contains(a.text, "hunter2") {
		t.Errorf("the sign-in form contains a secret:\n%s", a.text)
	}
	draft := a.hiddenInputs()
	draft.Set(renewField, "wrong")
	b.post(path, draft).expect(t, http.StatusForbidden, "77MB/s")
	draft.Set(renewField, b.token("bob", fsm.Admin, 0))
	before := b.index
	a = b.post(path, draft)
	a.expect(t, http.StatusOK, `name="set:limit.bandwidth" value="77MB/s"`)
	a.expect(t, http.StatusOK, "endpoint.nas.requests=88")
	if b.index != before {
		t.Error("signing in saved the draft, want it only shown")
	}
	b.post(path, url.Values{"set:limit.bandwidth": {"77MB/s"}}).expect(t, http.StatusOK, "Settings saved.")
	b.post(path, url.Values{"added": {strings.Repeat("x", maxForm)}}).expect(t, http.StatusBadRequest, "64 KiB")
}

func TestSnapshotErrorIsNotDownloaded(t *testing.T) {
	a := signedInAs(t, fsm.Admin).get("/settings/snapshot")
	a.expect(t, http.StatusNotFound, "does not support snapshots")
	if got := a.Header.Get("Content-Disposition"); got != "" {
		t.Errorf("Content-Disposition = %q, want none", got)
	}
}

func TestDownloadNeedsNoAcceptHeader(t *testing.T) {
	b := signedInAs(t, fsm.Viewer)
	b.planDeletions()
	b.do(http.MethodGet, "/jobs/d/records.jsonl", nil, func(h http.Header) { h.Del("Accept") }).expect(t, http.StatusOK, `"key"`)
}

func TestCutoverPageShowsLateCopies(t *testing.T) {
	b := signedInAs(t, fsm.Operator)
	b.must(fsm.RaiseLevel{Level: 2}, fsm.SubmitJob{
		ID: "w", Nonce: make([]byte, 16), Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: 1,
		Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchWebhook}},
	})
	b.machine.Read(func(s *fsm.State) { // Nothing else reads the state yet.
		j := s.Job("w")
		j.State, j.Pass, j.Started, j.Counts.Copied = fsm.Succeeded, 2, 4, 6
		j.Watch = &fsm.Watch{Cutover: fsm.Cutover{Stage: fsm.CutoverDone, Stopped: 2, Ready: 3, Switched: 4, Done: 5}}
	})
	b.respond("/v1/jobs/w/records", client.RecordList{Records: []json.RawMessage{
		[]byte(`{"key":"early","outcome":"skipped"}`), []byte(`{"key":"late","outcome":"copied"}`),
	}})
	a := b.get("/jobs/w/cutover")
	a.expect(t, http.StatusOK, "6 objects still had to be copied after the cutover")
	a.expect(t, http.StatusOK, `<ul class="keys"><li><bdi>late</bdi></li></ul>`)
}

func TestCutoverNamesTheRepairOfItsOwnJob(t *testing.T) {
	b := signedInAs(t, fsm.Operator)
	w := fsm.SubmitJob{
		ID: "w", Nonce: make([]byte, 16), Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: 1,
		Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchWebhook}},
	}
	b.must(fsm.RaiseLevel{Level: 2}, w, fsm.SubmitJob{
		ID: "w-repair-1", Nonce: w.Nonce, Kind: fsm.TypeCopy, Spec: w.Spec, Derived: &fsm.Derived{Job: "w", Nonce: w.Nonce},
	})
	b.get("/jobs/w/cutover").expect(t, http.StatusOK, "Waiting for the repair w-repair-1")
	b.get("/jobs/w/verify").expect(t, http.StatusOK, "w-repair-1")
	b.get("/jobs/w-repair-1/verify").expect(t, http.StatusOK, "Verify tab of the original job")
	b.must(fsm.RemoveJob{Job: "w", Nonce: w.Nonce})
	w.Nonce, w.Spec = []byte("a different job."), []byte(`{"versions":"all"}`)
	b.must(w)
	a := b.get("/jobs/w/verify")
	a.expect(t, http.StatusOK, "Repair is not available for a job that copies all buckets, all versions")
	a.expect(t, http.StatusOK, "run another pass")
	if strings.Contains(a.text, "w-repair-1") {
		t.Errorf("the page shows the repair of a removed job:\n%s", a.text)
	}
}

func TestTokenFormCanBeReused(t *testing.T) {
	b := signedInAs(t, fsm.Admin)
	once := b.get("/tokens").hiddenInputs()[onceField]
	for _, name := range []string{"first", "second"} {
		b.post("/tokens", url.Values{onceField: once, "name": {name}, "role": {"viewer"}}).expect(t, http.StatusOK, "Token created")
	}
}
