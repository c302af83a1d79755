package jobservice

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/scheduler/place"
)

// twoMembers is a cluster of the nodes "here" and "away".
type twoMembers struct{ peers.Members }

func (twoMembers) Machines(context.Context) []client.Machine {
	return []client.Machine{{ID: "away", State: client.Alive}, {ID: "here", State: client.Alive}}
}

// Release 0.5.0 recorded a job's directories, but neither its origin nor a node.
func TestDerivedJobUsesRecordedDirectories(t *testing.T) {
	svc := &Service{Env: testEnv(), Machine: machineAt(t, fsm.MaxLevel), Self: placement.Node{ID: "here"}, Members: twoMembers{}}
	var spec fsm.Spec
	spec.Source.URL = "file:///" + strings.TrimPrefix(filepath.ToSlash(t.TempDir()), "/") + "/"
	source := svc.Env.Identify(t.Context(), job.LocalPathsOf(&spec)).Source
	originOf := func() (*fsm.Origin, error) {
		recorded, err := place.NewOrigin("", source, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		return svc.originOf(t.Context(), "away", &fsm.Job{ID: "old", Places: &fsm.Places{Pass: 1, Source: recorded.Source}}, &spec)
	}
	if origin, err := originOf(); err != nil || origin == nil || origin.Node != "here" {
		t.Errorf("originOf() = %+v, %v; want the node that sees the directory", origin, err)
	}
	source.Machine += "-other"
	if origin, err := originOf(); err == nil {
		t.Errorf("originOf() for another machine's directory = %+v, want an error", origin)
	}
}
