package jobservice

import (
	"errors"
	"net/url"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/node/remoteservice"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// oneRemote is a cluster that has only the remote "old".
type oneRemote struct{ job.Remotes }

func (oneRemote) Lookup(name string) (*remote.Definition, error) {
	if name != "old" {
		return nil, nil
	}
	return &remote.Definition{Name: name}, nil
}

func TestCheckLocated(t *testing.T) {
	for location, want := range map[string]string{
		"": "", t.TempDir(): "", "s3://b/": "", "urllist:/list": "", "old:b": "",
		"new:b": "no remote named new", "new:b/x://y": "no remote named new", "data": "relative path",
	} {
		checkRejection(t, "checkLocated("+location+")", checkLocated(&job.Env{Remotes: oneRemote{}}, new(conf.Job), "source.url", location), want)
	}
	checkRejection(t, "checkLocated() without remotes", checkLocated(new(job.Env), new(conf.Job), "source.url", "old:b"), "relative path")
}

func TestRemoteCredentialsGoOnlyToTheirServer(t *testing.T) {
	svc := newService(t)
	remotes := &remoteservice.Service{Env: svc.Env, Sealer: svc.Sealer, Machine: svc.Machine}
	const one, two = "https://one.invalid", "https://two.invalid"
	put, _, err := remotes.Put(nil, client.RemoteDefinition{Name: "old", Provider: "s3", Endpoint: one, AccessKey: "AK", SecretKey: "SK"})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		endpoint string
		sealed   []byte
		want     error
	}{
		"its server":     {one, put.Sealed, nil},
		"another server": {two, put.Sealed, errRemoteGone},
		"removed":        {one, nil, errRemoteGone},
	} {
		side := &job.Side{At: store.Location{Scheme: "s3", Bucket: "b", Options: url.Values{"endpoint": {c.endpoint}}}}
		err := svc.useRemote(side, &fsm.Side{Remote: put.Name, RemoteStore: put.Store, RemoteSealed: c.sealed})
		if got := side.Credentials.SecretKey != ""; !errors.Is(err, c.want) || got != (c.want == nil) {
			t.Errorf("%s: useRemote() = %v, with credentials: %t; want %v", name, err, got, c.want)
		}
	}
}

func TestRemoteOfAnEditedSide(t *testing.T) {
	through := func(name, server, location string) *fsm.Side {
		return &fsm.Side{Remote: name, RemoteStore: server, URL: location}
	}
	old, plain := through("old", "1", "s3://b/"), &fsm.Side{URL: "s3://b/"}
	for name, c := range map[string]struct {
		before, now   *fsm.Side
		same, changed bool
	}{
		"other options": {old, through("old", "1", "s3://b/?region=x"), true, false},
		"other bucket":  {old, through("old", "1", "s3://c/"), false, false},
		"other server":  {old, through("old", "2", "s3://b/"), false, false},
		"other remote":  {old, through("new", "1", "s3://b/"), false, true},
		"no remote":     {plain, plain, false, false},
		"side added":    {nil, old, false, false},
		"side removed":  {old, nil, false, false},
	} {
		before, now := &fsm.Spec{Destination: c.before}, &fsm.Spec{Destination: c.now}
		same, changed := sameRemoteLocation(c.before, c.now), changedRemotes(before, now)
		if same != c.same || (changed != nil) != c.changed {
			t.Errorf("%s: sameRemoteLocation() = %t, changedRemotes() = %q, want %t and a change: %t", name, same, changed, c.same, c.changed)
		}
		keepRemoteURLs(before, now)
		if c.same && c.now.URL != c.before.URL {
			t.Errorf("%s: keepRemoteURLs() left %s, want %s", name, c.now.URL, c.before.URL)
		}
	}
}

// A side that dropped its lost remote would use the credentials of the nodes.
func TestLostRemoteIsKept(t *testing.T) {
	lost, shown := fsm.Side{URL: "s3://b/", Remote: "old", RemoteStore: "1"}, fsm.Side{URL: "s3://b/"}
	present := lost
	present.RemoteSealed = []byte("sealed")
	for name, c := range map[string]struct {
		before, now     fsm.Side
		accessKey, want string
	}{
		"as shown":        {lost, shown, "", "old"},
		"not lost":        {present, shown, "", ""},
		"other remote":    {lost, fsm.Side{URL: "s3://b/", Remote: "new"}, "", "new"},
		"other URL":       {lost, fsm.Side{URL: "s3://c/"}, "", ""},
		"own credentials": {lost, shown, "AK", ""},
	} {
		keepLostRemote(&c.before, &c.now, &job.Side{Credentials: store.Credentials{AccessKey: c.accessKey}})
		if c.now.Remote != c.want {
			t.Errorf("%s: keepLostRemote() set the remote %q, want %q", name, c.now.Remote, c.want)
		}
	}
	keepLostRemote(&lost, nil, nil) // An edit may remove the destination.
	for spec, want := range map[*fsm.Spec]bool{nil: false, {Source: shown}: false, {Source: lost}: true, {Destination: &lost}: true} {
		if got := hasLostRemote(spec); got != want {
			t.Errorf("hasLostRemote(%+v) = %t, want %t", spec, got, want)
		}
	}
}

func TestSpecBindsEachRemoteToItsServer(t *testing.T) {
	svc := newService(t)
	at := func(name, endpoint string) *job.Side {
		return &job.Side{Remote: name, At: store.Location{Scheme: "s3", Bucket: "b", Options: url.Values{"endpoint": {endpoint}}}}
	}
	one, two := at("old", "https://one.invalid"), at("new", "https://two.invalid")
	spec := svc.specOf(new(conf.Job), job.Sides{Source: one, Destination: two})
	for side, got := range map[*job.Side]string{one: spec.Source.RemoteStore, two: spec.Destination.RemoteStore} {
		if want := remoteservice.StoreOf(svc.Env.Stores, side.At); got != want {
			t.Errorf("specOf() bound the remote %s to %q, want %q", side.Remote, got, want)
		}
	}
	plain := svc.specOf(new(conf.Job), job.Sides{Source: at("", "https://one.invalid")})
	if changed := changedRemotes(&spec, &plain); plain.Source.RemoteStore != "" || !slices.Equal(changed, []string{"source.remote"}) {
		t.Errorf("without remotes, RemoteStore = %q and changedRemotes() = %q, want none and source.remote", plain.Source.RemoteStore, changed)
	}
}

func TestJobsCannotUseTheRemotesOfTheNodesUser(t *testing.T) {
	svc := newService(t)
	svc.Env.Remotes = oneRemote{}
	if got := svc.envWithRemotes(t.Context()).Remotes; got != nil {
		t.Errorf("envWithRemotes().Remotes = %T, want nil", got)
	}
}
