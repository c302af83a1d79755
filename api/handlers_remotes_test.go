package api

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// plainRemotes implements Remotes without encryption. A definition is stored as JSON after
// sealedHeader, and its store is its endpoint.
type plainRemotes struct{}

// sealedHeader is the version and key ID with which a sealed value starts.
const sealedHeader = "\x01key-id-8"

func (plainRemotes) Definition(r *fsm.Remote) (d client.RemoteDefinition, err error) {
	return d, json.Unmarshal(r.Sealed[len(sealedHeader):], &d)
}

func (plainRemotes) Put(old *fsm.Remote, d client.RemoteDefinition) (fsm.PutRemote, []string, error) {
	if d.Provider == "" {
		return fsm.PutRemote{}, nil, InvalidRemote(errors.New("no provider"))
	}
	text, err := json.Marshal(d)
	cmd := fsm.PutRemote{Name: d.Name, Store: fmt.Sprintf("%x", sha256.Sum256([]byte(d.Endpoint))), Sealed: append([]byte(sealedHeader), text...)}
	if old != nil && slices.Equal(old.Sealed, cmd.Sealed) {
		return cmd, nil, err
	}
	return cmd, []string{"region"}, err
}

func (plainRemotes) Test(context.Context, *fsm.Remote, client.RemoteTest) (*client.RemoteTestResult, error) {
	return &client.RemoteTestResult{OK: true, Checks: []client.RemoteCheck{{Name: "dns", Status: "passed"}}}, nil
}

// holdRemote raises the level and puts a remote into the state. It returns the remote's store.
func (b *bench) holdRemote(name string) string {
	b.t.Helper()
	cmd, _, err := plainRemotes{}.Put(nil, client.RemoteDefinition{Name: name, Provider: "s3"})
	if err != nil {
		b.t.Fatal(err)
	}
	b.must(fsm.RaiseLevel{Level: 2})
	b.must(cmd)
	return cmd.Store
}

func wantRemoteProblem(t *testing.T, call string, err error, code, text string) {
	t.Helper()
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Code() != code || !strings.Contains(p.Detail, text) {
		t.Errorf("%s = %v, want the problem %s with %q", call, err, code, text)
	}
}

func TestRemotesNeedUpgradedNodes(t *testing.T) {
	b := newBench(t)
	b.must(fsm.RaiseLevel{Level: 1})
	_, err := b.client.AddRemote(t.Context(), client.RemoteDefinition{Name: "nas", Provider: "s3"})
	wantRemoteProblem(t, "AddRemote at level 1", err, client.CodeConflict, "storing remotes in the cluster is not supported by all nodes")
	if list, err := b.client.Remotes(t.Context()); err != nil || len(list.Remotes) != 0 {
		t.Errorf("Remotes() at level 1 = %+v, %v, want an empty list", list, err)
	}
}

func TestConcurrentEditsOfARemote(t *testing.T) {
	b := newBench(t)
	b.holdRemote("nas")
	read, err := b.client.Remote(t.Context(), "nas")
	if err != nil {
		t.Fatal(err)
	}
	first, second := read.Definition, read.Definition
	first.Region, second.Region = "first", "second"
	edited, err := b.client.EditRemote(t.Context(), read.Revision, first)
	if err != nil || edited.Revision == read.Revision || !slices.Equal(edited.Changed, []string{"region"}) {
		t.Fatalf("EditRemote() = %+v, %v, want a new revision with a changed region", edited, err)
	}
	_, err = b.client.EditRemote(t.Context(), read.Revision, second)
	wantRemoteProblem(t, "EditRemote of an old revision", err, client.CodeOutdated, "has changed")
	if again, err := b.client.EditRemote(t.Context(), read.Revision, first); err != nil || len(again.Changed) != 0 {
		t.Errorf("repeated EditRemote() = %+v, %v, want success without changes", again, err)
	}
	if resp, body := b.request(http.MethodPut, "/v1/remotes/nas", `{"name":"nas","provider":"s3"}`, nil); resp.StatusCode != preconditionRequired {
		t.Errorf("PUT without If-Match = %s %s, want 428", resp.Status, body)
	}
	if resp, body := b.request(http.MethodPut, "/v1/remotes/nas", `{"name":"other","provider":"s3"}`, map[string]string{"If-Match": "*"}); resp.StatusCode != 422 {
		t.Errorf("PUT with another name = %s %s, want 422", resp.Status, body)
	}
	_, err = b.client.AddRemote(t.Context(), second)
	wantRemoteProblem(t, "AddRemote of an existing name", err, client.CodeRemoteExists, `"nas"`)
	if events := b.history(); len(events) != 1 || events[0].Verb != "remote-edit" || events[0].Target != "nas region" {
		t.Errorf("history = %+v, want one remote-edit of nas that names the field", events)
	}
}

func TestRemoteInUseNamesItsJobs(t *testing.T) {
	b := newBench(t)
	spec := fmt.Appendf(nil, `{"source":{"remote":"nas","remote_store":%q}}`, b.holdRemote("nas"))
	for i := range maxNamedJobs + 2 {
		b.must(fsm.SubmitJob{ID: fmt.Sprintf("job%02d", i), Nonce: make([]byte, 16), Kind: fsm.TypeList, Spec: spec})
	}
	wantRemoteProblem(t, "RemoveRemote", b.client.RemoveRemote(t.Context(), "nas"), client.CodeRemoteInUse, "job09 and 2 more")
	_, err := b.client.EditRemote(t.Context(), "*", client.RemoteDefinition{Name: "nas", Provider: "s3", Endpoint: "elsewhere"})
	wantRemoteProblem(t, "EditRemote of the endpoint", err, client.CodeRemoteInUse, "cannot change the store")
	wantRemoteProblem(t, "RemoveRemote of an unknown name", b.client.RemoveRemote(t.Context(), "nope"), client.CodeNoRemote, `"nope"`)
	if r, err := b.client.Remote(t.Context(), "nas"); err != nil || len(r.Jobs) != maxNamedJobs+2 || r.Jobs[0].Finished {
		t.Errorf("Remote() = %+v, %v, want %d unfinished jobs", r, err, maxNamedJobs+2)
	}
}

type regionError struct{ error }

func (regionError) Field() string { return "region" }

func TestInvalidRemoteNamesItsField(t *testing.T) {
	err := InvalidRemote(fmt.Errorf("remote nas: %w", regionError{errors.New("unknown")}))
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Field != "region" {
		t.Errorf("InvalidRemote() = %#v, want a problem with the field region", err)
	}
}
