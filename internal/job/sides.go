package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup"
	"github.com/bucketbrigade/brigade/internal/job/survey"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// Side is a job's source or destination, with its location and credentials.
type Side struct {
	Role        store.Role
	At          store.Location // in canonical form
	Credentials store.Credentials
	// CredentialFiles reads Credentials again. It is nil unless they come from file: references. A
	// cluster stores the values instead, so its nodes never read a file that a job names.
	CredentialFiles store.CredentialFiles
	CustomerKey     store.CustomerKey // for SSE-C; "" if there is none
	// ClusterJob is the ID of the cluster's job that the side belongs to, or "". Errors use it to
	// give advice.
	ClusterJob string
	// Region is the region in which the server lists the bucket of a child job, or "". It may differ
	// from that of At, which stays as the user wrote it, because credentials are bound to it.
	Region string

	// Remote is the name of the remote that At was resolved from, or "". A remote supplies the
	// credentials and the fields below, and none of them is stored with the job.
	Remote        string
	Connection    store.Connection
	AssumeRole    store.AssumeRole
	selfContained bool // see store.Config.SelfContained

	// Name is the key under At that the copy of a single object gets, or "" if copies keep their keys.
	Name string

	needs sideNeeds // see Sides.For
}

// Config returns the part of a store's configuration that the side determines.
func (s *Side) Config() store.Config {
	return store.Config{
		Location: s.located(), Role: s.Role, Credentials: s.Credentials, CredentialFiles: s.CredentialFiles, Connection: s.Connection, AssumeRole: s.AssumeRole,
		CustomerKey:   s.CustomerKey,
		SelfContained: s.selfContained,
	}
}

// WrapError adds the side's role and location to an error from its store. It returns nil if err is
// nil.
func (s *Side) WrapError(err error) error {
	if err == nil {
		return nil
	}
	return Sides{Source: s}.MarkWrongKey(&sideError{s, err})
}

// Sides holds a job's source and destination. Destination is nil for a list job.
type Sides struct {
	Source      *Side
	Destination *Side

	keys []byte // see conf.Filter.Keys
}

// CredentialSource returns the credentials for a source or destination. prefix is the prefix of the
// environment variables that apply to it.
type CredentialSource func(job *conf.Job, side string, s conf.Side, prefix string) (store.Credentials, error)

// ParseSides parses the source and destination URLs, and checks that they can be used together.
// The argument unchanged is true for an edit that keeps both locations.
func (a *Env) ParseSides(ctx context.Context, job *conf.Job, credentials CredentialSource, unchanged bool) (Sides, error) {
	s := Sides{keys: job.Filter.Keys}
	var err error
	if s.Source, err = a.sideOf(job, store.RoleSource, job.Source, "BRIGADE_SRC_", credentials); err != nil {
		return Sides{}, err
	}
	if err := a.checkListRemote(job, s.Source); err != nil {
		return Sides{}, err
	}
	if err := a.addSourceOptions(job, s.Source); err != nil {
		return Sides{}, err
	}
	if err := checkPointInTime(job, s.Source); err != nil {
		return Sides{}, err
	}
	if err := checkWatchedSource(job, s.Source); err != nil {
		return Sides{}, err
	}
	if err := checkMovedSource(job, s.Source); err != nil {
		return Sides{}, err
	}
	if job.Type == fsm.TypeList {
		return s, nil
	}
	if s.Destination, err = a.sideOf(job, store.RoleDestination, job.Destination, "BRIGADE_DST_", credentials); err != nil {
		return Sides{}, err
	}
	if err := a.addDestinationOptions(job, s.Destination); err != nil {
		return Sides{}, err
	}
	if err := setName(job, s.Destination); err != nil {
		return Sides{}, err
	}
	if job.Buckets.All {
		return s, checkServers(a.Stores, job, s)
	}
	spec := SpecOf(a.Stores, job, s)
	spec.Filter.Patterns = job.Filter.Patterns // A job without patterns stores no dialect, but the advice needs it.
	if err := a.checkOverlap(ctx, s, spec, unchanged); err != nil {
		return Sides{}, exitcode.UsageError(err)
	}
	return s, nil
}

// ResolveDestination parses a job's destination and resolves its credentials, for callers that have
// no source.
func (a *Env) ResolveDestination(job *conf.Job) (*Side, error) {
	return a.sideOf(job, store.RoleDestination, job.Destination, "BRIGADE_DST_", a.CredentialsOf)
}

