package move

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The tests describe the moment after a copy as a scene. Each case changes one fact of an ordinary
// scene, and states whether the source object is deleted. Package transfer tests whole moves.

const testKey = "d/k"

var (
	modified = time.Date(2024, 5, 1, 12, 0, 0, 5e6, time.UTC) // of the source object
	copiedAt = modified.Add(time.Hour)

	errMissing   = errorOf(store.NotFound)
	errPermanent = errorOf(store.Permanent)
	errTransient = errorOf(store.Transient)
	errDenied    = new(store.Permissions).Deny(errorOf(store.Auth))
)

func errorOf(class store.Class) *store.Error {
	return &store.Error{Op: "test", Class: class, Err: fmt.Errorf("injected %s", class)}
}

// scene holds two stores and the record of a copy between them. It implements Env.
type scene struct {
	handler.Env
	Rules
	from, to            *bucket
	source, destination store.Source // from and to, or their wrappers
	src, dst            *store.Object
	record              *record.Record
	nominee             *Nominee
	now                 time.Time
	counting            sync.Mutex // guards calls during the two flushes of a file, which run concurrently

	lost    []string       // the result of Losses
	details store.Metadata // the result of ReadDetails
	hidden  []store.Loss   // its other result
	facts   map[string]bool

	calls map[string]int
	hooks map[string]func() error // by the name of a call, optionally followed by #N for its Nth use
}

// step changes a scene.
type step func(*scene)

// newScene returns two buckets with an object whose copy the move has created and verified.
func newScene(steps ...step) *scene {
	s := &scene{now: copiedAt.Add(time.Minute), facts: map[string]bool{}, calls: map[string]int{}, hooks: map[string]func() error{}}
	s.Rules = Rules{
		Options: &Options{From: "a/", To: "b/"}, Marker: new(Marker), Started: copiedAt,
		Now: func() time.Time { return s.now },
	}
	able := store.Capabilities{Order: store.OrderBytes, ListsByKeys: true, Pinned: true, Metadata: true, ModTimeUnit: time.Millisecond}
	s.src = &store.Object{Key: testKey, Size: 7, ETag: "source", ModTime: modified, Meta: &store.Metadata{}}
	s.dst = &store.Object{Key: testKey, Size: 7, ETag: "copy", ModTime: copiedAt, Meta: &store.Metadata{}}
	s.from = &bucket{scene: s, name: "src.", able: able, objects: []*store.Object{s.src}}
	s.to = &bucket{scene: s, name: "dst.", able: able, objects: []*store.Object{s.dst}}
	s.source, s.destination = s.from, s.to
	s.record = &record.Record{
		Key: testKey, Outcome: record.Copied, Size: 7, ModTime: modified, Version: "source", ETag: "copy", At: copiedAt,
		StoredAt: copiedAt, Created: true, Source: "md5", Sent: "md5", Fingerprint: s.Fingerprint(s.src, &s.details),
	}
	s.nominee = &Nominee{Record: s.record}
	all(steps...)(s)
	return s
}

func all(steps ...step) step {
	return func(s *scene) {
		for _, change := range steps {
			change(s)
		}
	}
}

// fact makes the method of scene that looks up the name return true.
func fact(name string) step { return func(s *scene) { s.facts[name] = true } }

func failing(call string, err error) step {
	return func(s *scene) { s.hooks[call] = func() error { return err } }
}

// before makes a change just before a call.
func before(call string, change step) step {
	return func(s *scene) { s.hooks[call] = func() error { change(s); return nil } }
}

func losing(lines ...string) step { return func(s *scene) { s.lost = lines } }
func named(key string) step {
	return func(s *scene) { s.record.Key, s.src.Key, s.dst.Key = key, key, key }
}

