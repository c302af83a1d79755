// Package probe tests a store's settings, connection, credentials and permissions, and reports on
// each separately. It uses the providers' own requests, so that it sees what a job would see.
package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/internal/conformance"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// DefaultTimeout is the time limit for one operation if Options.Timeout is 0.
const DefaultTimeout = 15 * time.Second

// Options configures Run.
type Options struct {
	// Write also tests writes, multipart uploads and deletes, using new keys under the prefix.
	Write bool
	// Timeout limits each operation on the store.
	Timeout time.Duration
}

// prober holds the state of one run.
type prober struct {
	checks
	opts   Options
	stores store.Registry
	cfg    store.Config
	store  store.Destination // nil if the location has no bucket
	nonce  [16]byte          // part of the names of test objects
	left   []string

	refusesLocks bool // write nothing to a bucket with Object Lock
	// The remaining fields hold what the run has learned about the bucket.
	clockOffset   time.Duration // the server's clock minus this machine's
	wroteAny      bool
	versioned     bool
	keptVersions  bool         // versions of the test objects could not be removed
	probeObject   store.Object // the first test object, as it was read back
	standardClass store.StorageClass
}

// Run tests the store in cfg, whose location need not have a bucket. If ctx is canceled, Run still
// tries to delete what it has written.
func Run(ctx context.Context, stores store.Registry, cfg store.Config, opts Options) Result {
	p := newProber(stores, cfg, opts)
	result := p.result(ctx)
	if p.keptVersions {
		pattern := fmt.Sprintf("%s%s%x-*", wire.Folder(cfg.Location.Path), store.TempPrefix, p.nonce)
		result.Left = append(result.Left, "older versions of "+pattern+", because the bucket keeps versions")
	}
	return result
}

func newProber(stores store.Registry, cfg store.Config, opts Options) *prober {
	opts.Timeout = cmp.Or(opts.Timeout, DefaultTimeout)
	cfg.Role, cfg.Concurrency = store.RoleSource, 1
	if opts.Write {
		cfg.Role = store.RoleDestination
	}
	return &prober{checks: checks{}, opts: opts, stores: stores, cfg: cfg}
}

// result runs the checks.
func (p *prober) result(ctx context.Context) Result {
	p.run(ctx)
	if p.store != nil {
		_ = p.store.Close() // only releases connections
	}
	if ctx.Err() != nil {
		p.skip(message.New("probe.interrupted", "the test was interrupted"), order...)
	}
	failure := p.firstFailure()
	p.skip(message.New("probe.check_failed", "the %s check failed", failure), order...)
	result := Result{OK: failure == "" && ctx.Err() == nil, Left: p.left}
	for _, name := range order {
		result.Checks = append(result.Checks, p.checks[name])
	}
	return result
}

func (p *prober) run(ctx context.Context) {
	if p.cfg.Location.Bucket == "" && p.cfg.Location.Scheme != "file" {
		p.testService(ctx)
		return
	}
	err := p.call(ctx, func(ctx context.Context) error {
		opened, err := p.stores.Open(ctx, p.cfg)
		if err == nil {
			p.store = opened
		}
		return err
	})
	if err != nil {
		p.failBeforeRequest(err)
		return
	}
	reached, err := p.contact(ctx, func(ctx context.Context) error {
		now, err := p.store.Check(ctx)
		if !now.IsZero() {
			p.clockOffset = time.Until(now)
		}
		return err
	})
	if reached {
		p.testBucket(ctx, err)
	}
}

// call runs one operation with the timeout, and retries it like a job as long as the server
// responds. A network error is reported at once.
func (p *prober) call(ctx context.Context, op func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, p.opts.Timeout, fmt.Errorf("no response within %v", p.opts.Timeout))
	defer cancel()
	var last error
	stopped := conformance.Retry(ctx, func() error {
		last = op(ctx)
		if cause := wire.CauseOf(last); conformance.HasResponse(last) || cause == wire.CauseCorrected || cause == wire.CauseRenewed {
			return last
		}
		return nil
	})
	return cmp.Or(last, stopped)
}

// failBeforeRequest records an error that occurred before any request was sent to the store.
func (p *prober) failBeforeRequest(err error) {
	setKeys := message.New("probe.set_keys", "set the remote's --access-key and --secret-key")
	_, classified := errors.AsType[*store.Error](err) // errors in the location are not
	switch {
	case errors.Is(err, store.ErrNoBucketList):
		p.fail(ListBuckets, err, nil)
	case !classified, store.ClassOf(err) == store.Misconfigured && !errors.Is(err, store.ErrNoCredentials):
		p.fail(Settings, err, message.New("probe.fix_settings", "correct the location or the remote's settings"))
		return
	default:
		p.fail(Credentials, err, setKeys)
	}
	p.pass(Settings, &message.Message{Text: remote.Place(p.cfg.Location)})
}

