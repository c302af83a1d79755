package jobservice

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/node/remoteservice"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// errRemoteGone means that a job no longer has the definition of its remote.
var errRemoteGone = errors.New("was removed or now points at another store")

// envWithRemotes returns the environment in which a submitted job is resolved. It has the cluster's
// remotes, and never those of the user who runs the node.
func (svc *Service) envWithRemotes(ctx context.Context) *job.Env {
	env := *svc.Env
	env.Remotes = nil
	if svc.Remotes != nil {
		env.Remotes = svc.Remotes.Remotes(ctx)
	}
	return &env
}

// specOf is like job.SpecOf, but also records which stores the job's remotes point at. The state
// machine then adds their definitions.
func (svc *Service) specOf(j *conf.Job, sides job.Sides) fsm.Spec {
	spec := job.SpecOf(svc.Env.Stores, j, sides)
	if spec.Source.Remote != "" {
		spec.Source.RemoteStore = remoteservice.StoreOf(svc.Env.Stores, sides.Source.At)
	}
	if spec.Destination != nil && spec.Destination.Remote != "" {
		spec.Destination.RemoteStore = remoteservice.StoreOf(svc.Env.Stores, sides.Destination.At)
	}
	return spec
}

// useRemote gives a stored job's side the credentials and connection settings of its remote.
func (svc *Service) useRemote(side *job.Side, kept *fsm.Side) error {
	gone := &store.Error{
		Op: "open", Class: store.Misconfigured, Err: fmt.Errorf("remote %s of the %s %w", kept.Remote, side.Role, errRemoteGone),
		Hint: "give the cluster a remote with that name and its former endpoint, or submit a new job",
	}
	if kept.RemoteSealed == nil {
		return gone
	}
	def, err := remoteservice.Open(svc.Sealer, &fsm.Remote{Name: kept.Remote, Store: kept.RemoteStore, Sealed: kept.RemoteSealed})
	if err != nil {
		return &remoteKeyError{kept.Remote, err}
	}
	if !def.Reaches(svc.Env.Stores, side.At) {
		return gone
	}
	return side.UseRemote(def)
}

// remoteKeyError means that the definition of a job's remote cannot be decrypted.
type remoteKeyError struct {
	name string
	err  error
}

func (e *remoteKeyError) Error() string {
	return fmt.Sprintf("%v; restore the key file, or enter the remote's settings again with %s", e.err, cmdline.New("ctl remote edit", e.name))
}

// checkLocated rejects a source or destination that a node cannot resolve: a relative path, or a
// reference to a remote that the cluster does not have.
func checkLocated(env *job.Env, j *conf.Job, key, url string) error {
	ref, isRef := remote.ParseRef(url)
	if !isRef && (url == "" || isAbsolute(url)) {
		return nil
	}
	if !isRef || env.Remotes == nil {
		return j.Fail(key, fmt.Sprintf("%q is a relative path, which a node cannot resolve", url), "an absolute path or a URL")
	}
	if def, err := env.Remotes.Lookup(ref.Name); def != nil || err != nil {
		return err
	}
	return j.Fail(key, "the cluster has no remote named "+ref.Name, "a remote that brigade ctl remote list shows, an absolute path or a URL")
}

// isAbsolute reports whether a location is a URL, a URL list or an absolute path.
func isAbsolute(url string) bool {
	return strings.Contains(url, "://") || strings.HasPrefix(url, store.ListScheme+":") || filepath.IsAbs(url)
}

// keepRemoteURLs makes an edited spec keep the URLs that its remotes were resolved to, if they still
// name the same objects. Otherwise a change to a remote's other options would look like a change of
// the job's source or destination, and block every edit.
func keepRemoteURLs(before, now *fsm.Spec) {
	keep := func(before, now *fsm.Side) {
		if sameRemoteLocation(before, now) {
			now.URL = before.URL
		}
	}
	keep(&before.Source, &now.Source)
	keep(before.Destination, now.Destination)
}

// sameRemoteLocation reports whether two sides, which may be nil, name the same objects through a remote.
func sameRemoteLocation(before, now *fsm.Side) bool {
	if before == nil || now == nil || now.Remote == "" {
		return false
	}
	return now.RemoteStore == before.RemoteStore && job.StoredLocation(now) == job.StoredLocation(before)
}

// lostRemote reports whether a stored side, which may be nil, has a remote that was removed or now points at
// another store. Description then shows its URL instead of the remote's name.
func lostRemote(s *fsm.Side) bool { return s != nil && s.RemoteStore != "" && s.RemoteSealed == nil }

// hasLostRemote reports whether either side of a stored spec, which may be nil, has lost its remote.
func hasLostRemote(spec *fsm.Spec) bool {
	return spec != nil && (lostRemote(&spec.Source) || lostRemote(spec.Destination))
}

// keepLostRemote makes an edited side keep such a remote, if the edit has left the shown URL as it is and
// has added no credentials.
func keepLostRemote(before, now *fsm.Side, given *job.Side) {
	if !lostRemote(before) || now == nil {
		return
	}
	asShown := now.Remote == "" && now.URL == before.URL
	if asShown && given.Credentials == (store.Credentials{}) {
		now.Remote, now.RemoteStore = before.Remote, before.RemoteStore
	}
}

// changedRemotes returns "source.remote" and "destination.remote" for the sides that take their
// credentials from another remote than before, or that start or cease to use one.
func changedRemotes(before, now *fsm.Spec) (keys []string) {
	if before.Source.Remote != now.Source.Remote {
		keys = append(keys, "source.remote")
	}
	if before.Destination != nil && now.Destination != nil && before.Destination.Remote != now.Destination.Remote {
		keys = append(keys, "destination.remote")
	}
	return keys
}
