package s3

import (
	"fmt"
	"net/http"
	"slices"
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
		keys, err := listAll(t.Context(), s.List(c.opts))
		if err != nil || !slices.Equal(keys, all[:c.keys]) {
			t.Errorf("%s: List = %q, %v, want the first %d keys", c.name, keys, err, c.keys)
		}
		if got := int(tokens.Load()); got != c.tokens {
			t.Errorf("%s: List sent %d continuation tokens, want %d", c.name, got, c.tokens)
		}
	}
}
