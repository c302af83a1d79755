package jobservice

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/moved"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Stores returns the service through which this node's worker reaches the stores of jobs.
func (svc *Service) Stores() *job.Service {
	return &job.Service{Env: svc.Env, Host: svc, Spool: svc.Spool, Concurrency: svc.Concurrency}
}

// Unseal implements job.Host. A node has no credentials other than those in the state.
func (svc *Service) Unseal(j *fsm.Job) (job.Sides, fsm.Spec, error) {
	spec, err := svc.unsealSpec(j)
	if err != nil {
		return job.Sides{}, fsm.Spec{}, err
	}
	end := func(role store.Role, kept *fsm.Side) (*job.Side, error) {
		if kept == nil {
			return nil, nil
		}
		side, err := job.StoredSide(j, role, kept)
		if err != nil {
			return nil, err
		}
		side.ClusterJob = j.Root()
		if side.CustomerKey, err = job.SealingOf(svc.Sealer, j, side).OpenCustomerKey(kept); err != nil {
			return nil, err
		}
		if kept.Remote != "" {
			return side, svc.useRemote(side, kept)
		}
		if side.Credentials, err = job.SealingOf(svc.Sealer, j, side).Open(*kept); err != nil {
			return nil, err
		}
		return side, nil
	}
	var sides job.Sides
	if sides.Source, err = end(store.RoleSource, &spec.Source); err != nil {
		return job.Sides{}, fsm.Spec{}, err
	}
	sides.Destination, err = end(store.RoleDestination, spec.Destination)
	return sides, spec, err
}

// Openable returns an error if the job's credentials were sealed with a key that this node lacks,
// or if its remote is gone. The API calls it before resuming a job.
func (svc *Service) Openable(j *fsm.Job) error {
	_, _, err := svc.Unseal(j)
	if _, unreadable := errors.AsType[*remoteKeyError](err); unreadable || errors.Is(err, errRemoteGone) {
		return err
	}
	if errors.Is(err, keyring.ErrOtherKey) {
		return fmt.Errorf("the key that encrypted the credentials of job %s is missing; restore the old key file and restart the node, "+
			"or enter the credentials again with %s", j.ID, cmdline.New("ctl edit", j.ID))
	}
	return nil // Other errors may be temporary, and the job will report them.
}

// Adopt implements job.Host.
func (svc *Service) Adopt(ctx context.Context, j *fsm.Job, o *job.Opened) error {
	around, err := svc.surroundingsOf(ctx, j, o)
	if err != nil {
		return err
	}
	if o.Work.Move != nil {
		if why := svc.forbidsMove(""); why != "" {
			return errors.New(why)
		}
		if around.Opposed != "" { // The two were submitted at the same time.
			return errors.New(around.Opposed)
		}
		o.Work.Move.Forbids = svc.forbidsMove
	}
	if svc.forbidsLock(&o.Spec) {
		return &store.Error{Op: "open", Class: store.Misconfigured, Err: errors.New(lockForbidden)}
	}
	if o.Work.Requested != nil {
		o.Work.Requested.ForbidsLock = func() string {
			if svc.forbidsLock(&o.Spec) { // An admin may withdraw the permission while the job is open.
				return lockForbidden
			}
			return ""
		}
	}
	o.Work.Traffic = svc.Rates.Track(j, o.Sides)
	svc.Env.FindMoves(ctx, around.Directories, j, o.Preflight.Ends)
	o.Preflight.Ends.RetiredInode = svc.Env.FindRetired(ctx, around.Retired, &o.Preflight.Ends.Source)
	job.FindSourceAliases(ctx, around.Sources, o.Preflight.Ends)
	o.Preflight.List = svc.Env.Identify(ctx, job.LocalPaths{List: job.LocalPathsOf(&o.Spec).List}).List
	return svc.accountForMoves(ctx, j, o.Work, o.Preflight.Ends, around.Movers)
}

// accountForMoves makes a job aware of the objects that the cluster has moved to its destination.
func (svc *Service) accountForMoves(ctx context.Context, j *fsm.Job, work *transfer.Job, ends *fsm.Ends, movers []moved.Mover) error {
	if !moved.Concerns(work) {
		return nil
	}
	return moved.Accounting{Spool: svc.Spool, Job: j}.Account(ctx, work, ends, movers)
}

// opposesMove returns the reason why the job id must not move objects between ends, or "". Finished
// moves count too, because they can be run again.
func (svc *Service) opposesMove(id string, ends *fsm.Ends) string {
	var jobs []*fsm.Job
	svc.Machine.Read(func(s *fsm.State) { jobs = s.AllJobs(id) })
	others := map[string][]*fsm.Ends{}
	for _, j := range jobs {
		if j.Limits.Move && j.Root() != id {
			others[j.Root()] = append(others[j.Root()], j.Ends, job.LocateStored(svc.Env.Stores, j))
		}
	}
	if other := moved.Opposite(ends, others); other != "" {
		return "job " + other + " moves objects in the opposite direction, so both could delete the same data; remove it first"
	}
	return ""
}

// guardTTL is how long the result of guardWithoutRecords is cached.
const guardTTL = time.Second

