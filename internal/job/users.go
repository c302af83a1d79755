package job

import (
	"cmp"
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/users"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// UsersOptions holds what SurveyUsers needs besides the job's sides and spec.
type UsersOptions struct {
	Stored   *fsm.Job // the job's state; nil if it has not run
	Buckets  []fsm.BucketPair
	Plan     bool // see users.Config
	Released bool // the run ends the protection of the destination
	// Switches is the result of fsm.SwitchRecords.
	Switches []fsm.Destination
}

// SurveyUsers calls users.Survey for a migration of a whole server. It returns nil for any other job, which
// has no reason to read the source's secrets.
func (a *Env) SurveyUsers(ctx context.Context, s Sides, spec fsm.Spec, opts UsersOptions) *fsm.Users {
	if spec.Type != fsm.TypeCopy || !spec.Migration.Users && spec.Buckets.LateSettings != fsm.LateAtCutover {
		return nil
	}
	cfg, closeStores := a.usersConfig(ctx, s, spec, opts)
	defer closeStores()
	return users.Survey(ctx, cfg)
}

// InstallUsers takes the step migration.Users of j's open attempt. j.BucketRecords must hold its
// fsm.SwitchRecords.
func (a *Env) InstallUsers(ctx context.Context, host Host, j *fsm.Job, children []*fsm.Job, propose func(context.Context, fsm.Command) error) error {
	s, spec, err := host.Unseal(j)
	if err != nil {
		return err
	}
	opts := UsersOptions{Stored: j, Switches: j.BucketRecords}
	for _, child := range children {
		if child.Child.Listed() {
			opts.Buckets = append(opts.Buckets, child.Child.Bucket)
		}
	}
	cfg, closeStores := a.ForJob(j.ID).usersConfig(ctx, s, spec, opts)
	defer closeStores()
	return users.Install(ctx, cfg, func(u fsm.Users) error {
		u.Attempt = j.Attempt.Began
		return propose(ctx, fsm.SetUsers{Job: j.ID, Nonce: j.Nonce, Revision: j.Revision, Users: u})
	})
}

func (a *Env) usersConfig(ctx context.Context, s Sides, spec fsm.Spec, opts UsersOptions) (_ users.Config, closeStores func()) {
	cfg := users.Config{
		Spec: spec.Migration, Plan: opts.Plan, Buckets: opts.Buckets,
		ListBuckets: func(ctx context.Context) ([]store.Bucket, error) { return a.ListBuckets(ctx, s.Destination) },
	}
	if j := opts.Stored; j != nil && j.Users != nil {
		cfg.Stored, cfg.Switched = *j.Users, j.Users.Ever && j.Cutover().Ready != 0 && !opts.Released
	}
	if back := a.reversalOf(s, spec, opts.Switches, opts.Buckets); back != nil {
		cfg.AtSwitch = back.Identities
		cfg.GoesBack = func(context.Context) bool { return true }
	} else if s.areServers() {
		cfg.GoesBack = func(ctx context.Context) bool { return a.destinationIsOlder(ctx, s, opts.Buckets) }
	}
	source, destination := a.openServer(ctx, s.Source), a.openServer(ctx, s.Destination)
	cfg.Source, cfg.Destination = source.callAdmin, destination.callAdmin
	cfg.TrySource, cfg.TryDestination = source.tryKey, destination.tryKey
	return cfg, func() { source.close(); destination.close() }
}

// serverClient sends and retries the requests that concern a whole server.
type serverClient struct {
	env   *Env
	store store.Destination // nil unless the server has the S3 API
	err   error             // the error of opening the store, which every request returns
}

func (a *Env) openServer(ctx context.Context, s *Side) serverClient {
	if s.At.Scheme != "s3" {
		return serverClient{}
	}
	cfg := s.InBucket(AnyBucket, "").Config()
	cfg.Concurrency, cfg.Endpoint = users.Concurrency, s.endpoint()
	opened, err := a.openStore(ctx, cfg)
	if err != nil {
		return serverClient{err: err}
	}
	return serverClient{env: a, store: opened}
}

// OpenAdmin returns a function that sends requests to the admin API of a side's server, and one that
// releases its connections.
func (a *Env) OpenAdmin(ctx context.Context, s *Side) (call users.Server, done func()) {
	server := a.openServer(ctx, s)
	return server.callAdmin, server.close
}

func (c serverClient) close() {
	if c.store != nil {
		_ = c.store.Close() // no object was written
	}
}

func (c serverClient) callAdmin(ctx context.Context, r store.AdminRequest) (body []byte, err error) {
	caller, ok := c.store.(store.AdminCaller)
	if !ok {
		return nil, cmp.Or(c.err, errors.ErrUnsupported)
	}
	err = c.env.Retry(ctx, func() (err error) {
		body, err = caller.CallAdmin(ctx, r)
		return err
	})
	return body, err
}

func (c serverClient) tryKey(ctx context.Context, trial store.KeyTrial) (result store.KeyResult) {
	if tester, ok := c.store.(store.AccessTester); ok {
		_ = c.env.Retry(ctx, func() (err error) { // A failed trial is inconclusive.
			result, err = tester.TryKey(ctx, trial)
			return err
		})
	}
	return result
}