func ordinary(*scene)       {}
func handoff(s *scene)      { s.Options.Handoff = true }
func takeover(s *scene)     { s.Takeover = true }
func follower(s *scene)     { s.Follower = true }
func single(s *scene)       { s.Single = true }
func samePaths(s *scene)    { s.Options.To = s.Options.From }
func overwritten(s *scene)  { s.record.Created = false }
func sourceGone(s *scene)   { s.from.drop(s.src.Key) }
func copyGone(s *scene)     { s.to.drop(s.dst.Key) }
func links(s *scene)        { s.src.Kind, s.dst.Kind = store.KindSymlink, store.KindSymlink }
func acceptAll(s *scene)    { s.Options.AcceptLoss = []string{AllLosses} }
func forbidden(s *scene)    { s.Options.Forbids = func(string) string { return "forbidden" } }
func copyReplaced(s *scene) { s.dst.ETag, s.facts["differs"] = "other", true }

// skipped makes the copy an object that the pass has found at the destination.
func skipped(s *scene) {
	s.record.Outcome, s.record.Created, s.record.Fingerprint, s.record.Source = record.Skipped, false, "", ""
}

func folder(s *scene) {
	named("d/")(s)
	s.src.Kind, s.dst.Kind = store.KindDir, store.KindDir
	s.src.Size, s.dst.Size, s.record.Size, s.record.Fingerprint = 0, 0, 0, ""
}

func fromDisk(s *scene) {
	s.source = s.from.asDisk(1)
	s.src.ETag, s.src.Written, s.src.Identity = "", modified, 1
	s.record.Version, s.record.Source, s.record.SourceCtime, s.record.SourceInode = "", "", modified, 1
}

func toDisk(s *scene) {
	s.destination = s.to.asDisk(2)
	s.dst.ETag, s.dst.Meta, s.dst.Written, s.record.ETag = "", nil, copiedAt, ""
}

// call counts a call, and runs its hook.
func (s *scene) call(name string) error {
	s.counting.Lock()
	s.calls[name]++
	nth := s.calls[name]
	s.counting.Unlock()
	for _, id := range []string{fmt.Sprintf("%s#%d", name, nth), name} {
		if hook := s.hooks[id]; hook != nil {
			return hook()
		}
	}
	return nil
}

// wantCalls checks the numbers of calls, which are given as in "compare=1 src.delete=0".
func (s *scene) wantCalls(t *testing.T, want string) {
	t.Helper()
	for field := range strings.FieldsSeq(want) {
		if name, n, _ := strings.Cut(field, "="); strconv.Itoa(s.calls[name]) != n {
			t.Errorf("the calls were %v, want %s", s.calls, field)
		}
	}
}

func (s *scene) handle(ctx context.Context) (*handler.Result, error) {
	h := Handler{Rules: s.Rules, Unpack: func(handler.Key) (Env, *Nominee) { return s, s.nominee }}
	return h.Handle(ctx, sourceKey{src: s.src})
}

// The outcomes of a case. Any other text is part of the reason why the source object is kept.
const moved, stays, aborted = "(moved)", "(stays)", "(aborted)"

type moveCase struct {
	name   string
	change step
	want   string
	calls  string // see wantCalls
}

// checkMoves runs the handler for each case, in a scene that base has prepared.
func checkMoves(t *testing.T, base step, cases []moveCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := newScene(base, c.change)
			existed := s.from.get(s.src.Key) != nil
			got := outcomeOf(s.handle(t.Context()))
			if !strings.Contains(got, c.want) {
				t.Errorf("Handle() = %q, want %q", got, c.want)
			}
			if gone := s.from.get(s.src.Key) == nil; existed && gone != (c.want == moved) {
				t.Errorf("the source object is gone: %t, want %t", gone, !gone)
			}
			s.wantCalls(t, c.calls)
		})
	}
}

func outcomeOf(result *handler.Result, err error) string {
	switch {
	case err != nil:
		return aborted
	case result.Counts.Unmoved == 1 && result.Record.Outcome == record.Unmoved:
		return result.Record.Reason
	case result.Counts.Stayed == 1:
		return stays
	case result.Counts.Moved == 1:
		return moved
	}
	return ""
}

type sourceKey struct {
	handler.Key
	src *store.Object
}

