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

// InstallUsers takes the step migration.Users of j's open attempt.
func (a *Env) InstallUsers(ctx context.Context, host Host, j *fsm.Job, children []*fsm.Job, propose func(context.Context, fsm.Command) error) error {
	s, spec, err := host.Unseal(j)
	if err != nil {
		return err
	}
	opts := UsersOptions{Stored: j}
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
	var closeSource, closeDestination func()
	cfg.Source, closeSource = a.openAdmin(ctx, s.Source)
	cfg.Destination, closeDestination = a.openAdmin(ctx, s.Destination)
	return cfg, func() { closeSource(); closeDestination() }
}

// openAdmin opens the admin API of a whole server. If that fails, every request returns the error.
func (a *Env) openAdmin(ctx context.Context, s *Side) (_ users.Server, closeStore func()) {
	var st store.Destination
	var err error
	closeStore = func() {}
	if s.At.Scheme == "s3" {
		cfg := s.InBucket(anyBucket, "").Config()
		cfg.Concurrency, cfg.Endpoint = users.Concurrency, s.endpoint()
		if st, err = a.openStore(ctx, cfg); err == nil {
			closeStore = func() { _ = st.Close() } // no object was written
		}
	}
	return func(ctx context.Context, r store.AdminRequest) (body []byte, _ error) {
		caller, ok := st.(store.AdminCaller)
		if err != nil || !ok {
			return nil, cmp.Or(err, errors.ErrUnsupported)
		}
		failure := a.retry(ctx, func() (err error) {
			body, err = caller.CallAdmin(ctx, r)
			return err
		})
		return body, failure
	}, closeStore
}
