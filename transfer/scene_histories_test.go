package transfer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sceneHistory is a bucket with versioning that holds the history of one key, oldest first.
type sceneHistory struct {
	*memstore.Store
	entries []store.Version
	content map[string]*memstore.Store // by version ID; other IDs address the embedded store
}

func (h *sceneHistory) VersionState(context.Context) (store.VersionState, error) {
	return store.VersionState{Enabled: true}, nil
}

func (h *sceneHistory) ListVersions(_ context.Context, q store.VersionQuery) (page store.VersionPage, err error) {
	for i, v := range slices.Backward(h.entries) {
		if strings.HasPrefix(v.Key, q.Prefix) && v.Key > q.KeyMarker {
			v.Latest = i == len(h.entries)-1
			page.Entries = append(page.Entries, v)
		}
	}
	return page, nil
}

func (h *sceneHistory) AtVersion(_, id string) store.Source { return cmp.Or(h.content[id], h.Store) }

// add appends a version with the given content, or a delete marker for "-".
func (h *sceneHistory) add(idPrefix, data string, start time.Time) store.Version {
	v := store.Version{ID: fmt.Sprint(idPrefix, len(h.entries)), Marker: data == "-"}
	at := start.Add(time.Duration(len(h.entries)) * time.Minute)
	v.Key, v.ModTime = "k", at
	if !v.Marker {
		h.content[v.ID] = memstore.New()
		v.Object = h.content[v.ID].Set("k", []byte(data), func(o *store.Object) { o.ModTime = at })
	}
	h.entries = append(h.entries, v)
	return v
}

func (h *sceneHistory) PutMarker(context.Context, string, store.VersionStamp) (string, error) {
	return h.add("d", "-", hour(0)).ID, nil
}

func (h *sceneHistory) RemoveVersion(_ context.Context, _, id string) error {
	h.entries = slices.DeleteFunc(h.entries, func(v store.Version) bool { return v.ID == id })
	return nil
}

func (h *sceneHistory) NewVersion(string, store.VersionStamp) store.VersionWriter {
	return &sceneVersionWriter{Store: memstore.New(), history: h}
}

type sceneVersionWriter struct {
	*memstore.Store
	history *sceneHistory
	id      string
}

func (w *sceneVersionWriter) Written() (string, bool) { return w.id, false }

func (w *sceneVersionWriter) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	o, err := w.Store.Put(ctx, key, body, opts)
	if err == nil {
		w.id = w.history.add("d", string(w.Data(key)), hour(0)).ID
	}
	return o, err
}

// historiesAre gives the key two histories, which begin at the times of the scene's objects. Each letter is
// the content of a version, and "-" is a delete marker. The IDs are s0, s1, ... and d0, d1, ...
func historiesAre(src, dst string) sceneFact {
	return func(s *scene) {
		build := func(side *sceneSide, idPrefix, entries string) *sceneHistory {
			h := &sceneHistory{Store: memstore.New(), content: map[string]*memstore.Store{}}
			for _, entry := range entries {
				h.add(idPrefix, string(entry), side.ModTime)
			}
			return h
		}
		s.job.Histories = &history.Stores{
			Source: build(&s.sides[theSrc], "s", src), Destination: build(&s.sides[theDst], "d", dst),
			DestinationState: store.VersionState{Enabled: true},
		}
	}
}

func (s *scene) histories() (src, dst *sceneHistory) {
	return s.job.Histories.Source.(*sceneHistory), s.job.Histories.Destination.(*sceneHistory)
}

// versionIDs makes the scene's two objects the versions that versionPair returns.
func versionIDs(src, dst string) sceneFact {
	return func(s *scene) {
		s.job.Histories = &history.Stores{
			Source:      &sceneHistory{Store: s.sides[theSrc].mem, entries: []store.Version{{ID: src}}},
			Destination: &sceneHistory{Store: s.sides[theDst].mem, entries: []store.Version{{ID: dst}}},
		}
	}
}

var singleVersions = versionIDs("s", "d")

func (s *scene) versionPair() (e *versionEngine, src, dst *store.Version) {
	_, e = s.newReplay(s.src.Key)
	e.src, e.dst, e.hasEvent = s.src, s.dst, s.task.Changes != nil
	from, to := s.histories()
	src = &store.Version{Object: s.sides[theSrc].Object, ID: from.entries[0].ID, Latest: true}
	dst = &store.Version{Object: s.sides[theDst].Object, ID: to.entries[0].ID, Latest: true}
	return e, src, dst
}

// sceneEntries is what the records show about every entry.
type sceneEntries struct {
	own, other bool // this job, or another one, has recorded the destination's entry
	copyID     string
	err        error
}

func (e sceneEntries) CopyOf(context.Context, *store.Version) (string, error) { return e.copyID, e.err }
func (e sceneEntries) Recorded(_ *store.Version, own bool) bool               { return e.own || e.other && !own }

func (sceneEntries) OriginOf(context.Context, string, string) (none VersionOrigin, err error) {
	return none, nil
}

func entriesAre(e sceneEntries) sceneFact { return func(s *scene) { s.job.Entries = e } }

var entryIsOwn = entriesAre(sceneEntries{own: true})

// versionsLackHeader gives the source's versions a header that a migration has to repair.
func versionsLackHeader(s *scene) {
	given(jobMigrates, jobRefreshes)(s)
	src, _ := s.histories()
	for _, v := range src.entries {
		v.Meta.ContentLanguage = "en"
	}
}