func (k sourceKey) Source() *store.Object { return k.src }

func (s *scene) Requests() request.Client {
	cfg := request.Config{
		Now: s.Now, Meter: new(request.Meter), Jitter: func() float64 { return 0 },
		Sleep: func(context.Context, time.Duration) error { return nil },
	}
	job := request.Job{Source: request.Side{Store: s.source}, Destination: request.Side{Store: s.destination}}
	return request.NewClient(cfg, job, request.NoLease{})
}

func (s *scene) CheckLease() error {
	if s.facts["fenced"] {
		return request.Canceled(limit.ErrFenced)
	}
	return nil
}

func (s *scene) InfersType(context.Context, *store.Object) bool         { return s.facts["infers type"] }
func (s *scene) SourceKeepsVersions(context.Context) bool               { return s.facts["versioning"] }
func (s *scene) OverlapIsVisible() bool                                 { return s.facts["visible"] }
func (s *scene) RemoveTemp(string)                                      { s.calls["removeTemp"]++ }
func (s *scene) PutTemp(context.Context, string, store.Condition) error { return s.call("putTemp") }
func (s *scene) Once(_ context.Context, _ string, test func() (bool, error)) (bool, error) {
	return test()
}

func (s *scene) CanRemoveTemp(context.Context, string) (bool, error) {
	return !s.facts["no probes"], nil
}

func (s *scene) Probe(context.Context, string, []string) (bool, error) {
	return s.facts["shared"], s.call("probe")
}

func (s *scene) Settle(o *store.Object, outcome record.Outcome, reason string) *handler.Result {
	return &handler.Result{Record: record.Record{Key: o.Key, Size: o.Size, Outcome: outcome, Reason: reason}}
}

func (s *scene) Fail(o *store.Object, _, reason string) *handler.Result {
	return s.Settle(o, record.Failed, reason)
}

func (s *scene) SettleError(_ context.Context, _ *store.Object, err error) (*handler.Result, error) {
	return nil, err
}

func (s *scene) StatSource(ctx context.Context, o *store.Object) (store.Object, error) {
	return s.from.Stat(ctx, o.Key)
}

func (s *scene) Find(_ context.Context, in request.Store, key string) (*store.Object, error) {
	b := s.to
	if in.Raw == s.source {
		b = s.from
	}
	if err := b.call("find"); err != nil {
		return nil, err
	}
	return b.get(key), nil
}

func (s *scene) Losses(context.Context, *store.Object, *store.Object) ([]string, error) {
	err := s.call("losses")
	return slices.Clone(s.lost), err
}

func (s *scene) RestrictCopy(context.Context, request.Client, string, *store.Object) error {
	return nil
}

func (s *scene) ReadDetails(_ context.Context, _ request.Store, _ string, tagged bool) (store.Metadata, []store.Loss, error) {
	if tagged {
		s.calls["tags"]++
	}
	err := s.call("details")
	return s.details, s.hidden, err
}

func (s *scene) LostAnnotations(context.Context, request.Store, string) ([]store.Loss, error) {
	s.calls["annotations"]++
	return nil, nil
}

func (s *scene) Fingerprint(src *store.Object, details *store.Metadata) string {
	if s.facts["preserves tags"] {
		return fmt.Sprint(src.Meta, details.Tags, WithTags)
	}
	return fmt.Sprint(src.Meta)
}

func (s *scene) CompareContent(_ context.Context, src, dst *store.Object) (handler.Comparison, error) {
	if err := s.call("compare"); err != nil {
		return handler.Comparison{}, err
	}
	if src.Sums.MD5 != "" && dst.Sums.MD5 != "" {
		return handler.Comparison{Equal: src.Sums.MD5 == dst.Sums.MD5}, nil
	}
	return handler.Comparison{Equal: !s.facts["differs"]}, s.call("read")
}

func (s *scene) Copy(context.Context, *store.Object) error {
	err := s.call("copy")
	if err == nil {
		s.to.add(s.dst)
	}
	return err
}
