package bucketsetup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A script is a sequence of steps between two buckets in memory. Scripts test single decisions, and
// the integration tests run the same code against a real server.

var (
	errDenied         = new(store.Permissions).Deny(&store.Error{Class: store.Auth, Status: http.StatusForbidden})
	errInvalid        = &store.Error{Class: store.Permanent, Status: http.StatusBadRequest}
	errNotImplemented = &store.Error{Class: store.Permanent, Status: http.StatusNotImplemented}
	errOutage         = &store.Error{Class: store.Transient, Err: errors.New("outage")}
)

// document is a value of the named setting. Its text is empty if the setting is not set.
type document struct{ name, text string }

func lifecycleOf(rule string) document {
	return document{fsm.SettingLifecycle, "<LifecycleConfiguration><Rule><Status>Enabled</Status>" + rule + "</Rule></LifecycleConfiguration>"}
}

var (
	tagsA     = document{fsm.SettingTags, tags}
	tagsB     = document{fsm.SettingTags, strings.Replace(tags, ">a<", ">b<", 1)}
	enabled   = document{fsm.SettingVersioning, versioning}
	suspended = document{fsm.SettingVersioning, strings.Replace(versioning, "Enabled", "Suspended", 1)}
	lockable  = document{fsm.SettingObjectLock, objectLock}
	retained  = document{fsm.SettingRetention, strings.Replace(objectLock, "</ObjectLockEnabled>",
		"</ObjectLockEnabled><Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>", 1)}
	withKMS   = document{fsm.SettingEncryption, strings.Replace(withAES.text, "AES256", "aws:kms", 1)}
	withAES   = document{fsm.SettingEncryption, string(setting.ManagedEncryption().Document)}
	publicAll = document{fsm.SettingPolicy, policyOf("Allow GetObject b/*")}
	publicWWW = document{fsm.SettingPolicy, policyOf("Allow GetObject b/www/*")}
	writable  = document{fsm.SettingPolicy, policyOf("Allow PutObject b/*")}
	readOnly  = document{fsm.SettingPolicy, policyOf("Deny PutObject b/*")}
)

func without(d document) document { return document{name: d.name} }

// scriptedBucket adds objects, faults and a log of writes to a laggingBucket.
type scriptedBucket struct {
	laggingBucket
	keys          []string
	software      string
	noTags        bool
	noSettings    bool
	storesInstead *document // the next write stores this; may be nil
	listErr       error
	createErr     error // the result of the next CreateBucket
	appears       bool  // the bucket exists after that error
	writes        []string
}

func (b *scriptedBucket) HandlesConfig(store.BucketConfig) bool { return !b.noSettings }
func (b *scriptedBucket) Software() string                      { return b.software }
func (b *scriptedBucket) Abilities() store.Capabilities         { return store.Capabilities{Tags: !b.noTags} }

func (b *scriptedBucket) WriteConfig(ctx context.Context, name store.BucketConfig, text []byte) error {
	b.writes = append(b.writes, map[bool]string{false: "put ", true: "delete "}[text == nil]+string(name))
	if b.storesInstead != nil {
		text, b.storesInstead = []byte(b.storesInstead.text), nil
	}
	return b.laggingBucket.WriteConfig(ctx, name, text)
}

func (b *scriptedBucket) CreateBucket(_ context.Context, opts store.BucketOptions) (err error) {
	b.writes = append(b.writes, map[bool]string{false: "create", true: "create locked"}[opts.ObjectLock])
	err, b.createErr = b.createErr, nil
	if err == nil || b.appears {
		b.visibleAt = time.Now()
	}
	if err == nil && opts.ObjectLock {
		b.documents[store.ConfigObjectLock] = objectLock
	}
	return err
}

func (b *scriptedBucket) List(opts store.ListOptions) store.Lister {
	return firstKey{bucket: b, from: opts.From}
}

// firstKey is a listing whose first page has one key.
type firstKey struct {
	emptyLister
	bucket *scriptedBucket
	from   string
}

func (l firstKey) Next(context.Context) ([]store.Object, error) {
	for _, key := range l.bucket.keys {
		if key >= l.from {
			return []store.Object{{Key: key}}, nil
		}
	}
	return nil, cmp.Or(l.bucket.listErr, io.EOF)
}

// scene is a job between two servers that both name its bucket b. At first only the source has it.
type scene struct {
	Config
	t        *testing.T
	src, dst scriptedBucket
	crashAt  fsm.BucketStage // the stage whose next commit fails
	result   []string        // the warnings, and the outcomes or the error, of the last run
}

func bucketOn(server string) fsm.Location { return fsm.Location{Server: server, Path: []byte("b/")} }

func newScene(t *testing.T) *scene {
	s := &scene{t: t}
	s.src.visibleAt = time.Now()
	side := func(b *scriptedBucket) Side {
		b.documents, b.shownAt = map[store.BucketConfig]string{}, map[store.BucketConfig]time.Time{}
		return Side{Store: b, At: store.Location{Scheme: "s3", Bucket: "b"}, WrapError: func(err error) error { return err }}
	}
	s.Config = Config{
		Job: &fsm.Job{Type: fsm.TypeCopy}, Source: side(&s.src), Destination: side(&s.dst), Exists: s.dst.BucketExists,
		Ends: fsm.Ends{Source: bucketOn("old"), Destination: bucketOn("new")},
		ListBuckets: func(context.Context) ([]store.Bucket, error) {
			return []store.Bucket{{Name: "b", Created: s.dst.visibleAt}, {Name: "newer", Created: time.Now().Add(never)}}, nil
		},
		Retry: func(_ context.Context, operation func() error) error {
			if err := operation(); !store.Retryable(err) {
				return err
			}
			return operation()
		},
		Warn:   func(text string) { s.result = append(s.result, "warning: "+text) },
		Advise: func(assignments ...string) string { return strings.Join(assignments, " ") },
		Commit: func(_ context.Context, b fsm.Bucket) (uint64, error) {
			if s.crashAt != "" && b.Stage == s.crashAt {
				s.crashAt, s.Job.Bucket.Final = "", false
				return 0, errors.New("crashed")
			}
			s.Job.Bucket = &b
			return 0, nil
		},
	}
	return s
}