func (a *Env) sideOf(job *conf.Job, role store.Role, c conf.Side, prefix string, credentials CredentialSource) (*Side, error) {
	s, err := a.locateSide(job, role, c, prefix, credentials)
	if err != nil {
		return nil, err
	}
	return s, a.useCustomerKey(job, c, s)
}

// locateSide returns a side with its location and credentials.
func (a *Env) locateSide(job *conf.Job, role store.Role, c conf.Side, prefix string, credentials CredentialSource) (*Side, error) {
	key := string(role) + ".url"
	if isConnectionString(c.URL) {
		const problem = "connection strings and secrets are not supported in this location; " +
			"use brigade remote add, or write ./ before a path"
		return nil, exitcode.UsageError(job.Fail(key, problem, ""))
	}
	if s, err := a.remoteSideOf(job, role, c, prefix); s != nil || err != nil {
		return s, err
	}
	at, err := parseLocation(role, c.URL)
	if err != nil {
		if advice := a.foreignRemote(c.URL); advice != "" {
			return nil, exitcode.UsageError(job.Fail(key, advice, ""))
		}
		hint, isTypo := a.missingRemote(c.URL)
		if isTypo {
			return nil, exitcode.UsageError(job.Fail(key, hint+"; add the remote, or start a local path with ./", ""))
		}
		if hint != "" {
			err = fmt.Errorf("%w; %s", err, hint)
		}
		return nil, exitcode.UsageError(keepWildcard(err, job.Fail(key, err.Error(), "a URL such as s3://BUCKET/PREFIX/, or a path")))
	}
	if why := a.remoteLookalike(c.URL, at); why != "" && a.RejectLookalikes {
		return nil, exitcode.UsageError(job.Fail(key, cmp.Or(a.foreignRemote(c.URL), a.lookalikeText(c.URL, why)), ""))
	}
	at = maskSecretHeaders(at)
	if err := a.validateSide(job, role, at); err != nil {
		return nil, exitcode.UsageError(job.Fail(key, err.Error(), ""))
	}
	if role == store.RoleDestination && a.Stores[at.Scheme].SourceOnly {
		return nil, exitcode.UsageError(job.Fail(key, at.Scheme+" can only be used as a source", "a writable store"))
	}
	creds, err := credentials(job, string(role), c, prefix)
	if err != nil {
		return nil, err
	}
	return &Side{Role: role, At: Canonical(at), Credentials: creds, CredentialFiles: credentialFiles(job, string(role), c)}, nil
}

// parseLocation parses a location that the user typed. It ignores warnings, which ResolveUserSides prints.
func parseLocation(role store.Role, text string) (store.Location, error) {
	for _, err := range checkLocation(role, text) {
		if err != nil && !store.IsWarning(err) {
			return store.Location{}, err
		}
	}
	return store.Parse(text)
}

// OpenedSide is a source or destination whose store has been opened and checked.
type OpenedSide struct {
	Store    store.Destination
	Bucket   *survey.Bucket // reads the settings of the store's bucket
	at       store.Location
	clock    time.Time          // the store's time; zero if it does not report one
	askedAt  time.Time          // local time at the midpoint of the request that returned clock
	single   *string            // the object's key, if the source is a single object
	Place    *mount.Identity    // nil if the location is the same on every machine
	unlisted bool               // the store denies listing
	snapshot *versions.Snapshot // the source at the time that the job key at gives; nil without that key
	// versioning holds the facts about the versioning of a bucket that has a snapshot.
	versioning fsm.BucketFacts
	retry      func(ctx context.Context, operation func() error) error
}

// sideError is an error from a job's source or destination.
type sideError struct {
	side *Side
	err  error
}

