package api

import (
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// addDestination starts a job that writes to a bucket, and returns the ID of that destination.
func (b *bench) addDestination() string {
	b.t.Helper()
	nonce := []byte("writer's nonce..")
	b.must(fsm.RaiseLevel{Level: fsm.MaxLevel},
		fsm.SubmitJob{ID: "writer", Nonce: nonce, Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: 1},
		fsm.LocateJob{Job: "writer", Nonce: nonce, Ends: fsm.Ends{
			Source:      fsm.Location{Server: "s3 here", Path: []byte("old/")},
			Destination: fsm.Location{Server: "s3 here", Path: []byte("new/")},
		}})
	list, err := b.client.Destinations(b.t.Context())
	if err != nil || len(list.Destinations) != 1 || list.Destinations[0].Writers[0].Job != "writer" {
		b.t.Fatalf("Destinations() = %+v, %v; want one, with the job writer", list, err)
	}
	return list.Destinations[0].ID
}

func TestReleaseNeedsAKnownDestination(t *testing.T) {
	b := newBench(t)
	id := b.addDestination()
	for path, want := range map[string]int{id: http.StatusOK, "0123456789ab": http.StatusNotFound} {
		if resp, body := b.request(http.MethodDelete, "/v1/destinations/"+path, "", nil); resp.StatusCode != want {
			t.Errorf("DELETE /v1/destinations/%s = %s: %s; want status %d", path, resp.Status, body, want)
		}
	}
}
