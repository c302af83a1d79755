package page

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/scheduler"
	zh "github.com/bucketbrigade/brigade/test/chinese"
)

// chineseStand is a node with the running job j, and an admin who reads Chinese.
type chineseStand struct {
	*browser
	nonce []byte
}

// newChineseStand starts a pass of a job with the given keys besides its source and destination.
func newChineseStand(t *testing.T, keys string) chineseStand {
	t.Helper()
	s := newStand(t)
	s.must(fsm.RaiseLevel{Level: fsm.MaxLevel})
	var spec map[string]any
	if err := json.Unmarshal([]byte(`{"id":"j","source":{"url":"s3://from/"},"destination":{"url":"s3://to/"}`+keys+`}`), &spec); err != nil {
		t.Fatal(err)
	}
	s.addJob("j", spec)
	b := s.browser().in(s.token("ann", fsm.Admin, 0))
	b.lang = chinese
	s.must(fsm.AssignTasks{Grants: []fsm.Grant{{Task: 1, Node: ownNode}}})
	return chineseStand{b, s.job("j").Nonce}
}

func (s chineseStand) finish(counts fsm.Counts) {
	s.t.Helper()
	s.must(fsm.AdvanceTask{Task: 1, Epoch: s.index, Done: true, Counts: counts}, fsm.FinishPass{Job: "j", Nonce: s.nonce, Pass: 1})
}

// wantChinese checks the overview, the job's page and any further pages. The job's page must show want,
// which proves that it is in the intended state.
func (s chineseStand) wantChinese(want string, paths ...string) {
	s.t.Helper()
	s.page.cache.clear()
	for _, path := range append(paths, "/", "/jobs/j") {
		a := s.get(path)
		if a.StatusCode != http.StatusOK {
			s.t.Errorf("GET %s = %s, want 200", path, a.Status)
		}
		zh.WantHTML(s.t, path, a.text, "ann", "one", "nas", "photos", "local", "admin")
		if path == "/jobs/j" {
			wantVisible(s.t, a.text, want)
		}
	}
}

var jobPaths = []string{"/jobs/j/cutover", "/jobs/j/verify", "/jobs/j/reports", "/jobs/j/deletions", "/machines", "/history"}

func TestChinesePagesOfFailedJobs(t *testing.T) {
	s := newChineseStand(t, "")
	for _, reason := range zh.Failures() {
		s.failed = append(s.failed, client.NewKeyError("a1", "permanent", reason))
	}
	n := int64(len(s.failed))
	s.finish(fsm.Counts{Listed: n, Failed: n})
	s.wantChinese(zh.Denied, jobPaths...)

	for _, reason := range zh.Failures() {
		s = newChineseStand(t, "")
		s.must(fsm.FailTask{Task: 1, Epoch: s.index, Class: "transient", Reason: reason, GiveUp: true},
			fsm.FinishPass{Job: "j", Nonce: s.nonce, Pass: 1, RetryAt: s.now().UnixNano()})
		s.wantChinese("键范围已放弃")
	}
}

func TestChinesePagesOfPausedJobs(t *testing.T) {
	s := newChineseStand(t, "")
	for _, reason := range zh.Failures() {
		s.must(fsm.PauseJob{Job: "j", Nonce: s.nonce, Class: "auth", Reason: reason})
		s.wantChinese(TranslateMessage(chinese, reason))
		s.must(fsm.ContinueJob{Job: "j", Nonce: s.nonce})
	}
}

func TestChinesePagesOfStalledAndBlockedJobs(t *testing.T) {
	s, failures := newChineseStand(t, ""), zh.Failures()
	for i, code := range zh.CauseCodes(t, "../..") {
		condition := []fsm.Condition{fsm.ConditionStalled, fsm.ConditionBlocked}[i%2]
		detail := failures[i%len(failures)]
		s.live = func(st *scheduler.Status) {
			st.Health = scheduler.Health{Condition: condition, Cause: fsm.Cause{Code: code, Detail: detail, Buckets: []string{"photos"}}}
			st.Outages = []scheduler.Outage{{Side: "source", Reason: "writes are failing: " + detail}}
		}
		s.wantChinese(TranslateMessage(chinese, detail))
	}
}

func TestChinesePagesOfAHaltedCluster(t *testing.T) {
	s := newChineseStand(t, "")
	s.nodes = append(s.nodes, client.Machine{ID: "node-2", Name: "nas", State: client.Dead})
	s.leader, s.halt = "", jobstatus.NewHalt(1, []client.HaltedNode{{Name: "nas", Address: "10.0.0.2:7461"}}, nil)
	s.wantChinese("请启动 nas", "/jobs/j/cutover", "/jobs/j/reports", "/machines", "/history")
}

func TestChineseNodesPageMarksQuotedLogLines(t *testing.T) {
	s := newChineseStand(t, "")
	s.nodes[0].Activity = &client.MachineActivity{}
	if err := json.Unmarshal([]byte(`{"warnings":[{"message":"job paused","details":"it is full"}]}`), s.nodes[0].Activity); err != nil {
		t.Fatal(err)
	}
	s.wantChinese("运行", "/machines")
	wantVisible(t, s.get("/machines").text, "job paused", "it is full")
}

func TestChinesePagesOfAMove(t *testing.T) {
	s := newChineseStand(t, `,"move":{}`)
	s.finish(fsm.Counts{Listed: 3, Copied: 3, Moved: 1, Unmoved: 2})
	s.wantChinese("2 个对象未被移动", append(jobPaths, "/jobs/j/unmoved")...)
}

func TestChinesePagesOfAMigration(t *testing.T) {
	s := newChineseStand(t, `,"migration":{},"update":true`)
	s.finish(fsm.Counts{Listed: 2, Filtered: 2, Kept: 2})
	s.wantChinese("与源端不同", jobPaths...)
}

func TestRemedyOfAnObstacleIsTranslated(t *testing.T) {
	j := &client.Job{
		State: fsm.Succeeded, Final: &client.Final{Obstacles: []client.Obstacle{{Code: client.DoubtDenied}}},
		Remedy: &client.Remedy{
			Text:     "a store denies requests that the last pass may need; when you have allowed them",
			Commands: []string{"brigade ctl edit j", "brigade ctl run j"},
		},
	}
	wantVisible(t, jobPage(t, j), j.Remedy.Text+", choose Edit the job, then choose Run a pass now")
	page, err := newStand(t).page.render(chinese, "job.html", newDetail(jobHead{jobRow: newRow(j)}))
	if err != nil {
		t.Fatal(err)
	}
	zh.WantHTML(t, "job.html", string(page))
	wantVisible(t, string(page), "授权之后，请选择 "+translate(chinese, "Edit the job")+"，然后选择 "+translate(chinese, "Run a pass now"))
}
