package history

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const marker = '-'

// modelStore holds the history of one key. Each byte of entries is the content of a version, or a
// marker. An upper-case letter is a null version. The methods that a replay does not use are missing.
type modelStore struct {
	store.VersionDestination
	name    string // the start of its version IDs
	entries []byte
	start   time.Time // the time of the first entry
	old     int       // the number of entries that are two years older than start implies
	// fault is called before each write, and decides whether it takes effect and what it returns.
	fault func() (applied bool, err error)
}

func (s *modelStore) version(i int) store.Version {
	v := store.Version{ID: s.name + strconv.Itoa(i), Marker: s.entries[i] == marker, Latest: i == len(s.entries)-1}
	v.Key, v.ModTime = "key", s.start.Add(time.Duration(i)*time.Second+time.Millisecond)
	if i < s.old {
		v.ModTime = v.ModTime.AddDate(-2, 0, 0)
	}
	if !v.Marker {
		v.Size, v.ETag = 1, strings.ToLower(string(s.entries[i]))
		if v.ETag[0] != s.entries[i] {
			v.ID = store.NullVersion
		}
	}
	return v
}

func (s *modelStore) ListVersions(_ context.Context, q store.VersionQuery) (page store.VersionPage, err error) {
	i := len(s.entries)
	if q.IDMarker != "" {
		i, err = strconv.Atoi(strings.TrimPrefix(q.IDMarker, s.name))
	}
	page.Entries = make([]store.Version, 0, min(i, q.Max))
	for ; i > 0 && len(page.Entries) < q.Max; i-- {
		page.Entries = append(page.Entries, s.version(i-1))
	}
	page.Truncated = i > 0
	return page, err
}

func (s *modelStore) Stat(context.Context, string) (store.Object, error) {
	return store.Object{}, &store.Error{Class: store.NotFound, Err: errors.New("no such key")}
}

func (s *modelStore) write(entry byte) (id string, err error) {
	applied := true
	if s.fault != nil {
		applied, err = s.fault()
	}
	if applied {
		s.entries = append(s.entries, entry)
	}
	if err != nil {
		return "", err
	}
	return s.version(len(s.entries) - 1).ID, nil
}

func (s *modelStore) PutMarker(context.Context, string, store.VersionStamp) (string, error) {
	return s.write(marker)
}

func (s *modelStore) NewVersion(string, store.VersionStamp) store.VersionWriter {
	return &modelWriter{store: s}
}

type modelWriter struct {
	store.Destination
	store *modelStore
	id    string
	err   error
}

func (w *modelWriter) Written() (string, bool) { return w.id, w.err != nil }

func (w *modelWriter) Delete(context.Context, string) error {
	w.store.entries = w.store.entries[:len(w.store.entries)-1]
	return nil
}

// model is a source, a destination and the Engine between them.
type model struct {
	src, dst modelStore
	verify   bool      // the job only compares
	hides    bool      // the job may hide newer entries
	seen     time.Time // see Replay.Seen
	corrupt  int       // the number of copies that will be stored with the wrong content
}

// newModel returns a model whose destination was written after its source.
func newModel(src, dst string) *model {
	start := time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)
	return &model{
		src: modelStore{name: "s", entries: []byte(src), start: start},
		dst: modelStore{name: "d", entries: []byte(dst), start: start.AddDate(1, 0, 0)},
	}
}

func (m *model) SourceError(err error) error { return err }

func (m *model) CompareMetadata(_ context.Context, _, _ *store.Version) (string, error) {
	return "", nil
}

func (m *model) Copy(_ context.Context, v *store.Version, to store.VersionWriter, r *record.Record) error {
	w := to.(*modelWriter)
	if m.corrupt > 0 {
		m.corrupt--
		w.id, w.err = m.dst.write('?')
		return store.ErrVersionWritten
	}
	w.id, w.err = m.dst.write(v.ETag[0])
	r.ETag = v.ETag
	return w.err
}

func (m *model) Compare(_ context.Context, src, dst *store.Version, _ bool) (by, difference string, err error) {
	if src.ETag != dst.ETag {
		return "", fmt.Sprintf("%q is not %q", src.ETag, dst.ETag), nil
	}
	return "md5", "", nil
}

// replay runs one copy, and passes each entry of the result to visit.
func (m *model) replay(ctx context.Context, visit func(*record.Entry)) error {
	cfg := request.Config{
		Now: time.Now, Jitter: func() float64 { return 0 }, Meter: new(request.Meter),
		Sleep: func(context.Context, time.Duration) error { return nil },
	}
	r := &Replay{
		Stores: &Stores{
			Source: &m.src, Destination: &m.dst, DestinationState: store.VersionState{Enabled: true},
		},
		Engine: m, Verify: m.verify, Seen: m.seen,
		Requests: request.NewClient(cfg, request.Job{}, request.NoLease{}).WithStores(NewKeys(&m.src), NewKeys(&m.dst)),
	}
	defer r.Close()
	pending, err := r.Align(ctx, &store.Object{Key: "key"}, nil)
	if err == nil && pending.Any() && !m.hides && !m.verify {
		err = r.CheckNewer(ctx, time.Time{})
	}
	if err == nil && pending.Any() {
		err = r.Append(ctx, pending)
	}
	if err != nil {
		return err
	}
	res, err := r.Finish(ctx)
	if err != nil {
		return err
	}
	return res.Entries.Drain(ctx, func(r *record.Record) error {
		visit(r.Entry)
		return nil
	})
}