// isDenied reports whether err means that a permission is missing, as opposed to credentials that
// are invalid. Both have class Auth.
func isDenied(err error) bool {
	switch wire.CauseOf(err) {
	case wire.CauseRights, wire.CauseMaybeRights, wire.CauseUnknownCode:
		return store.ClassOf(err) == store.Auth
	}
	return store.IsDenied(err)
}

func isRejected(err error) bool { return store.ClassOf(err) == store.Auth && !isDenied(err) }

// record records the outcome of a permission check, and reports whether it passed. A success also
// confirms the credentials and the bucket.
func (p *prober) record(ctx context.Context, name string, err error, detail *message.Message) bool {
	switch {
	case err == nil:
		p.pass(name, detail)
		p.confirmCredentials()
		if name != ListBuckets {
			p.pass(Bucket, &message.Message{Text: p.cfg.Location.Bucket})
		}
	case ctx.Err() != nil: // Run marks the check as skipped
	case isRejected(err):
		p.fail(Credentials, err, message.New("probe.check_credentials", "check the remote's credentials"))
		p.skip(message.New("probe.rejected", "the credentials were rejected"), name)
	case isDenied(err) && wire.CauseOf(err) != wire.CauseUnknownCode:
		cause, hint := describe(err)
		fix := p.grant(name)
		if wire.CauseOf(err) == wire.CauseMaybeRights {
			fix = message.New("probe.or", "%s, or %s", fix, hint)
		}
		p.set(name, Failed, cause, fix)
	default:
		p.fail(name, err, message.New("probe.dump", "run brigade remote test with --dump headers to see the requests"))
	}
	return err == nil
}

func (p *prober) confirmCredentials() {
	if anonymous, _ := strconv.ParseBool(p.cfg.Location.Options.Get("anonymous")); anonymous {
		p.skip(message.New("probe.anonymous", "requests are anonymous"), Credentials)
	}
	p.pass(Credentials, message.New("probe.accepted", "accepted"))
}

// grant returns the fix for a missing permission. For S3, it names the policy action
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/using-with-s3-policy-actions.html).
func (p *prober) grant(name string) *message.Message {
	needs := map[string]struct {
		what   *message.Message
		action string
	}{
		ListBuckets: {message.New("probe.to_list_buckets", "list buckets"), "s3:ListAllMyBuckets"},
		List:        {message.New("probe.to_list", "list objects"), "s3:ListBucket"},
		Read:        {message.New("probe.to_read", "read objects"), "s3:GetObject"},
		Write:       {message.New("probe.to_write", "write objects"), "s3:PutObject"},
		Multipart:   {message.New("probe.to_upload", "upload objects in parts"), "s3:PutObject"},
		ListUploads: {message.New("probe.to_list_uploads",
			"list uploads and their parts"), "s3:ListBucketMultipartUploads and s3:ListMultipartUploadParts"},
		AbortUpload: {message.New("probe.to_abort", "abort uploads"), "s3:AbortMultipartUpload"},
		Delete:      {message.New("probe.to_delete", "delete objects"), "s3:DeleteObject"},
	}[name]
	fix := message.New("probe.grant", "grant the permission to %s", needs.what)
	if p.cfg.Location.Scheme == "s3" {
		fix = message.New("probe.action", "%s (%s)", fix, needs.action)
	}
	return fix
}

var nameBucket = message.New("probe.name_bucket", "name a bucket, as in NAME:BUCKET")

// testService tests a location without a bucket.
func (p *prober) testService(ctx context.Context) {
	if p.opts.Write {
		p.set(Write, Failed, message.New("probe.no_bucket", "there is no bucket to write to"), nameBucket)
	}
	var buckets []store.Bucket
	reached, err := p.contact(ctx, func(ctx context.Context) (err error) {
		buckets, err = p.stores.ListBuckets(ctx, p.cfg)
		return err
	})
	if !reached {
		return
	}
	if isDenied(err) {
		cause, _ := describe(err)
		fix := message.New("probe.or", "%s, or %s", nameBucket, p.grant(ListBuckets))
		p.set(ListBuckets, Failed, cause, fix, reasoncode.BucketListDenied)
	}
	if p.record(ctx, ListBuckets, err, countOf(buckets)) {
		p.skip(nameBucket, order...)
	}
}

