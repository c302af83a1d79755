//go:build integration && linux

package chaos_test

import (
	"slices"
	"testing"
)

// Hosts alternate between two sites, which their nodes have as a label. The job placedJob may run
// only at placedSite, so it must wait whenever all nodes there are gone.
const (
	placedJob  = "job2"
	placedSite = "east"
)

var sites = []string{placedSite, "west"}

func (j *job) isPlaced() bool { return j.id == placedJob && !j.old }

// judgePlacement checks at the stores that only nodes of its site sent requests for the placed job.
func (w *world) judgePlacement(t *testing.T) {
	t.Helper()
	eligible := []string{w.cloneHost.Address()} // A clone has the labels of its original.
	for _, n := range append([]*node{w.spare}, w.nodes...) {
		if n.site == placedSite {
			eligible = append(eligible, n.addresses...)
		}
	}
	for _, j := range w.jobs {
		if !j.isPlaced() {
			continue
		}
		clients := slices.Concat(w.source.echo.clientsOf(j.from.name), w.destination.echo.clientsOf(j.to.name))
		if len(clients) == 0 {
			t.Errorf("the stores recorded no client of %s, want at least one", j.id)
		}
		for _, address := range clients {
			if !slices.Contains(eligible, address) {
				t.Errorf(finding+" %s sent a request for %s, want only the nodes at %v", address, j.id, eligible)
			}
		}
	}
}
