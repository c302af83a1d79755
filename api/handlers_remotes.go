package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// Remotes interprets the definitions of remotes, which the state holds only in encrypted form.
type Remotes interface {
	// Definition returns a remote's settings, with secrets masked.
	Definition(r *fsm.Remote) (client.RemoteDefinition, error)
	// Put returns the command that stores d in place of old, which is nil for a new remote, and the
	// sorted names of the fields that it changes. The caller must fill in the command's Base. Put
	// returns an InvalidRemote error if d is invalid.
	Put(old *fsm.Remote, d client.RemoteDefinition) (cmd fsm.PutRemote, changed []string, err error)
	// Test checks a remote from this node.
	Test(ctx context.Context, r *fsm.Remote, test client.RemoteTest) (*client.RemoteTestResult, error)
}

// fieldError is an error that concerns one field of a request.
type fieldError interface {
	error
	Field() string
}

// InvalidRemote returns the problem for an invalid definition of a remote.
func InvalidRemote(err error) error {
	p := problemf(http.StatusUnprocessableEntity, client.CodeInvalidRemote, "invalid remote", "%s", err)
	if invalid, ok := errors.AsType[fieldError](err); ok {
		p.Field = invalid.Field()
	}
	return p
}

// remoteHandlers serves the cluster's named remotes.
type remoteHandlers struct {
	node     string  // this node's ID
	remotes  Remotes // may be nil
	state    *localState
	proposer *proposer
	log      *slog.Logger
}

const (
	remotesPath       = "/v1/remotes"
	remoteTestTimeout = 25 * time.Second // less than the client's timeout
	maxNamedJobs      = 10               // jobs that an error message names
)

// handler is the type of a route's handler.
type handler = func(context.Context, *request) (*response, error)

// ifSupported returns a handler that calls serve unless the server has no Remotes.
func (h *remoteHandlers) ifSupported(serve handler) handler {
	return func(ctx context.Context, in *request) (*response, error) {
		if h.remotes == nil {
			return nil, notFound("this node does not support remotes")
		}
		return serve(ctx, in)
	}
}

func (h *remoteHandlers) find(name string) (r *fsm.Remote, err error) {
	h.state.Read(func(state *fsm.State) { r = state.Remote(name) })
	if r == nil {
		return nil, noRemoteProblem(name)
	}
	return r, nil
}

func noRemoteProblem(name string) error {
	return problemWith(http.StatusNotFound, client.CodeNoRemote, "no such remote",
		message.New("api.no_remote",
			"the cluster has no remote named %q; run brigade ctl remote list to list them", wire.Sanitize(name, wire.MaxEcho)))
}

func (h *remoteHandlers) jobs() (all []*fsm.Job) {
	h.state.Read(func(state *fsm.State) { all = state.Jobs() })
	return all
}

// describe returns the document of a remote. The argument jobs holds all jobs of the cluster.
func (h *remoteHandlers) describe(r *fsm.Remote, jobs []*fsm.Job) client.RemoteInfo {
	info := client.RemoteInfo{Revision: remoteRevision(r), UpdatedAt: jobstatus.TimeOf(r.Updated), Jobs: []client.RemoteJob{}}
	var err error
	info.Definition, err = h.remotes.Definition(r)
	if err != nil {
		info.Definition, info.Problem = client.RemoteDefinition{Name: r.Name}, err.Error()
	}
	for _, job := range jobs {
		if job.Uses(r) {
			info.Jobs = append(info.Jobs, client.RemoteJob{ID: job.ID, State: job.ShownState(), Finished: job.Done()})
		}
	}
	return info
}

// remoteRevision returns the entity tag of a remote's definition.
func remoteRevision(r *fsm.Remote) string { return `"` + strconv.FormatUint(r.Revision, 10) + `"` }

// current returns a response with the named remote as it is now.
func (h *remoteHandlers) current(name string, changed []string) (*response, error) {
	r, err := h.find(name)
	if err != nil {
		return nil, err
	}
	return &response{document: &client.Remote{RemoteInfo: h.describe(r, h.jobs()), Changed: changed}, etag: remoteRevision(r)}, nil
}

func (h *remoteHandlers) list(context.Context, *request) (*response, error) {
	var all []*fsm.Remote
	h.state.Read(func(state *fsm.State) { all = state.Remotes() })
	list, jobs := &client.RemoteList{Remotes: []client.RemoteInfo{}}, h.jobs()
	for _, r := range all {
		list.Remotes = append(list.Remotes, h.describe(r, jobs))
	}
	return &response{document: list}, nil
}

func (h *remoteHandlers) show(_ context.Context, in *request) (*response, error) {
	return h.current(in.PathValue("name"), nil)
}

func (h *remoteHandlers) add(ctx context.Context, in *request) (*response, error) {
	var d client.RemoteDefinition
	if err := decode(in.body, &d); err != nil {
		return nil, err
	}
	cmd, _, err := h.remotes.Put(nil, d)
	if err != nil {
		return nil, err
	}
	if err := h.proposer.propose(ctx, in, "remote-add", d.Name, cmd); err != nil {
		return nil, h.explain(d.Name, "add", err)
	}
	h.log.Info("remote added", "remote", d.Name, "by", in.caller)
	out, err := h.current(d.Name, nil)
	if err != nil {
		return nil, err
	}
	out.status, out.location = http.StatusCreated, remotesPath+"/"+url.PathEscape(d.Name)
	return out, nil
}

