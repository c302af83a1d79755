//go:build integration

package e2e_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// describeHistory returns the size and start of each version of a key, or "-" for a delete marker,
// oldest first.
func describeHistory(b *memory.Bucket, key string) (entries []string) {
	for _, o := range slices.Backward(b.History(key)) {
		entry := fmt.Sprintf("%d:%.5s", len(o.Data), o.Data)
		if o.Marker {
			entry = "-"
		}
		entries = append(entries, entry)
	}
	return entries
}

func TestHistoriesAreReplayedBetweenOSSAndCOS(t *testing.T) {
	t.Parallel()
	first, second, third := newOSSBucket(t), newCOSBucket(t), newOSSBucket(t)
	source := first.server.NewBucket(first.name)
	copies := []*memory.Bucket{second.server.NewBucket(second.name), third.server.NewBucket(third.name)}
	put := func(key, text string) error { return first.client.PutObject(key, strings.NewReader(text)) }
	remove := func(key string) error { return first.client.DeleteObject(key) }
	const odd = "a b+é"
	err := put(odd, "null")
	source.SetVersioning(memory.Enabled)
	err = errors.Join(err, put(odd, "same"), put(odd, "same"), put("deleted", "text"), put("large", strings.Repeat("x", 6<<20)))
	then := account.PointInTime().Format(time.RFC3339Nano)
	if err := errors.Join(err, remove(odd), remove(odd), put(odd, ""), remove("deleted"), put("large", "small")); err != nil {
		t.Fatal(err)
	}
	toCOS := &command{env: slices.Concat(first.env("SRC"), second.env("DST"))}
	toOSS := &command{env: slices.Concat(second.env("SRC"), third.env("DST"))}
	replay := func(c *command, from, to string) result {
		return c.run(t, "import", from, to, "--yes", "--versions", "all", "--set", "multipart.threshold=5MiB", "--set", "multipart.part_size=5MiB")
	}
	if r := replay(toCOS, first.location(""), second.location("")).want(t, 1); !strings.Contains(r.Stderr, "versioning is not enabled") {
		t.Errorf("copy to an unversioned bucket: stderr = %q, want the advice to enable versioning", r.Stderr)
	}
	for _, b := range copies {
		b.SetVersioning(memory.Enabled)
	}
	second.onRequest(loseFirstResponse(second.server, http.MethodPut))
	third.onRequest(loseFirstResponse(third.server, http.MethodDelete))
	for pass := 1; pass <= 2; pass++ {
		replay(toCOS, first.location(""), second.location("")).want(t, 0)
		replay(toOSS, second.location(""), third.location("")).want(t, 0)
		for _, key := range []string{odd, "deleted", "large"} {
			for i, b := range copies {
				if got, want := describeHistory(b, key), describeHistory(source, key); !slices.Equal(got, want) {
					t.Errorf("after pass %d, copy %d of %q has the history %q, want %q", pass, i+1, key, got, want)
				}
			}
		}
		if err := put("deleted", "again"); err != nil {
			t.Fatal(err)
		}
	}
	toCOS.run(t, "import", first.location("deleted"), second.location("then/"), "--yes", "--at", then).want(t, 0)
	if got, want := describeHistory(copies[0], "then/deleted"), []string{"4:text"}; !slices.Equal(got, want) {
		t.Errorf("the copy with --at has the history %q, want %q", got, want)
	}
}

// loseFirstResponse returns a hook that lets server execute the first request with the given method
// for the key "deleted", and then breaks the connection.
func loseFirstResponse(server http.Handler, method string) func(http.ResponseWriter, *http.Request) bool {
	var lost atomic.Bool
	return func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method != method || !strings.HasSuffix(r.URL.Path, "/deleted") || lost.Swap(true) {
			return false
		}
		server.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	}
}