func countOf(buckets []store.Bucket) *message.Message {
	return message.New("probe.buckets", "%s", message.Count(display.Plural(int64(len(buckets)), "bucket", "buckets")))
}

// testBucket tests the permissions on a bucket, given the result of its Check.
func (p *prober) testBucket(ctx context.Context, checked error) {
	if isRejected(checked) {
		p.record(ctx, List, checked, nil)
		return
	}
	p.testListBuckets(ctx)
	if store.ClassOf(checked) == store.Misconfigured {
		p.fail(Bucket, checked, message.Stored(wire.HintBucket))
		return
	}
	var sample string
	if checked == nil {
		checked = p.call(ctx, func(ctx context.Context) (err error) {
			sample, err = p.findSample(ctx)
			return err
		})
	}
	p.record(ctx, List, checked, message.New("probe.allowed", "allowed"))
	if p.opts.Write {
		p.testWrites(ctx)
	} else {
		p.skip(message.New("probe.add_write", "add --write to test this"), Write, Multipart, ListUploads, AbortUpload, Delete)
	}
	p.testRead(ctx, sample)
	if ctx.Err() == nil {
		p.skip(message.New("probe.unknown", "unknown, because no request succeeded"), Credentials, Bucket)
	}
}

// testListBuckets lists the buckets. Jobs never do, so a failure is only a warning.
func (p *prober) testListBuckets(ctx context.Context) {
	var buckets []store.Bucket
	err := p.call(ctx, func(ctx context.Context) (err error) {
		buckets, err = p.stores.ListBuckets(ctx, p.cfg)
		return err
	})
	if err == nil || ctx.Err() != nil {
		p.record(ctx, ListBuckets, err, countOf(buckets))
		return
	}
	cause, fix := describe(err)
	if errors.Is(err, store.ErrNoBucketList) {
		p.skip(cause, ListBuckets)
	}
	if isDenied(err) {
		fix = message.New("probe.optional", "jobs do not need this; to use brigade ls without a bucket, %s", p.grant(ListBuckets))
	}
	p.set(ListBuckets, Warning, cause, fix)
}

// samplePage is the number of keys among which findSample looks for an object.
const samplePage = 100

// findSample returns the key of an object whose content can be read, or "" if it finds none.
func (p *prober) findSample(ctx context.Context) (string, error) {
	lister := p.store.List(store.ListOptions{Page: samplePage})
	defer lister.Close()
	page, err := lister.Next(ctx)
	if err != nil && err != io.EOF {
		return "", err
	}
	i := slices.IndexFunc(page, func(o store.Object) bool { return o.Kind == store.KindObject && o.Size > 0 && !o.Archived })
	if i < 0 {
		return "", nil
	}
	return page[i].Key, nil
}

// testRead reads the first byte of the sample or, if there is none, of the object that the location
// itself names. It does nothing if a test object has been read back already.
func (p *prober) testRead(ctx context.Context, sample string) {
	if _, done := p.checks[Read]; done || ctx.Err() != nil {
		return
	}
	err := p.call(ctx, func(ctx context.Context) error {
		from := p.store
		if sample == "" {
			// Single must be a store's first call, and changes its root.
			other, err := p.stores.Open(ctx, p.cfg)
			if err != nil {
				return err
			}
			defer func() { _ = other.Close() }() // it was only read from
			if sample, err = singleKey(ctx, other); sample == "" {
				return err
			}
			from = other
		}
		_, _, err := read(ctx, from, sample, 1)
		return err
	})
	if sample == "" && err == nil {
		p.skip(message.New("probe.no_object", "found no object to read; name one, or add --write"), Read)
		return
	}
	p.record(ctx, Read, err, message.New("probe.read", "read the start of %s", display.Printable(sample)))
}

// singleKey returns the key of the object that a store's location names, or "" if it names none.
func singleKey(ctx context.Context, s store.Source) (string, error) {
	single, ok := s.(store.SingleObjectSource)
	if !ok {
		return "", nil
	}
	key, ok, err := single.Single(ctx)
	if isDenied(err) || !ok && err == nil {
		// Without permission to list, a store also denies requests for keys that do not exist.
		return "", nil
	}
	return key, err
}

// read returns at most limit bytes from the start of an object.
func read(ctx context.Context, from store.Source, key string, limit int64) ([]byte, store.Object, error) {
	body, o, err := from.Open(ctx, key, store.OpenOptions{Length: limit})
	if err != nil {
		return nil, o, err
	}
	defer body.Close()
	content, err := io.ReadAll(io.LimitReader(body, limit))
	return content, o, err
}
