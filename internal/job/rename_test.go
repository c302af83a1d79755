package job

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// keyBucket is a bucket of empty objects. It records the requests that change it.
type keyBucket struct {
	store.Destination
	keys        []string
	ignoresCase bool
	statErr     error
	requests    string
}

func (b *keyBucket) Stat(_ context.Context, key string) (store.Object, error) {
	matches := func(k string) bool { return k == key || b.ignoresCase && strings.EqualFold(k, key) }
	if b.statErr == nil && !slices.ContainsFunc(b.keys, matches) {
		return store.Object{}, &store.Error{Class: store.NotFound, Err: io.EOF}
	}
	return store.Object{Key: key}, b.statErr
}

func (b *keyBucket) List(opts store.ListOptions) store.Lister {
	return &renamedLister{renamed{b, opts.From, opts.From}, !slices.Contains(b.keys, opts.From)}
}

func (b *keyBucket) Delete(ctx context.Context, key string) error { return b.DeleteIf(ctx, key, "") }

func (b *keyBucket) DeleteIf(_ context.Context, key, etag string) error {
	b.requests += "delete " + key + etag + ";"
	return nil
}

func (b *keyBucket) Restore(_ context.Context, key string, _ int, _ string) error {
	b.requests += "restore " + key + ";"
	return nil
}

func TestSetName(t *testing.T) {
	const rejected = "rejected"
	for _, c := range []struct {
		url, renameTo       string
		renames, allBuckets bool
		want                string // the directory and the name
	}{
		{url: "s3://b/d/k", want: "d/k "},
		{url: "s3://b/d/k", renames: true, want: "d/ k"},
		{url: "s3://b/d/", renameTo: "k", want: "d/ k"},
		{url: "s3://b/d/", allBuckets: true, want: "d/ "},
		{url: "s3://b/d/", renameTo: "k", allBuckets: true, want: rejected},
		{url: "s3://b/d/k", renameTo: "k", renames: true, want: rejected},
		{url: "s3://b/d/", renames: true, want: rejected},
		{url: "s3://b", renames: true, want: rejected},
		{url: "s3://b/d/.", renames: true, want: rejected},
	} {
		job := new(conf.Job)
		job.RenameTo, job.Renames = c.renameTo, c.renames
		job.Destination.URL, job.Buckets.All = c.url, c.allBuckets
		side := &Side{At: store.Location{Scheme: "s3", Path: strings.TrimPrefix(c.url[len("s3://b"):], "/")}}
		got := rejected
		if setName(job, side) == nil {
			got = side.At.Path + " " + side.Name
		}
		if got != c.want {
			t.Errorf("setName(%+v) gives %q, want %q", c, got, c.want)
		}
	}
}

func TestNamesDirectory(t *testing.T) {
	for typed, want := range map[string]bool{"d/k": false, "d/.k": false, "d/": true, "d/.": true, "d/..": true} {
		if got := namesDirectory(typed); got != want {
			t.Errorf("namesDirectory(%q) = %t, want %t", typed, got, want)
		}
	}
}

func TestTargetOfARename(t *testing.T) {
	for _, c := range []struct{ scheme, path, name, want string }{
		{"s3", "d//", "k", "d//k"},
		{"file", "/d", "k", "/d/k"},
		{"file", "/d/", "", "/d/"},
	} {
		side := &Side{At: store.Location{Scheme: c.scheme, Path: c.path}, Name: c.name}
		if got := side.Target().Path; got != c.want {
			t.Errorf("Target() of %q and %q = %q, want %q", c.path, c.name, got, c.want)
		}
	}
}

// renameScene is a move of the object "old" to the name "new".
type renameScene struct {
	bucket keyBucket
	job    transfer.Job
	ends   Sides
	spec   fsm.Spec
}

func newRenameScene() *renameScene {
	s := &renameScene{bucket: keyBucket{keys: []string{"old"}}, ends: Sides{Source: &Side{}, Destination: &Side{Name: "new"}}}
	s.job.Source, s.job.SingleKey, s.spec.Move.Enabled = &s.bucket, new("old"), true
	return s
}

