package s3

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestShortRangesOfMinIOAvoidContinuationTokens(t *testing.T) {
	var all []string
	for i := range 100 {
		all = append(all, fmt.Sprintf("k%02d", i))
	}
	for _, c := range []struct {
		name, server string
		opts         store.ListOptions
		keys, tokens int // The keys include the one that ends the range. Each page has two.
	}{
		{"a task's range", "MinIO", store.ListOptions{To: "k09", First: 2}, 10, 0},
		{"a range of 40 pages", "MinIO", store.ListOptions{To: "k79", First: 2}, 80, 8},
		{"a scan's range", "MinIO", store.ListOptions{To: "k09"}, 10, 4},
		{"the rest of the bucket", "MinIO", store.ListOptions{First: 2}, 100, 49},
		{"another server", "other", store.ListOptions{To: "k09", First: 2}, 10, 4},
	} {
		var tokens atomic.Int64
		list := brokenPaging(all, map[string]string{"continuation-token": "works", "start-after": "works"})
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("continuation-token") {
				tokens.Add(1)
			}
			w.Header().Set("Server", c.server)
			list(w, r)
		})
		keys, err := listAll(t.Context(), checked(t, s).List(c.opts))
		if err != nil || !slices.Equal(keys, all[:c.keys]) {
			t.Errorf("%s: List = %q, %v, want the first %d keys", c.name, keys, err, c.keys)
		}
		if got := int(tokens.Load()); got != c.tokens {
			t.Errorf("%s: List sent %d continuation tokens, want %d", c.name, got, c.tokens)
		}
	}
}

func TestScanOfMinIOAvoidsTokensUnlessADirectoryIsLarge(t *testing.T) {
	page := func(key func(i int) string) (objects []store.Object) {
		for i := range 1000 {
			objects = append(objects, store.Object{Key: key(i)})
		}
		return objects
	}
	tree := page(func(i int) string { return fmt.Sprintf("top/d%02d/f%03d", i/20, i) })
	for _, c := range []struct {
		name   string
		pages  int
		latest []store.Object
		want   bool
	}{
		{"small directories", 1, tree, true},
		{"two trees", 1, page(func(i int) string { return fmt.Sprintf("t%d/d%03d/f", i/500, i) }), true},
		{"a long listing", maxPagesByKey, tree, false},
		{"one flat directory", 1, page(func(i int) string { return fmt.Sprintf("top/f%03d", i) }), false},
		{"a flat bucket", 1, page(func(i int) string { return fmt.Sprintf("f%03d", i) }), false},
		{"a directory for each key", 1, page(func(i int) string { return fmt.Sprintf("top/d%03d/f", i) }), false},
		{"no keys", 1, nil, false},
	} {
		if got := avoidsMinIOToken(false, c.pages, c.latest); got != c.want {
			t.Errorf("%s: avoidsMinIOToken() = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestScanOfMinIOKeepsTheTokenOnceItHasOne(t *testing.T) {
	var all []string
	for i := range 200 {
		dir := fmt.Sprintf("d%02d/", i/10)
		if i/20 == 2 {
			dir = "d04-flat-"
		}
		all = append(all, fmt.Sprintf("%sk%03d", dir, i))
	}
	var tokens atomic.Int64
	list := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Server", "MinIO")
		query := r.URL.Query()
		if query.Has("continuation-token") {
			tokens.Add(1)
		}
		after := cmp.Or(query.Get("continuation-token"), query.Get("start-after"))
		from := sort.SearchStrings(all, after+"\x00")
		all := slices.DeleteFunc(slices.Clone(all[from:]), func(key string) bool { return !strings.HasPrefix(key, query.Get("prefix")) })
		keys := all[:min(20, len(all))]
		fmt.Fprintf(w, "<ListBucketResult><KeyCount>%d</KeyCount><IsTruncated>%t</IsTruncated>", len(keys), 20 < len(all))
		if 20 < len(all) {
			fmt.Fprintf(w, "<NextContinuationToken>%s</NextContinuationToken>", keys[19])
		}
		for _, key := range keys {
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>1</Size></Contents>", key)
		}
		fmt.Fprint(w, "</ListBucketResult>")
	}
	s := checked(t, openFake(t, "", list))
	keys, err := listAll(t.Context(), s.List(store.ListOptions{}))
	if err != nil || !slices.Equal(keys, all) {
		t.Errorf("List = %q, %v, want all %d keys", keys, err, len(all))
	}
	if got := tokens.Load(); got != 7 {
		t.Errorf("List sent %d continuation tokens, want one for each of the 7 pages after the flat one", got)
	}
	tokens.Store(0)
	if _, err := listAll(t.Context(), s.List(store.ListOptions{Whole: true})); err != nil || tokens.Load() != 9 {
		t.Errorf("a whole listing sent %d continuation tokens, %v, want one for each of the 9 later pages", tokens.Load(), err)
	}
}