// edit replaces a remote's definition. If-Match must name the revision that the edit is based on,
// so that concurrent edits are not lost.
func (h *remoteHandlers) edit(ctx context.Context, in *request) (*response, error) {
	name, match := in.PathValue("name"), in.Header.Get("If-Match")
	if match == "" {
		return nil, problemf(http.StatusPreconditionRequired, client.CodeNoRevision, "missing revision",
			"missing If-Match header: send the ETag of the remote, or * to overwrite any revision")
	}
	if in.replay != nil {
		return h.current(name, strings.Fields(string(in.replay.Answer)))
	}
	var d client.RemoteDefinition
	if err := decode(in.body, &d); err != nil {
		return nil, err
	}
	old, err := h.find(name)
	if err != nil {
		return nil, err
	}
	if d.Name != name {
		return nil, InvalidRemote(fmt.Errorf("the name must be %q, because a remote cannot be renamed", name))
	}
	cmd, changed, err := h.remotes.Put(old, d)
	switch {
	case err == nil && len(changed) == 0:
		// Nothing changes. This also happens when a client retries an edit whose response was lost.
		return h.current(name, nil)
	case match != "*" && match != remoteRevision(old):
		return nil, h.explain(name, "edit", fsm.ErrRemoteChanged)
	case err != nil:
		return nil, err
	}
	cmd.Base = old.Revision
	if in.idempotency != nil {
		in.idempotency.savedResponse = []byte(strings.Join(changed, " "))
	}
	if err := h.proposer.propose(ctx, in, "remote-edit", name+" "+strings.Join(changed, ","), cmd); err != nil {
		return nil, h.explain(name, "change the store of", err)
	}
	h.log.Info("remote changed", "remote", name, "fields", changed, "by", in.caller)
	return h.current(name, changed)
}

func (h *remoteHandlers) remove(ctx context.Context, in *request) (*response, error) {
	name := in.PathValue("name")
	if err := h.proposer.propose(ctx, in, "remote-rm", name, fsm.RemoveRemote{Name: name}); err != nil {
		return nil, h.explain(name, "remove", err)
	}
	h.log.Info("remote removed", "remote", name, "by", in.caller)
	return &response{document: &client.Created{ID: name}}, nil
}

// test checks a remote from the leader. A test that writes is recorded in the history.
func (h *remoteHandlers) test(ctx context.Context, in *request) (*response, error) {
	var test client.RemoteTest
	if err := decodeOptional(in.body, &test); err != nil {
		return nil, err
	}
	r, err := h.find(in.PathValue("name"))
	if err != nil {
		return nil, err
	}
	if test.Write {
		if err := h.proposer.propose(ctx, in, "remote-test", r.Name+":"+test.Bucket+"/"+test.Prefix, nil); err != nil {
			return nil, err
		}
	}
	return h.runTest(ctx, r, test)
}

// testUnsaved checks the remote in the request's body, and stores nothing.
func (h *remoteHandlers) testUnsaved(ctx context.Context, in *request) (*response, error) {
	var d client.RemoteDefinition
	if err := decode(in.body, &d); err != nil {
		return nil, err
	}
	cmd, _, err := h.remotes.Put(nil, d)
	if err != nil {
		return nil, err
	}
	h.log.Info("testing an unsaved remote", "remote", d.Name, "by", in.caller)
	return h.runTest(ctx, &fsm.Remote{Name: cmd.Name, Store: cmd.Store, Sealed: cmd.Sealed}, client.RemoteTest{})
}

func (h *remoteHandlers) runTest(ctx context.Context, r *fsm.Remote, test client.RemoteTest) (*response, error) {
	result, err := h.remotes.Test(ctx, r, test)
	if err != nil {
		return nil, err
	}
	result.Node = h.node
	return &response{document: result}, nil
}

// explain converts the rejection of a command to a problem that names the remote. The argument
// action completes the phrase "cannot ... the remote".
func (h *remoteHandlers) explain(name, action string, err error) error {
	switch {
	case errors.Is(err, fsm.ErrLevel):
		return problemOf(&fsm.LevelError{What: "storing remotes in the cluster"})
	case errors.Is(err, fsm.ErrNoRemote):
		return noRemoteProblem(name)
	case errors.Is(err, fsm.ErrRemoteExists):
		return problemWith(http.StatusConflict, client.CodeRemoteExists, "a remote with this name already exists",
			message.New("api.remote_exists",
				"the cluster already has a remote named %q; change it with brigade ctl remote edit, or choose another name", name))
	case errors.Is(err, fsm.ErrRemoteChanged):
		return problemWith(http.StatusPreconditionFailed, client.CodeOutdated, "the remote was modified concurrently",
			message.New("api.remote_changed", "remote %q has changed since you read it; read it again", name))
	case errors.Is(err, fsm.ErrTooManyRemotes):
		return problemf(http.StatusConflict, client.CodeConflict, "too many remotes", "a cluster can have at most %d remotes; remove one first", fsm.MaxRemotes)
	case errors.Is(err, fsm.ErrRemoteInUse):
		return problemf(http.StatusConflict, client.CodeRemoteInUse, "an unfinished job uses the remote",
			"cannot %s remote %q while unfinished jobs use it (%s); wait for them to finish, or remove them with brigade ctl rm",
			action, name, h.unfinishedJobs(name))
	}
	return err
}

// unfinishedJobs returns the IDs of the first few unfinished jobs that use a remote, for a message.
func (h *remoteHandlers) unfinishedJobs(name string) string {
	var ids []string
	if r, err := h.find(name); err == nil {
		for _, job := range h.jobs() {
			if !job.Done() && job.Uses(r) {
				ids = append(ids, job.ID)
			}
		}
	}
	if more := len(ids) - maxNamedJobs; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(ids[:maxNamedJobs], ", "), more)
	}
	return strings.Join(ids, ", ")
}
