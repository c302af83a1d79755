package page

import (
	"net/http"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

func wantAbsent(t *testing.T, page string, phrases ...string) {
	t.Helper()
	for _, phrase := range phrases {
		if strings.Contains(page, phrase) {
			t.Errorf("the page contains %q:\n%.3000s", phrase, page)
		}
	}
}

func TestEveryPageNamesTheMissingNodes(t *testing.T) {
	s := newStand(t)
	s.addJob("j", map[string]any{"id": "j"})
	b := s.browser().in(s.token("ann", fsm.Admin, 0))
	s.mu.Lock()
	s.nodes = append(s.nodes, client.Machine{ID: "node-2", Name: "nas", State: client.Dead})
	s.leader, s.halt = "", jobstatus.NewHalt(1, []client.HaltedNode{{Name: "nas", Address: "10.0.0.2:7461"}}, nil)
	s.mu.Unlock()
	s.page.cache.clear()
	paths := []string{"/", "/jobs/j", "/jobs/j/reports", "/jobs/j/cutover", "/machines", "/history", "/settings", "/tokens"}
	for lang, want := range map[string]string{"en": "start nas (10.0.0.2:7461)", "zh": "请启动 nas (10.0.0.2:7461)"} {
		for _, path := range paths {
			page := b.do(http.MethodGet, path, nil, func(h http.Header) { h.Set("Accept-Language", lang) }).text
			if n := strings.Count(page, want); n != 1 {
				t.Errorf("%s contains %q %d times, want once", path, want, n)
			}
			wantAbsent(t, page, "B/s", "nothing to do", "or remove it", "/remove", "/drain", "ask-pause", `id="new-job"`)
		}
	}
}

func TestHaltedJobHasNoRate(t *testing.T) {
	j := &client.Job{ID: "j", State: fsm.Running, Pass: 1, ETASeconds: new(int64(90))}
	j.Rate.BytesPerSecond = 51000
	wantVisible(t, jobPage(t, j), "51 kB/s", "Time left")
	j.Stale = true
	wantVisible(t, jobPage(t, j), "waiting halted", "cannot continue until the cluster has a leader")
	wantAbsent(t, jobPage(t, j), "kB/s", "Time left")
	wantAbsent(t, rendered(t, "jobs.html", &jobList{All: 1, Rows: []jobRow{newRow(j)}}), "kB/s", `data-label="Time left"`)
}

func TestFormerNodesAreNotCounted(t *testing.T) {
	s := newStand(t)
	s.nodes = append(s.nodes, client.Machine{ID: "node-2", Name: "two", State: client.Left},
		client.Machine{ID: "node-3", Name: "one", State: client.Dead})
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	wantVisible(t, b.get("/machines").text, "Nodes alive1 / 2")
	wantVisible(t, b.get("/").text, "Nodes alive1 / 2", "If the machine was reinstalled")
}

// haltOnWorker turns the node into a temporary worker that has lost the permanent node nas.
func (s *stand) haltOnWorker() {
	s.mu.Lock()
	s.worker, s.leader = true, ""
	s.halt = jobstatus.NewHalt(1, []client.HaltedNode{{Name: "nas", Address: "10.0.0.2:7461"}}, nil)
	s.mu.Unlock()
	s.page.cache.clear()
}

func TestWorkerNamesTheMissingNodes(t *testing.T) {
	s := newStand(t)
	s.addJob("j", map[string]any{"id": "j"})
	b := s.browser().in(s.token("ann", fsm.Admin, 0))
	s.haltOnWorker()
	for lang, want := range map[string]string{"en": "start nas (10.0.0.2:7461)", "zh": "请启动 nas (10.0.0.2:7461)"} {
		for _, path := range []string{"/", "/jobs/j"} {
			for _, part := range []string{"", "live"} {
				page := b.do(http.MethodGet, path, nil, func(h http.Header) {
					h.Set("Accept-Language", lang)
					h.Set(fragmentHeader, part)
				}).text
				if !strings.Contains(page, want) {
					t.Errorf("%s with %s: %q lacks %q:\n%.3000s", path, fragmentHeader, part, want, page)
				}
			}
		}
	}
}
