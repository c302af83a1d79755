package api

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
)

// fixedDrafts returns the same documents for every request.
type fixedDrafts struct{ node string }

func (fixedDrafts) JobKeys(string) *client.JobKeys {
	return &client.JobKeys{Keys: []client.JobKey{{Key: "id"}}, Providers: []string{"s3"}}
}

func (fixedDrafts) Convert(d client.Draft) (*client.Converted, error) {
	return &client.Converted{Draft: d, Job: map[string]any{"id": "j"}}, nil
}

func (fixedDrafts) Browse(context.Context, client.Browse) (*client.Directory, error) {
	return &client.Directory{Entries: []client.DirectoryEntry{{ObjectKey: client.NewKey("\xff"), Size: new(int64)}}}, nil
}

func (fixedDrafts) Plan(context.Context, client.PlanRequest) (*client.Plan, *placement.Rule, error) {
	return &client.Plan{ID: "j", Cost: &client.PlanCost{}}, nil, nil
}

// PreparePlan returns a plan that ends only when it is canceled if the job has the key endless. A job
// with the key node is planned on that node.
func (d fixedDrafts) PreparePlan(_ context.Context, r client.PlanRequest) (*client.Plan, PlanFunc, *placement.Rule, error) {
	p := &client.Plan{ID: "j", Node: d.node}
	if node, ok := r.Job["node"].(string); ok && node != d.node {
		return p, nil, &placement.Rule{Nodes: []string{node}}, nil
	}
	if r.Job["endless"] != nil {
		return p, endlessPlan, nil, nil
	}
	return p, nil, nil, nil
}

func TestSlotsRejectExcessRequestsAndAreReleased(t *testing.T) {
	var serve handler
	served := 0
	serve = make(slots, 2).limit(func(ctx context.Context, in *request) (*response, error) {
		served++
		return serve(ctx, in)
	})
	for _, want := range []int{2, 4} {
		if _, err := serve(t.Context(), nil); problemOf(err).Code() != client.CodeTooMany || served != want {
			t.Errorf("serve() = %v after %d requests, want too many requests after %d", err, served, want)
		}
	}
}
