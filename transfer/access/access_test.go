package access

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestPageCoversOnlyTheKeysThatWereListed(t *testing.T) {
	p := page{first: "b", objects: []store.Object{{Key: "c"}, {Key: "e"}}}
	for key, want := range map[string][2]bool{"a": {}, "b": {false, true}, "c": {true, true}, "d": {false, true}, "e": {true, true}, "f": {}} {
		if o, covered := p.find(key); [2]bool{o != nil, covered} != want {
			t.Errorf("find(%q) = %v, %v, want found and covered to be %v", key, o, covered, want)
		}
	}
}

// listedBucket is a bucket that denies every Stat unless it is readable.
type listedBucket struct {
	store.Source
	objects  []store.Object
	readable bool
	listings int
}

func (*listedBucket) Abilities() store.Capabilities {
	return store.Capabilities{ListsByKeys: true, Order: store.OrderBytes}
}

func (b *listedBucket) Stat(context.Context, string) (store.Object, error) {
	if b.readable {
		return b.objects[0], nil
	}
	return store.Object{}, new(store.Permissions).Deny(&store.Error{Class: store.Auth})
}

func (b *listedBucket) List(opts store.ListOptions) store.Lister {
	b.listings++
	return &oneByOne{slices.DeleteFunc(slices.Clone(b.objects), func(o store.Object) bool { return o.Key < opts.From })}
}

// oneByOne is a listing with one object on each page.
type oneByOne struct{ rest []store.Object }

func (l *oneByOne) Next(context.Context) ([]store.Object, error) {
	if len(l.rest) == 0 {
		return nil, io.EOF
	}
	first := l.rest[:1]
	l.rest = l.rest[1:]
	return first, nil
}

func (*oneByOne) Close() error { return nil }

func TestDeniedStatUsesARecentListing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Destination
		b := &listedBucket{objects: []store.Object{{Key: "b"}, {Key: "d"}}}
		for _, step := range []struct {
			name, key string
			wait      time.Duration
			class     store.Class
			listings  int
		}{
			{"missing", "a", 0, store.NotFound, 1},
			{"on the same page", "b", 0, "", 1},
			{"on another page", "d", 0, "", 2},
			{"after the last key", "e", 0, store.NotFound, 3},
			{"known to be after the last key", "f", 0, store.NotFound, 3},
			{"on an old page", "b", pageTTL, "", 4},
		} {
			time.Sleep(step.wait)
			_, err := d.Stat(t.Context(), request.Plain(b).Source(), step.key)
			if store.ClassOf(err) != step.class || b.listings != step.listings {
				t.Errorf("%s: Stat() = %v after %d listings, want class %q after %d", step.name, err, b.listings, step.class, step.listings)
			}
		}
	})
}

func TestDropCondition(t *testing.T) {
	for name, c := range map[string]struct {
		key, etag      string
		readable, want bool
	}{
		"unreadable and unchanged": {"a", "1", false, true},
		"readable":                 {"a", "1", true, false},
		"changed":                  {"a", "0", false, false},
		"deleted":                  {"b", "", false, false},
	} {
		var d Destination
		var log bytes.Buffer
		b := &listedBucket{objects: []store.Object{{Key: "a", ETag: "1"}}, readable: c.readable}
		got := d.DropCondition(t.Context(), request.Plain(b).Source(), c.key, c.etag, slog.New(slog.NewTextHandler(&log, nil)), "job")
		if got != c.want || d.Unconditional() != c.want || (log.Len() > 0) != c.want {
			t.Errorf("%s: DropCondition() = %t, Unconditional() = %t, warning %q; want %t", name, got, d.Unconditional(), &log, c.want)
		}
	}
}
