package api

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// InspectGate needs ten seconds, like an inspection of a MinIO server that has a node down.
func (*bench) InspectGate(ctx context.Context, _ *fsm.Job, _ client.GateQuery) (*client.GateFindings, error) {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < 10*time.Second {
		return nil, context.DeadlineExceeded
	}
	return &client.GateFindings{Partial: "it selects buckets"}, nil
}

func TestGateInspectionWaitsForSlowServers(t *testing.T) {
	b := newBench(t)
	b.addWatching(testNonce)
	found, err := b.client.InspectGate(t.Context(), "w", client.GateQuery{Subject: client.GateScope})
	if err != nil || found.Partial == "" {
		t.Errorf("InspectGate() = %+v, %v, want the findings", found, err)
	}
}

func TestGateRequestsAreValidated(t *testing.T) {
	b := newBench(t)
	b.addWatching(testNonce)
	rejects := func(step, want string) {
		t.Helper()
		_, err := b.client.StepGate(t.Context(), "w", client.GateStep{Step: step, Attempt: "a"})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("StepGate(%s) = %v, want %q", step, err, want)
		}
	}
	b.must(fsm.RaiseLevel{Level: 5})
	rejects("drained", "unknown step")
	rejects("prepare", "cannot take the step")
	rejects("decide", "cannot take the step")
	for want, query := range map[string]client.GateQuery{
		"unknown subject": {Subject: "keys"},
		"at most 16":      {Subject: client.GateScope, Addresses: make([]string, 17)},
	} {
		if _, err := b.client.InspectGate(t.Context(), "w", query); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("InspectGate(%+v) = %v, want %q", query, err, want)
		}
	}
}
