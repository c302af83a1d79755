package history

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// scene is one replay, for the tables that test its decisions. Unlike in a model, each entry and each
// behavior of the server can be changed. A table has shared facts, and each row adds one more.
type scene struct {
	Replay
	ctx         context.Context
	sides       [2]sceneStore
	metadataErr error  // the error of Engine.CompareMetadata
	comparisons int    // the number of calls of Engine.Compare and Engine.CompareMetadata
	compareErr  error  // the error of Engine.Compare
	equalBy     string // the check that Engine.Compare names
}

type sceneFact func(*scene)

// given combines facts, which may be nil.
func given(facts ...sceneFact) sceneFact {
	return func(s *scene) {
		for _, apply := range facts {
			if apply != nil {
				apply(s)
			}
		}
	}
}

// sceneRows is a table. If the decision returns an error, want is a *Difference, an error that it wraps, or
// its class.
type sceneRows []struct {
	name string
	fact sceneFact
	want any
}

var (
	errInScene error = &store.Error{Class: store.Permanent, Status: 400, Err: errors.New("rejected")}
	errTimeout error = &store.Error{Class: store.Transient, Err: errors.New("timeout")}
	different        = &Difference{Reason: "a difference"}
)

func (rows sceneRows) check(t *testing.T, shared sceneFact, decide func(*scene) any) {
	t.Helper()
	for _, row := range rows {
		t.Run(row.name, func(t *testing.T) {
			s := newScene(t.Context())
			defer s.Close()
			given(shared, row.fact)(s)
			if got := decide(s); !isWanted(got, row.want) {
				t.Errorf("result = %v, want %v", got, row.want)
			}
		})
	}
}

func isWanted(got, want any) bool {
	err, _ := got.(error)
	switch want := want.(type) {
	case *Difference:
		d, ok := errors.AsType[*Difference](err)
		return ok && d.Missing == want.Missing
	case store.Class:
		return errors.As(err, new(*store.Error)) && store.ClassOf(err) == want
	case error:
		return errors.Is(err, want)
	}
	return got == want
}

func valueOr(v any, err error) any {
	if err != nil {
		return err
	}
	return v
}

func newScene(ctx context.Context) *scene {
	s := &scene{ctx: ctx, equalBy: "md5"}
	src, dst := &s.sides[theSrc], &s.sides[theDst]
	src.name, dst.name, dst.hour = "s", "d", 1
	cfg := request.Config{
		Now: time.Now, Jitter: func() float64 { return 0 }, Meter: new(request.Meter),
		Sleep: func(context.Context, time.Duration) error { return nil },
	}
	s.Replay = Replay{
		Stores:   &Stores{Source: src, Destination: dst, DestinationState: store.VersionState{Enabled: true}},
		Requests: request.NewClient(cfg, request.Job{}, request.NoLease{}).WithStores(NewKeys(src), NewKeys(dst)),
		Engine:   s, key: "key",
	}
	return s
}

func (s *scene) aligned() (Pending, error) { return s.Align(s.ctx, &store.Object{Key: s.key}, nil) }

func (s *scene) finished() (*Result, error) {
	pending, err := s.aligned()
	if err == nil && pending.Any() {
		err = s.Append(s.ctx, pending)
	}
	if err != nil {
		return nil, err
	}
	return s.Finish(s.ctx)
}

// states runs the replay, and returns the first letter of each entry's state: present, copied, surplus or
// omitted. A "!" follows each entry with a loss.
func (s *scene) states() any {
	res, err := s.finished()
	if err != nil {
		return err
	}
	states := ""
	err = res.Entries.Drain(s.ctx, func(r *record.Record) error {
		states += string(r.Entry.State[0]) + strings.Repeat("!", len(r.Lost))
		return nil
	})
	return valueOr(states, err)
}

// As an Engine, a scene takes Target for the content of a version, and Reason for its metadata.

func (*scene) SourceError(err error) error { return err }

