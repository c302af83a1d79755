package api

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func endlessPlan(ctx context.Context, examined func(int64)) *client.Plan {
	examined(7)
	<-ctx.Done()
	return &client.Plan{Problem: ctx.Err().Error()}
}

func TestPlanRunsUntilItIsAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := &planRuns{}
		run, err := runs.start("ann", &client.Plan{}, endlessPlan)
		for i := 0; i < 100 && err == nil; i++ {
			time.Sleep(planIdleTimeout - time.Second)
			_, err = runs.find("ann", run.id)
		}
		if err != nil {
			t.Fatalf("a run that is requested regularly failed: %v", err)
		}
		if got := run.await(t.Context()); got.Done || got.Examined != (client.PlanAmount{Objects: 1, Bytes: 7}) {
			t.Errorf("await() = %+v, want a run in progress with 1 object of 7 bytes", got)
		}
		time.Sleep(planIdleTimeout)
		if _, err := runs.find("ann", run.id); err == nil || !run.isDone() {
			t.Errorf("after the idle timeout: find() = %v, done = %v; want a canceled run that is not found", err, run.isDone())
		}
	})
}

func TestPlanRunsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := &planRuns{log: slog.New(slog.DiscardHandler)}
		defer runs.close()
		start := func(complete PlanFunc) *planRun {
			t.Helper()
			run, err := runs.start("ann", &client.Plan{}, complete)
			if err != nil {
				t.Fatal(err)
			}
			return run
		}
		if got := start(func(context.Context, func(int64)) *client.Plan { panic("bug") }).await(t.Context()); got.Plan.Problem == "" {
			t.Errorf("await() after a panic = %+v, want a problem", got)
		}
		first := start(endlessPlan)
		for range maxRunningPlans - 1 {
			start(endlessPlan)
		}
		if _, err := runs.start("bob", &client.Plan{}, endlessPlan); err == nil || problemOf(err).Code() != client.CodeTooMany {
			t.Errorf("start() beyond the limit = %v, want too many requests", err)
		}
		for range 2 * maxKeptPlans {
			start(nil)
		}
		if _, err := runs.find("ann", first.id); err != nil || len(runs.runs) != maxKeptPlans {
			t.Errorf("find() = %v with %d runs kept; want the running one among %d", err, len(runs.runs), maxKeptPlans)
		}
		runs.discard(first)
		synctest.Wait()
		start(endlessPlan)
	})
}

// planLink reaches one other node, whichever is asked for.
type planLink struct{ *peerLink }

func (l planLink) ForwardTo(_ string, r *http.Request) (*http.Response, error) { return l.Forward(r) }

// planMembers adds a live node to a bench's members.
type planMembers struct {
	Members
	other string
}

func (m planMembers) Machines(context.Context) []client.Machine {
	return []client.Machine{{ID: m.other, State: client.Alive}}
}

func TestPlanOnAnotherNodeBelongsToItsToken(t *testing.T) {
	const otherID = "node-2"
	other := newBench(t, func(c *Config) { c.Node, c.Drafts = otherID, fixedDrafts{otherID} })
	peer := httptest.NewServer(other.server.PeerHandler())
	t.Cleanup(peer.Close)
	b := newBench(t, func(c *Config) {
		c.Forwarder, c.Members = planLink{&peerLink{to: peer.Listener.Addr().String()}}, planMembers{c.Members, otherID}
	})
	ann, admin := b.hold("ann", fsm.Operator, 0), b.hold("admin", fsm.Admin, 0)
	b.useToken(ann)
	run, err := b.client.StartPlan(t.Context(), client.PlanRequest{Job: map[string]any{"node": otherID, "endless": true}})
	if err != nil || run.Done || run.Plan.Node != otherID {
		t.Fatalf("StartPlan() = %+v, %v; want a run in progress on %s", run, err, otherID)
	}
	isMissing := func(err error) bool { return err != nil && problemOf(err).Code() == client.CodeNotFound }
	b.useToken(admin)
	if _, err := b.client.PlanRun(t.Context(), run.ID); !isMissing(err) || !isMissing(b.client.CancelPlan(t.Context(), run.ID)) {
		t.Errorf("PlanRun() with another token = %v; want it and CancelPlan() to find no plan", err)
	}
	b.useToken(ann)
	if err := b.client.CancelPlan(t.Context(), run.ID); err != nil {
		t.Errorf("CancelPlan() = %v", err)
	}
	if _, err := b.client.PlanRun(t.Context(), run.ID); !isMissing(err) {
		t.Errorf("PlanRun() after CancelPlan() = %v, want no plan", err)
	}
}
