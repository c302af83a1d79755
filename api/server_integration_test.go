//go:build integration

package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// TestVerbs tries each verb on a job in each state: allowed or refused with the states that allow it.
func TestVerbs(t *testing.T) {
	states := []fsm.JobState{fsm.Pending, fsm.Running, fsm.Paused, fsm.Waiting, fsm.Succeeded, fsm.Failed, fsm.Canceled}
	for _, v := range append(verbs(), removeVerb()) {
		for _, state := range states {
			t.Run(v.name+"/"+string(state), func(t *testing.T) {
				b := newBench(t)
				b.must(fsm.RaiseLevel{Level: 1}) // jobs wait from that on
				b.bring(state)
				var err error
				switch v.name {
				case "rm":
					var done *client.Removed
					if done, err = b.client.Remove(t.Context(), "j"); err == nil && !strings.Contains(done.Warning, "the store is away") {
						t.Errorf("removed with the warning %q", done.Warning)
					}
				case "pause":
					_, err = b.client.Pause(t.Context(), "j", "")
				case "continue":
					_, err = b.client.Continue(t.Context(), "j")
				case "redo":
					_, err = b.client.Redo(t.Context(), "j", false)
				case "run":
					_, err = b.client.Run(t.Context(), "j")
				case "cancel":
					_, err = b.client.Cancel(t.Context(), "j", "")
				case "retry":
					_, err = b.client.Retry(t.Context(), "j")
				default:
					t.Fatalf("the client has no method for the verb %s", v.name)
				}
				var p *client.Problem
				allowed := fmt.Sprint(v.allowed)
				if strings.Contains(allowed, string(state)) {
					if err != nil {
						t.Fatal(err)
					}
					if aborts := len(b.aborted) > 0; aborts != v.aborts {
						t.Errorf("uploads aborted: %v", b.aborted)
					}
					return
				}
				if !errors.As(err, &p) || p.Code() != client.CodeJobState || p.Status != http.StatusConflict || fmt.Sprint(p.Allowed) != allowed {
					t.Fatalf("error = %#v, want 409 with code %q and allowed actions %s", err, client.CodeJobState, allowed)
				}
				for _, s := range append(v.allowed, state) {
					if !strings.Contains(p.Detail, string(s)) {
						t.Errorf("%q does not name %s", p.Detail, s)
					}
				}
			})
		}
	}
}

func TestWithoutLeader(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.bring(fsm.Running)
	b.leads("")
	d, err := b.client.Job(t.Context(), "j")
	if err != nil || !d.Stale || d.State != fsm.Running {
		t.Errorf("Job() = %+v, %v; want a running job, marked stale", d, err)
	}
	resp, _ := b.request(http.MethodGet, "/v1/jobs", "", nil)
	if resp.Header.Get(client.StaleHeader) != "true" || resp.Header.Get(client.IndexHeader) != fmt.Sprint(b.index) {
		t.Errorf("response headers = %v, want the stale header and index %d", resp.Header, b.index)
	}
	if resp, _ := b.request(http.MethodGet, "/readyz", "", nil); resp.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("GET /readyz = %s, want 503", resp.Status)
	}
	_, err = b.client.Pause(t.Context(), "j", "")
	var p *client.Problem
	if !errors.As(err, &p) || p.Code() != client.CodeNoLeader {
		t.Errorf("write error = %v, want code %q", err, client.CodeNoLeader)
	}
	if b.job("j").State != fsm.Running {
		t.Error("a write took effect")
	}
}

func TestCommitThatTakesTooLong(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.bring(fsm.Running)
	b.fails(fmt.Errorf("outcome unknown: %w", context.DeadlineExceeded))
	_, err := b.client.Pause(t.Context(), "j", "")
	var p *client.Problem
	if !errors.As(err, &p) || p.Code() != client.CodeNoLeader {
		t.Errorf("write error = %v, want code %q", err, client.CodeNoLeader)
	}
}