// guardWithoutRecords replaces fsm.Job.Guard in a plan. It returns a function like fsm.Guard.KeepReason.
func (svc *Service) guardWithoutRecords(j *fsm.Job) func(key string) string {
	var mu sync.Mutex
	var guard *fsm.Guard
	var checked time.Time
	id := cmp.Or(j.Owner, j.ID)
	return func(key string) string {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(checked) < guardTTL {
			return guard.KeepReason(key)
		}
		var jobs []*fsm.Job
		svc.Machine.Read(func(s *fsm.State) { // Siblings never share a destination.
			jobs = slices.DeleteFunc(s.AllJobs(j.Parent), func(other *fsm.Job) bool { return yieldsDestination(s, other) })
		})
		ends := map[string]*fsm.Ends{}
		for _, other := range jobs {
			ends[other.ID] = job.LocateStored(svc.Env.Stores, other)
		}
		if ends[id] == nil {
			ends[id] = job.LocateStored(svc.Env.Stores, j)
		}
		guard, checked = fsm.GuardAmong(id, ends), time.Now()
		return guard.KeepReason(key)
	}
}

// yieldsDestination reports whether a job may let others delete at its destination although it still exists.
func yieldsDestination(s *fsm.State, j *fsm.Job) bool {
	return j.Limits.Move || s.Job(j.Root()).Cutover().Ready != 0
}

// errMustReopen means that an edit cannot be applied to stores that are already open.
var errMustReopen = errors.New("the edit changes more than limits and credentials, so the stores must be reopened")

// Renew applies a job's edited credentials, or those of its edited remotes, to its open stores, so
// that later requests are signed with them. It returns an error if the edit requires reopening the
// stores.
func (svc *Service) Renew(before []byte, j *fsm.Job, opened *transfer.Job) error {
	was := &fsm.Job{ID: j.ID, Nonce: j.Nonce, Spec: before}
	old, err := svc.unsealSpec(was)
	if err != nil {
		return err
	}
	sides, spec, err := svc.Unseal(j)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(job.DiffSpecs(old, spec), func(diff job.Difference) bool { return !job.EditableWhileRunning(diff.Key, &spec) }) {
		return errMustReopen
	}
	if !sameCustomerKey(&old.Source, &spec.Source) || !sameCustomerKey(old.Destination, spec.Destination) {
		return errMustReopen
	}
	if !sameSecrets(&old.Source, &spec.Source) {
		if err := errors.Join(renewStore(opened.Source, sides.Source), svc.Env.RenewList(opened.List, spec, sides.Source)); err != nil {
			return err
		}
	}
	if !sameSecrets(old.Destination, spec.Destination) {
		if err := renewStore(opened.Destination, sides.Destination); err != nil {
			return err
		}
	}
	// Running tasks now have the new keys, but an open store keeps its connection and its role.
	if !svc.sameRoute(sides.Source, &old.Source) || !svc.sameRoute(sides.Destination, old.Destination) {
		return errMustReopen
	}
	return nil
}

// sameSecrets reports whether two versions of a side, which may be nil, have the same sealed values.
func sameSecrets(before, now *fsm.Side) bool {
	return now == nil || maps.EqualFunc(before.Sealed, now.Sealed, bytes.Equal) && bytes.Equal(before.RemoteSealed, now.RemoteSealed)
}

// sameCustomerKey is like sameSecrets for the customer key, which an open store cannot replace.
func sameCustomerKey(before, now *fsm.Side) bool {
	return now == nil || bytes.Equal(before.Sealed[job.FieldCustomerKey], now.Sealed[job.FieldCustomerKey])
}

func renewStore(st any, side *job.Side) error {
	r, ok := st.(store.Renewer)
	if !ok {
		return errMustReopen
	}
	return r.Renew(context.Background(), side.Credentials)
}

// sameRoute reports whether a side, which may be nil, has the connection settings and the role that
// it had before an edit.
func (svc *Service) sameRoute(now *job.Side, before *fsm.Side) bool {
	if now == nil {
		return true
	}
	old := job.Side{Role: now.Role, At: now.At}
	if before.Remote != "" && svc.useRemote(&old, before) != nil {
		return false
	}
	return old.Connection == now.Connection && old.AssumeRole == now.AssumeRole
}

// LogLostKeys logs an error for each job whose credentials were sealed with a key that this node
// lacks, as happens when a data directory is moved without its key file.
func (svc *Service) LogLostKeys(keyFile string) {
	var jobs []*fsm.Job
	svc.Machine.Read(func(s *fsm.State) { jobs = s.Jobs() })
	for _, job := range jobs {
		if _, _, err := svc.Unseal(job); errors.Is(err, keyring.ErrOtherKey) {
			svc.Replica.Logger.Error("the key that encrypted the job's credentials is missing; the data directory was probably moved without it",
				"job", job.ID, "cure", fmt.Sprintf("stop the node and restore the old key file to %s, or enter the "+
					"credentials again with %s", keyFile, cmdline.New("ctl edit", job.ID)))
		}
	}
}

// EventScope returns the events that concern a watching job.
func (svc *Service) EventScope(j *fsm.Job) (change.Scope, error) {
	return job.EventScope(svc.Env.Stores, j)
}
