package browse

import (
	"context"
	"io"
	"io/fs"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// bucket lists the given entries, and responds to Stat with now.
type bucket struct {
	store.Destination
	entries []store.Object
	now     store.Object
	err     error
	deleted string // how the object was deleted
}

func (*bucket) Abilities() store.Capabilities                        { return store.Capabilities{Order: store.OrderBytes} }
func (*bucket) Close() error                                         { return nil }
func (b *bucket) List(store.ListOptions) store.Lister                { return b }
func (b *bucket) Stat(context.Context, string) (store.Object, error) { return b.now, b.err }
func (b *bucket) Delete(ctx context.Context, key string) error       { return b.DeleteIf(ctx, key, "any") }

func (b *bucket) DeleteIf(_ context.Context, _, etag string) error {
	b.deleted = etag
	return nil
}

func (b *bucket) Next(context.Context) (page []store.Object, err error) {
	if b.entries == nil {
		return nil, io.EOF
	}
	page, b.entries = b.entries, nil
	return page, nil
}

type disk struct {
	store.Source
	store.FileRemover
}

func (d disk) RemoveFile(context.Context, *store.Object, func() error) error {
	d.Source.(*bucket).deleted = "file"
	return nil
}

func locationOf(b *bucket, onDisk bool) *Location {
	var s store.Source = b
	if onDisk {
		s = disk{Source: b}
	}
	return &Location{work: &transfer.Job{Stores: transfer.Stores{Source: s}}, requests: request.Plain(s), source: &job.Side{}}
}

func TestPlanRemoval(t *testing.T) {
	for onDisk, want := range map[bool][]string{false: {"dir/", "plain"}, true: {"plain"}} {
		l := locationOf(&bucket{entries: []store.Object{
			{Key: "dir/", Kind: store.KindDir}, {Key: "excluded"}, {Key: "excluded/below"}, {Key: "large", Size: 9},
			{Key: "plain"}, {Key: "socket", Kind: store.KindSkipped},
			{Key: "unreadable", Kind: store.KindSkipped, Err: fs.ErrPermission}, {Key: "vetoed"},
		}}, onDisk)
		veto := filter.Veto{Keeps: func(key string) bool { return key == "vetoed" }, Reason: filter.Ambiguous}
		l.work.Filter = &filter.Filter{Exclude: []string{"excluded"}, MaxSize: new(int64(5)), Vetoes: []filter.Veto{veto}}
		unreadable := 0
		l.Unreadable = func(string, error) { unreadable++ }
		r, err := l.PlanRemoval(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, o := range r.Objects {
			got = append(got, o.Key)
		}
		if !slices.Equal(got, want) || r.Ambiguous != 1 || unreadable != 1 {
			t.Errorf("PlanRemoval() = %q with %d ambiguous and %d unreadable, want %q and one of each", got, r.Ambiguous, unreadable, want)
		}
	}
	for name, change := range map[string]func(*Location){
		"followed links":   func(l *Location) { l.source.At.Options = map[string][]string{"links": {"follow"}} },
		"a URL list":       func(l *Location) { l.source.At.Scheme = store.ListScheme },
		"an earlier state": func(l *Location) { l.work.Source = struct{ store.Source }{l.work.Source} },
	} {
		l := locationOf(&bucket{}, false)
		change(l)
		if _, err := l.PlanRemoval(t.Context()); err == nil {
			t.Errorf("%s: PlanRemoval() returned no error", name)
		}
	}
}

func TestRemoveKeepsChangedObjects(t *testing.T) {
	type object = store.Object
	later := time.Unix(5, 0)
	for name, c := range map[string]struct {
		listed, now   object
		err           error
		onDisk, fails bool
		deleted       string
	}{
		"unchanged":        {listed: object{ETag: "a"}, now: object{ETag: "a"}, deleted: "a"},
		"another ETag":     {listed: object{ETag: "a"}, now: object{ETag: "b"}, fails: true},
		"no listed ETag":   {now: object{ETag: "b"}, deleted: "b"},
		"no ETag now":      {listed: object{ETag: "a"}, deleted: "any"},
		"another size":     {now: object{Size: 1}, fails: true},
		"an object's time": {now: object{ModTime: later}, deleted: "any"},
		"a file's time":    {now: object{ModTime: later}, onDisk: true, fails: true},
		"a file":           {onDisk: true, deleted: "file"},
		"already gone":     {err: &store.Error{Class: store.NotFound}},
		"unknown":          {err: &store.Error{Class: store.Permanent}, fails: true},
	} {
		b := &bucket{now: c.now, err: c.err}
		var result error
		r := &Removal{Objects: []Selected{{etag: c.listed.ETag}}}
		err := locationOf(b, c.onDisk).Remove(t.Context(), r, func(_ *Selected, err error) { result = err })
		if err != nil || (result != nil) != c.fails || b.deleted != c.deleted {
			t.Errorf("%s: Remove() = %v, reported %v and deleted %q; want a failure: %t, and %q", name, err, result, b.deleted, c.fails, c.deleted)
		}
	}
}