// Error returns a message with the side's role, its URL and the cause. Secrets in URLs are
// redacted, because users other than the job's author may see it.
func (e *sideError) Error() string {
	if list, ok := errors.AsType[*listAccessError](e.err); ok {
		return list.Error()
	}
	place := remote.Place(e.side.At)
	if errors.Is(e.err, store.ErrNoCredentials) {
		return e.noCredentials(place)
	}
	why := e.err.Error()
	if of, ok := errors.AsType[*store.Error](e.err); ok && of.Key == "" {
		why = of.Plain()
		if advised, ok := errors.AsType[*adviceError](e.err); ok {
			why += "; " + advised.advice
		}
	}
	// The status of a cluster's job shows this error, but not the warning in the node's log.
	if ignored := s3.Ignored(context.Background(), e.side.Config()); ignored != "" {
		why += "; " + ignored
	}
	if strings.HasPrefix(why, string(e.side.Role)) {
		return store.RedactURLs(why)
	}
	if strings.Contains(why, place) {
		return store.RedactURLs(fmt.Sprintf("%s: %s", e.side.Role, why))
	}
	return store.RedactURLs(fmt.Sprintf("%s %s: %s", e.side.Role, place, why))
}

// noCredentials returns a message that explains how to supply credentials, including any
// alternatives that the provider supports.
func (e *sideError) noCredentials(place string) string {
	if name := e.side.Remote; name != "" {
		return fmt.Sprintf("no credentials for the %s %s: edit remote %s to give it an access key and a secret key", e.side.Role, place, name)
	}
	prefix := "BRIGADE_DST_"
	if e.side.Role == store.RoleSource {
		prefix = "BRIGADE_SRC_"
	}
	text := fmt.Sprintf("no credentials for the %s %s: set %sACCESS_KEY and %sSECRET_KEY, or add credentials to the job file",
		e.side.Role, place, prefix, prefix)
	if id := e.side.ClusterJob; id != "" {
		role := string(e.side.Role)
		text = fmt.Sprintf("no credentials for the %s %s: add them with %s", role, place,
			cmdline.New("ctl edit", id).With("--set", role+".access_key=env:AK", "--set", role+".secret_key=env:SK"))
	}
	if of, ok := errors.AsType[*store.Error](e.err); ok && of.Hint != "" {
		text += "; " + of.Hint
	}
	return text
}

// Unwrap returns the underlying error.
func (e *sideError) Unwrap() error { return e.err }

// Side returns "source" or "destination", for the node's preflight check.
func (e *sideError) Side() string { return string(e.side.Role) }

// Diagnose returns the facts that a node reports beside the message, or nil if there are none.
func (e *sideError) Diagnose() *fsm.Diagnosis {
	code, advice := remote.WrongKeyCode(e.err), bucketsetup.AdviceOf(e.err)
	if errors.Is(e.err, store.ErrWildcard) {
		code = reasoncode.Wildcard
	}
	if code == "" && advice == nil {
		return nil
	}
	return &fsm.Diagnosis{Codes: reasoncode.Join(code), Side: e.Side(), Advice: advice}
}

// OpenSide opens a store and checks that it is usable. Errors include the side's role, its URL, the
// cause and any hint for fixing it.
func (a *Env) OpenSide(ctx context.Context, s *Side, nonce string, concurrency int) (*OpenedSide, error) {
	o, err := a.newOpenedSide(ctx, s, nonce, concurrency)
	if err != nil {
		return nil, err
	}
	if err := o.checkOrClose(ctx, s); err != nil {
		return nil, err
	}
	return o, nil
}

// newOpenedSide opens the store of a side without checking it.
func (a *Env) newOpenedSide(ctx context.Context, s *Side, nonce string, concurrency int) (*OpenedSide, error) {
	cfg := s.Config()
	cfg.Nonce, cfg.Concurrency, cfg.Endpoint = nonce, concurrency, s.endpoint()
	st, err := a.openStore(ctx, cfg)
	if err != nil {
		return nil, s.WrapError(err)
	}
	bucket := survey.NewBucket(st, a.Retry)
	bucket.Tiers = a.Tiers
	return &OpenedSide{Store: st, Bucket: bucket, at: s.At, retry: a.Retry}, nil
}

// checkOrClose checks that the store of s is usable, and closes it if not.
func (o *OpenedSide) checkOrClose(ctx context.Context, s *Side) error {
	if err := o.check(ctx, s.Role, s.needs); err != nil {
		return s.WrapError(errors.Join(err, o.Store.Close()))
	}
	return nil
}

