package conformance

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func listChecks() []check {
	return []check{
		{name: "list nothing", run: listNothing},
		{name: "list odd keys in order", topic: topicOrder, lacks: lacksByteOrder, run: listOddKeys},
		{name: "list what objects are", topic: topicOrder, run: listEntries},
		{name: "list from bounds", topic: topicOrder, lacks: lacksByteOrder, run: listBounds},
		{name: "list pages", topic: topicPages, run: listPages},
		{name: "list ended early", run: listEndedEarly},
		{name: "list canceled", run: listCanceled},
	}
}

func lacksByteOrder(h Harness) string {
	return unless(h.Store.Abilities().Order == store.OrderBytes, "does not list in byte order")
}

func listNothing(t *T, h Harness) {
	for _, opts := range []store.ListOptions{{}, {From: store.Next("x")}, {To: "x"}, {Page: 1}} {
		if got := list(t, h.Store, opts); len(got) != 0 {
			t.Errorf("listing with %+v = %q, want no keys", opts, keysOf(got))
		}
	}
}

func listOddKeys(t *T, h Harness) {
	want := h.putOddKeys(t, store.Metadata{}, reportedElsewhere)
	slices.Sort(want)
	for _, page := range []int{0, 1, 3} {
		if diff := diffKeys(keysOf(list(t, h.Store, store.ListOptions{Page: page})), want); diff != "" {
			t.Fatalf("in pages of %d, %s", page, diff)
		}
	}
	for i, key := range want {
		if diff := diffKeys(keysOf(list(t, h.Store, store.ListOptions{From: store.Next(key)})), want[i+1:]); diff != "" {
			t.Errorf("after %.60q, %s", key, diff)
		}
	}
}

func listEntries(t *T, h Harness) {
	whole := content(1234, 5)
	made := put(t, h.Store, "folder/object", whole)
	got := list(t, h.Store, store.ListOptions{})
	if len(got) != 1 {
		t.Fatalf("listed %q, want exactly one key", keysOf(got))
	}
	o := got[0]
	if o.Kind != store.KindObject || o.Size != 1234 || o.ETag != made.ETag {
		t.Errorf("listed %s, but Put returned %s", describe(o), describe(made))
	}
	h.wantRecent(t, "list", o.ModTime)
	stat := mustStat(t, h.Store, "folder/object")
	if unit := h.Store.Abilities().ModTimeUnit; !stat.ModTime.Truncate(unit).Equal(o.ModTime.Truncate(unit)) {
		t.Errorf("ModTime is %v in Stat but %v in the listing", stat.ModTime, o.ModTime)
	}
	wantSums(t, "list", o.Sums, whole)
}

func listBounds(t *T, h Harness) {
	all := []string{"a", "b", "b-", "b0", "c", "d/1", "d/2", "d0", "e"}
	for _, key := range all {
		put(t, h.Store, key, []byte("x"))
	}
	if err := t.delete(h.Store, "c"); err != nil {
		t.Fatalf("Delete() = %v, want nil", err)
	}
	all = slices.DeleteFunc(all, func(k string) bool { return k == "c" })
	for _, from := range []string{"", "a", "b", "b0", "c", "d/1", "d/2", "e", "zz"} {
		for _, to := range []string{"", "b0", "c", store.Next("d/1"), "zz"} {
			bound := ""
			if from != "" {
				bound = store.Next(from)
			}
			var want, got []string
			for _, k := range all {
				if k >= bound && (to == "" || k < to) {
					want = append(want, k)
				}
			}
			for _, k := range keysOf(list(t, h.Store, store.ListOptions{From: bound, To: to, Page: 2})) {
				if to == "" || k < to { // a lister may return keys past To
					got = append(got, k)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("from %q to %q: %q, want %q", bound, to, got, want)
			}
		}
	}
}

// manyKeys is larger than the page size of most servers.
const manyKeys = 1100

func listPages(t *T, h Harness) {
	keys := make([]string, manyKeys)
	for i := range keys {
		keys[i] = fmt.Sprintf("%02d/%04d", i/100, i)
	}
	putAll(t, h.Store, keys)
	slices.Sort(keys)
	for _, c := range []struct{ page, last int }{{0, manyKeys}, {1000, manyKeys}, {2, 100}, {1, 50}} {
		rest := keys[len(keys)-c.last:]
		opts := store.ListOptions{Page: c.page}
		if c.last < len(keys) {
			opts.From = store.Next(keys[len(keys)-c.last-1])
		}
		got := keysOf(list(t, h.Store, opts))
		if h.Store.Abilities().Order != store.OrderBytes {
			slices.Sort(got)
		}
		if diff := diffKeys(got, rest); diff != "" {
			t.Errorf("in pages of %d, %s", c.page, diff)
		}
	}
}

func listEndedEarly(t *T, h Harness) {
	putAll(t, h.Store, []string{"a", "b", "c", "d", "e"})
	l := h.Store.List(store.ListOptions{Page: 1})
	if _, err := l.Next(t.Context()); err != nil {
		t.Fatalf("Next() error = %v, want nil", err)
	}
	for range 2 {
		if err := l.Close(); err != nil {
			t.Errorf("Close() = %v, want nil", err)
		}
	}
	if err := h.Store.List(store.ListOptions{}).Close(); err != nil {
		t.Errorf("close before the first page: %v", err)
	}
}

func listCanceled(t *T, h Harness) {
	putAll(t, h.Store, []string{"a", "b", "c"})
	ctx, cancel := context.WithCancel(t.Context())
	l := h.Store.List(store.ListOptions{Page: 1})
	if _, err := l.Next(ctx); err != nil {
		t.Fatalf("Next() error = %v, want nil", err)
	}
	cancel()
	if page, err := l.Next(ctx); err == nil || err == io.EOF {
		t.Errorf("next after cancel = %q, %v", keysOf(page), err)
	} else {
		wantClass(t, "next after cancel", err, store.Canceled)
	}
	if err := l.Close(); err != nil {
		t.Errorf("Close() = %v, want nil", err)
	}
}