func (s *scene) Copy(_ context.Context, v *store.Version, to store.VersionWriter, r *record.Record) error {
	w := to.(*modelWriter)
	w.id, w.err = s.sides[theDst].write(v.Target, v.Reason)
	r.ETag, r.Sent = v.ETag, s.equalBy
	return w.err
}

func (s *scene) Compare(_ context.Context, src, dst *store.Version, _ bool) (by, difference string, err error) {
	s.comparisons++
	if s.compareErr == nil && s.sides[theSrc].content(src.ID) != s.sides[theDst].content(dst.ID) {
		return "", "content differs", nil
	}
	return s.equalBy, "", s.compareErr
}

func (s *scene) CompareMetadata(_ context.Context, src, dst *store.Version) (string, error) {
	s.comparisons++
	if src.Reason != dst.Reason {
		return "metadata differs", nil
	}
	return "", s.metadataErr
}

// sceneStore holds the history of one key, oldest first. All its versions share one lock.
type sceneStore struct {
	store.VersionDestination
	name    string // the start of its version IDs
	hour    int    // when its entries are written
	entries []store.Version
	statErr error // nil means NotFound, unless exists is set
	exists  bool
	meta    *store.Metadata // a change of the lock resets its content type
	listErr error
	// removeErr is the response to the removal of an entry, which takes effect in any case.
	removeErr error
	listings  int
	hidden    int // the number of listings that still lack the newest entry
	// afterWrite may change the history, and returns the response to a write that was given the ID.
	afterWrite func(id string) (string, error)

	lock        store.VersionLock
	lockErr     error // the response to a change of the lock
	lockFrozen  bool  // such a change has no effect
	lockChanges int
}

func hour(n int) time.Time { return time.Date(2020, 1, 1, n, 0, 0, 0, time.UTC) }

func (s *sceneStore) write(content, metadata string) (string, error) {
	n := len(s.entries)
	v := store.Version{ID: fmt.Sprint(s.name, n), Marker: content == "-"}
	v.ModTime = hour(s.hour).Add(time.Duration(n)*time.Minute + time.Millisecond)
	if !v.Marker {
		v.Size, v.ETag, v.Sums.MD5, v.Target, v.Reason = int64(len(content)), content, content, content, metadata
	}
	s.entries = append(s.entries, v)
	if s.afterWrite != nil {
		return s.afterWrite(v.ID)
	}
	return v.ID, nil
}

func (s *sceneStore) last() *store.Version { return &s.entries[len(s.entries)-1] }

func (s *sceneStore) content(id string) string {
	return s.entries[slices.IndexFunc(s.entries, func(v store.Version) bool { return v.ID == id })].Target
}

func (s *sceneStore) ListVersions(_ context.Context, q store.VersionQuery) (page store.VersionPage, err error) {
	s.listings++
	entries := s.entries
	if s.hidden > 0 {
		s.hidden--
		entries = entries[:len(entries)-1]
	}
	for i, v := range slices.Backward(entries) {
		v.Key, v.Latest = q.Prefix, i == len(entries)-1
		page.Entries = append(page.Entries, v)
	}
	return page, s.listErr
}

func (s *sceneStore) Stat(context.Context, string) (store.Object, error) {
	if s.exists || s.statErr != nil {
		return store.Object{Meta: s.meta}, s.statErr
	}
	return store.Object{}, &store.Error{Class: store.NotFound, Err: errors.New("no such key")}
}

func (*sceneStore) Abilities() store.Capabilities        { return store.Capabilities{} }
func (s *sceneStore) AtVersion(_, _ string) store.Source { return s }
func (*sceneStore) NewVersion(string, store.VersionStamp) store.VersionWriter {
	return new(modelWriter)
}

func (s *sceneStore) PutMarker(context.Context, string, store.VersionStamp) (string, error) {
	return s.write("-", "")
}

func (s *sceneStore) RemoveVersion(_ context.Context, _, id string) error {
	s.entries = slices.DeleteFunc(s.entries, func(v store.Version) bool { return v.ID == id })
	return s.removeErr
}