func (o *OpenedSide) check(ctx context.Context, role store.Role, needs sideNeeds) error {
	if needs.at != 0 {
		if err := o.openSnapshot(ctx, time.Unix(0, needs.at)); err != nil {
			return err
		}
	}
	if s, ok := o.Store.(store.SingleAssumer); ok && needs.moved {
		o.single = new(s.AssumeSingle())
	} else if s, ok := o.Reader().(store.SingleObjectSource); ok && role == store.RoleSource {
		var key string
		var single bool
		err := o.retry(ctx, func() (err error) {
			key, single, err = s.Single(ctx)
			if finder, ok := s.(store.SingleVersionSource); ok && needs.noReading && store.IsDenied(err) {
				key, single, err = finder.SingleIf(func(key string) error {
					_, err := o.statOnce(ctx, key, needs)
					return err
				})
			}
			return err
		})
		if err != nil {
			err = o.tryDirectory(ctx, err, needs)
		}
		if err != nil {
			return err
		}
		if single {
			o.single = &key
			err = o.rejectFolderMarker(ctx, key, needs)
		} else if needs.deleted {
			err = o.findDeletedSingle(ctx)
		}
		if err != nil {
			return err
		}
	}
	err := o.retryCheck(ctx, needs, func() error {
		before := time.Now()
		clock, err := o.Store.Check(ctx)
		if err != nil {
			return err
		}
		o.clock, o.askedAt = clock, before.Add(time.Since(before)/2)
		return nil
	})
	if _, creates := o.Store.(store.BucketCreator); creates && needs.mayCreate && isMissingBucket(err) {
		return withAdvice(err, "to create the bucket, use --create-bucket (job key buckets.create)")
	}
	if err := o.excuseDenied(err, needs); err != nil {
		return err
	}
	return o.identify(ctx)
}

