//go:build integration

package api

import (
	"errors"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
)

// TestForwardedRequestsStop has two nodes that think of each other as leader.
func TestForwardedRequestsStop(t *testing.T) {
	t.Parallel()
	follower, leader, w := pair(t)
	leader.leads("node-3")
	_, err := follower.client.Submit(t.Context(), []byte(`{"id": "photos"}`), testNonce)
	var p *client.Problem
	if !errors.As(err, &p) || p.Code() != client.CodeNoLeader {
		t.Error(err)
	}
	if len(w.seen) == 0 || leader.index+follower.index > 0 {
		t.Errorf("%d requests forwarded, %d commands committed", len(w.seen), leader.index+follower.index)
	}
}