func (s *scene) report(outcomes []fsm.BucketSetting) {
	for _, v := range outcomes {
		s.result = append(s.result, strings.TrimSuffix(v.Name+": "+v.Outcome+": "+v.Reason, ": "))
	}
}

func (s *scene) run() {
	s.dst.writes, s.result = nil, nil
	if err := Run(s.t.Context(), s.Config); err != nil {
		s.result = append(s.result, "error: "+err.Error())
		return
	}
	s.report(s.Job.Bucket.Settings)
}

type step = func(*scene)

func do(steps ...step) step {
	return func(s *scene) {
		for _, step := range steps {
			step(s)
		}
	}
}

// begin does the work before a pass.
func begin(s *scene) {
	if s.Job.BucketClosing() {
		s.Job.Bucket.Stage = fsm.StageReady
	}
	s.run()
}

// finish does the work after the last pass.
func finish(s *scene) {
	s.Job.Pass++
	s.Job.Bucket.Stage, s.Job.Bucket.Final = fsm.StageClosing, true
	s.run()
}

func plan(s *scene) {
	s.dst.writes, s.result = nil, nil
	outcomes, _ := Preview(s.t.Context(), s.Config, s.dst.visibleAt.IsZero())
	s.report(outcomes)
}

func sourceHas(d document) step {
	return func(s *scene) { s.src.documents[setting.ConfigOf(d.name)] = d.text }
}

func destinationHas(d document) step {
	return func(s *scene) { s.dst.documents[setting.ConfigOf(d.name)] = d.text }
}

// copies gives the source a setting, and requests it.
func copies(d document) step {
	return do(sourceHas(d), func(s *scene) { s.Spec.Buckets.Settings = append(s.Spec.Buckets.Settings, d.name) })
}

func installed(d document) step          { return do(copies(d), begin, finish) }
func changedRules(choice string) step    { return func(s *scene) { s.Spec.Buckets.ChangedRules = choice } }
func existing(choice string) step        { return func(s *scene) { s.Spec.Buckets.Existing = choice } }
func crashAt(stage fsm.BucketStage) step { return func(s *scene) { s.crashAt = stage } }
func holds(keys ...string) step          { return func(s *scene) { s.dst.keys = keys } }
func writesFail(err error) step          { return func(s *scene) { s.dst.writeErr = err } }
func readsFail(err error) step           { return func(s *scene) { s.dst.readErr = err } }
func listingFails(err error) step        { return func(s *scene) { s.dst.listErr = err } }
func sourceFails(err error) step         { return func(s *scene) { s.src.readErr = err } }
func storesInstead(d document) step      { return func(s *scene) { s.dst.storesInstead = &d } }

func unrequested(s *scene)  { s.Spec.Buckets.Settings = []string{fsm.SettingCORS} }
func migrates(s *scene)     { s.Spec.Buckets.LateSettings = fsm.LateAtCutover }
func switched(s *scene)     { s.Job.Guard = &fsm.Guard{Since: 1} }
func withVersions(s *scene) { s.Spec.Versions = fsm.VersionsAll }
func withLocks(s *scene)    { s.Spec.Preserve.ObjectLock = true }
func skipping(s *scene)     { s.Spec.Unsupported = fsm.UnsupportedSkip }

// atOnce checks that steps do not wait.
func atOnce(steps step) step {
	return func(s *scene) {
		began := time.Now()
		steps(s)
		if waited := time.Since(began); waited > 0 {
			s.t.Errorf("Run() waited for %v, want no wait", waited)
		}
	}
}

// createdByOthers lets an hour pass, and replaces any destination bucket by a new one.
func createdByOthers(s *scene) {
	time.Sleep(time.Hour)
	s.dst.visibleAt = time.Now()
	clear(s.dst.documents)
}

// nextJob replaces the job by a new one that has its record.
func nextJob(s *scene) {
	writers := []fsm.Writer{{Source: s.Ends.Source}, {Source: s.Ends.Source, Bucket: s.Job.Bucket}}
	s.Job = &fsm.Job{Type: fsm.TypeCopy, BucketRecords: []fsm.Destination{{At: s.Ends.Destination, Writers: writers}}}
}

// script holds steps, and the writes and the result of their last run. In result, * matches any text.
type script struct {
	name           string
	steps          step
	writes, result string
}

func play(t *testing.T, scripts []script) {
	for _, c := range scripts {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newScene(t)
				c.steps(s)
				writes, result := strings.Join(s.dst.writes, ", "), strings.Join(s.result, ", ")
				if matches, _ := path.Match(c.result, strings.ReplaceAll(result, "/", " ")); !matches || writes != c.writes {
					t.Errorf("Run() wrote %q with the result %q, want %q and %q", writes, result, c.writes, c.result)
				}
			})
		})
	}
}