// rejectFolderMarker returns an error if the source is an empty object and there is also a
// directory with the same name. Some tools create such objects as directory markers. The user
// almost certainly means the directory, and would otherwise copy just one empty object.
func (o *OpenedSide) rejectFolderMarker(ctx context.Context, key string, needs sideNeeds) error {
	var object store.Object
	err := o.retry(ctx, func() (err error) {
		object, err = o.statOnce(ctx, key, needs)
		return err
	})
	if err != nil || object.Size != 0 || object.Kind != store.KindObject || o.Store.Abilities().HasDirectories() {
		return err
	}
	folder := key + "/"
	var page []store.Object
	err = o.retry(ctx, func() (err error) {
		l := o.Reader().List(store.ListOptions{From: store.Next(folder), To: key + "0", Page: 1}) // "0" comes after "/"
		page, err = l.Next(ctx)
		return errors.Join(ignoreEOF(err), l.Close())
	})
	if errors.Is(err, store.ErrListOrder) {
		return nil // the server cannot list from a key, and this check is not worth a full listing
	}
	if err != nil || len(page) == 0 || !strings.HasPrefix(page[0].Key, folder) {
		return ignoreDenied(err)
	}
	return &store.Error{
		Op: "check", Class: store.Misconfigured, Err: fmt.Errorf("%q is an empty object, and %q is a directory that contains objects", key, folder),
		Hint: `for the directory, end the URL with "/"; for the object, use its parent directory and name it in --files-from FILE`,
	}
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// identify sets o.Place if the location can resolve differently on different machines.
func (o *OpenedSide) identify(ctx context.Context) error {
	s, ok := o.Store.(store.Identifier)
	if !ok {
		return nil
	}
	id, err := s.Identity(ctx)
	o.Place = &id
	return err
}

// identity returns o.Place, or nil if o is nil.
func (o *OpenedSide) identity() *mount.Identity {
	if o == nil {
		return nil
	}
	return o.Place
}

// clockOffset returns the store's time minus the local time, or 0 if it is unknown.
func (o *OpenedSide) clockOffset() time.Duration {
	if o == nil || o.clock.IsZero() {
		return 0
	}
	return o.clock.Sub(o.askedAt)
}

// OpenedSides holds a job's opened source and destination. Destination is nil for a list job.
type OpenedSides struct {
	source      *OpenedSide
	Destination *OpenedSide
	choice      survey.Choice // set by TransferJob
	name        string        // the destination's Side.Name
}

// OpenSides opens and checks the source and destination. If both fail, it returns the source's error.
func (a *Env) OpenSides(ctx context.Context, s Sides, nonce string, concurrency int) (*OpenedSides, error) {
	if s.Destination != nil && s.Source.At.Scheme != "file" && s.Destination.At.Scheme != "file" {
		return a.openServers(ctx, s, nonce, concurrency)
	}
	src, err := a.OpenSide(ctx, s.Source, nonce, concurrency)
	if err != nil {
		return nil, err
	}
	if s.Destination == nil {
		return &OpenedSides{source: src}, nil
	}
	dst, err := a.OpenSide(ctx, s.Destination, nonce, concurrency)
	if err != nil {
		return nil, errors.Join(err, src.Store.Close())
	}
	return &OpenedSides{source: src, Destination: dst, name: s.Destination.Name}, nil
}

// openServers is OpenSides for two servers. It checks them at the same time, to save a round trip.
func (a *Env) openServers(ctx context.Context, s Sides, nonce string, concurrency int) (*OpenedSides, error) {
	src, err := a.newOpenedSide(ctx, s.Source, nonce, concurrency)
	if err != nil {
		return nil, err
	}
	checking, cancel := context.WithCancel(ctx)
	defer cancel()
	checked := make(chan error, 1)
	dst, dstErr := a.newOpenedSide(ctx, s.Destination, nonce, concurrency)
	if dstErr != nil {
		checked <- dstErr
	} else {
		go func() { checked <- store.CatchPanic(func() error { return dst.checkOrClose(checking, s.Destination) }) }()
	}
	if err := src.checkOrClose(ctx, s.Source); err != nil {
		cancel()
		if <-checked == nil {
			err = errors.Join(err, dst.Store.Close())
		}
		return nil, err
	}
	if err := <-checked; err != nil {
		return nil, errors.Join(err, src.Store.Close())
	}
	return &OpenedSides{source: src, Destination: dst, name: s.Destination.Name}, nil
}

// TierCache is the type of Env.Tiers.
type TierCache = survey.TierCache

// Buckets returns the readers of the buckets' settings.
func (s *OpenedSides) Buckets() survey.Pair {
	p := survey.Pair{Source: s.source.Bucket}
	if s.Destination != nil {
		p.Destination = s.Destination.Bucket
	}
	return p
}

// Survey returns the facts of the buckets, for the job that TransferJob built from s. stored is the
// job's state after earlier passes, or nil.
func (s *OpenedSides) Survey(ctx context.Context, spec fsm.Spec, stored *fsm.Job) *fsm.Survey {
	p := s.Buckets()
	if stored != nil {
		p.Previous = stored.Survey
	}
	return survey.Read(ctx, &spec, p, s.choice)
}

// Preflight returns the clock offsets, directory identities and locations that were found when the
// stores were opened.
func (s *OpenedSides) Preflight(stores store.Registry) protocol.Preflight {
	return protocol.Preflight{
		SourceClockOffset: s.source.clockOffset(), DestinationClockOffset: s.Destination.clockOffset(),
		Source: s.source.identity(), Destination: s.Destination.identity(), Ends: s.ends(stores),
	}
}

// Close closes the stores. It does nothing if s is nil.
func (s *OpenedSides) Close() error {
	if s == nil {
		return nil
	}
	err := s.source.Store.Close()
	if s.Destination != nil {
		err = errors.Join(err, s.Destination.Store.Close())
	}
	return err
}

// StoredSide returns the Side for a stored job's source or destination, without credentials.
func StoredSide(job *fsm.Job, role store.Role, kept *fsm.Side) (*Side, error) {
	at, err := store.Parse(kept.URL)
	if err != nil {
		return nil, fmt.Errorf("%s of job %s: %w", role, job.ID, err)
	}
	side := &Side{Role: role, At: Canonical(at), Remote: kept.Remote}
	if role == store.RoleDestination && kept.SingleKey != nil {
		side.Name = *kept.SingleKey
	}
	if c := job.Child; c != nil && role == store.RoleSource {
		side.Region = c.Bucket.Region
	} else if c != nil {
		side.Region = c.Bucket.DestinationRegion
	}
	return side, nil
}

// endpoint returns the name that identifies the store in metrics, or "" if s is nil.
func (s *Side) endpoint() string {
	if s == nil {
		return ""
	}
	return s.located().Endpoint()
}

// PreflightError returns the error for a store that a node could not check, with the error class
// that the node reported.
func PreflightError(class, reason string) error {
	return &scheduler.PreflightError{Class: class, Reason: reason}
}