func (*sceneStore) MayIgnoreHeaders() bool                      { return true }
func (*sceneStore) Workarounds() []string                       { return nil }
func (*sceneStore) HasObjectLock(context.Context) (bool, error) { return true, nil }

func (s *sceneStore) CurrentVersion(context.Context, string) (id, etag string, err error) {
	return s.last().ID, s.last().ETag, nil
}

func (s *sceneStore) ReadLock(_ context.Context, _, _ string) (store.VersionLock, error) {
	return s.lock, s.statErr
}

func (s *sceneStore) SetRetention(_ context.Context, _, _, mode string, until time.Time) error {
	return s.setLock(store.VersionLock{Mode: mode, Until: until, LegalHold: s.lock.LegalHold})
}

func (s *sceneStore) SetLegalHold(_ context.Context, _, _ string, on bool) error {
	return s.setLock(store.VersionLock{Mode: s.lock.Mode, Until: s.lock.Until, LegalHold: on})
}

func (s *sceneStore) setLock(lock store.VersionLock) error {
	s.lockChanges++
	if s.meta != nil {
		s.meta.ContentType = "binary/octet-stream"
	}
	if !s.lockFrozen {
		s.lock = lock
	}
	return s.lockErr
}

type sideOfScene int

const theSrc, theDst sideOfScene = 0, 1

// has appends entries. A letter is the content of a version, "0" an empty version, and "-" a delete marker.
// The other facts about entries change the newest one so far.
func (i sideOfScene) has(entries string) sceneFact {
	return func(s *scene) {
		for _, entry := range entries {
			s.sides[i].write(strings.Trim(string(entry), "0"), "")
		}
	}
}

func (i sideOfScene) id(id string) sceneFact { return func(s *scene) { s.sides[i].last().ID = id } }
func (i sideOfScene) at(t time.Time) sceneFact {
	return func(s *scene) { s.sides[i].last().ModTime = t }
}
func (i sideOfScene) isNull(s *scene) { s.sides[i].last().ID = store.NullVersion }
func (i sideOfScene) isOld(s *scene) {
	s.sides[i].last().ModTime = s.sides[i].last().ModTime.AddDate(0, 0, -1)
}
func (i sideOfScene) isDamaged(s *scene) { s.sides[i].last().Target = "?" }
func (i sideOfScene) hasHeader(s *scene) { s.sides[i].last().Reason = "header" }
func (i sideOfScene) isEncrypted(s *scene) {
	s.sides[i].last().ETag, s.sides[i].last().Sums.MD5 = "opaque", ""
}

func both(src, dst string) sceneFact   { return given(theSrc.has(src), theDst.has(dst)) }
func skewOf(d time.Duration) sceneFact { return func(s *scene) { s.Skew = d } }
func verifies(s *scene)                { s.Verify = true }
func isFolder(s *scene)                { s.key = "key/" }
func protected(s *scene)               { s.Protects = hour(0).Before }
func suspended(s *scene)               { s.Stores.DestinationState.Enabled = false }
func unreadable(s *scene)              { s.compareErr = errInScene }

// onWrite applies a fact after each write, which then returns err.
func onWrite(fact sceneFact, err error) sceneFact {
	return func(s *scene) {
		dst := &s.sides[theDst]
		dst.afterWrite = func(id string) (string, error) {
			dst.afterWrite = nil
			given(fact, onWrite(fact, err))(s)
			if len(dst.entries) > 0 && dst.last().ID == store.NullVersion {
				id = store.NullVersion
			}
			return id, err
		}
	}
}

func dropsEntry(s *scene) {
	s.sides[theDst].entries = s.sides[theDst].entries[:len(s.sides[theDst].entries)-1]
}

// keepsOnlyLatest is the effect of a write without versioning.
func keepsOnlyLatest(s *scene) {
	dst := &s.sides[theDst]
	dst.entries = dst.entries[len(dst.entries)-1:]
	theDst.isNull(s)
	if dst.last().Marker {
		dst.entries = nil
	}
}