func TestWhichRenamesAreAllowed(t *testing.T) {
	type x = *renameScene
	otherCase := func(s x) { s.ends.Destination.Name = "OLD" }
	aliased := func(s x) { s.ends.Destination.Name, s.bucket.ignoresCase = "OLD", true }
	for name, c := range map[string]struct {
		change func(x)
		want   string // the key that the engine sees, or part of the error
	}{
		"a new name":          {func(x) {}, "new"},
		"no name":             {func(s x) { s.ends.Destination.Name = "" }, "old"},
		"no destination":      {func(s x) { s.ends.Destination = nil }, "old"},
		"the same name":       {func(s x) { s.ends.Destination.Name, s.spec.Versions = "old", fsm.VersionsAll }, "old"},
		"a moved directory":   {func(s x) { s.job.SingleKey = nil }, "use brigade move"},
		"a copied directory":  {func(s x) { s.job.SingleKey, s.spec.Move.Enabled = nil, false }, "use brigade copy"},
		"all versions":        {func(s x) { s.spec.Versions = fsm.VersionsAll }, "cannot keep"},
		"hard links":          {func(s x) { s.spec.Preserve.HardLinks = true }, "cannot keep"},
		"directory times":     {func(s x) { s.spec.Preserve.DirTimes = true }, "cannot keep"},
		"another case":        {otherCase, "OLD"},
		"both cases exist":    {func(s x) { otherCase(s); s.bucket.keys = []string{"old", "OLD"} }, "OLD"},
		"the case is ignored": {aliased, "ignores the case"},
		"only copied there":   {func(s x) { aliased(s); s.spec.Move.Enabled = false }, "OLD"},
		"the lookup fails":    {func(s x) { otherCase(s); s.bucket.statErr = io.ErrClosedPipe }, io.ErrClosedPipe.Error()},
		"no lookup is needed": {func(s x) { s.bucket.statErr = io.ErrClosedPipe }, "new"},
	} {
		s := newRenameScene()
		c.change(s)
		if err := rename(t.Context(), &s.job, s.ends, &s.spec); err != nil {
			if !strings.Contains(c.want, " ") || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: rename() = %v, want %q", name, err, c.want)
			}
		} else if got := *s.job.SingleKey; got != c.want {
			t.Errorf("%s: rename() leaves the key %q, want %q", name, got, c.want)
		}
	}
}

func TestARenamedSourceHasOnlyItsObject(t *testing.T) {
	for key, want := range map[string]string{"new": "delete old;delete old@1;restore old;", "old": "", "other": ""} {
		s, ctx := newRenameScene(), t.Context()
		s.bucket.keys = []string{"new", "old", "other"}
		if err := rename(ctx, &s.job, s.ends, &s.spec); err != nil {
			t.Fatalf("rename() = %v, want nil", err)
		}
		source := s.job.Source.(renamedConditional)
		_, err := source.Stat(ctx, key)
		errs := []error{err, source.Delete(ctx, key), source.DeleteIf(ctx, key, "@1"), source.Restore(ctx, key, 1, "")}
		wrong := func(err error) bool { return (err == nil) != (want != "") }
		if s.bucket.requests != want || slices.ContainsFunc(errs, wrong) {
			t.Errorf("the calls for %q return %v and send %q, want %q", key, errs, s.bucket.requests, want)
		}
	}
}

func TestListingOfARenamedSource(t *testing.T) {
	for _, c := range []struct {
		from, to, original string
		want               int // objects
	}{
		{"", "", "old", 1},
		{"new", "newer", "old", 1},
		{"newer", "", "old", 0},
		{"", "new", "old", 0},
		{"", "", "missing", 0},
	} {
		l := renamed{&keyBucket{keys: []string{"old"}}, c.original, "new"}.List(store.ListOptions{From: c.from, To: c.to})
		page, err := l.Next(t.Context())
		if _, end := l.Next(t.Context()); len(page) != c.want || (err == io.EOF) != (c.want == 0) || end != io.EOF {
			t.Errorf("List(%+v) = %v, %v and then %v, want %d objects and then io.EOF", c, page, err, end, c.want)
		}
	}
}
