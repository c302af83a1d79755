package s3

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// startServer lists keys, and has a fault in the pages that start after a key. Its token is a key.
type startServer struct {
	keys     []string
	fault    string
	requests atomic.Int64
	listed   atomic.Int64 // the keys in all responses
}

// maxTestPage is the size of a startServer's largest page.
const maxTestPage = 20

func (s *startServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.requests.Add(1)
	if s.fault == "MinIO" {
		w.Header().Set("Server", "MinIO")
	}
	q := r.URL.Query()
	prefix, token, after := q.Get("prefix"), q.Get("continuation-token"), q.Get("start-after")
	size, _ := strconv.Atoi(q.Get("max-keys"))
	size = min(size, maxTestPage)
	rest := slices.DeleteFunc(slices.Clone(s.keys), func(key string) bool {
		return !strings.HasPrefix(key, prefix) || key <= max(token, after)
	})
	fault := s.fault
	if after == "" {
		fault = ""
	}
	switch fault {
	case "ends early":
		rest = rest[:min(len(rest), size/2)]
	case "starts late":
		rest = rest[min(len(rest), 3):]
	case "skips keys":
		rest = slices.DeleteFunc(rest, func(key string) bool { return key[len(key)-1]%3 == 0 })
	case "MinIO":
		rest = rest[:min(len(rest), max(0, size+4-s.walkedInVain(prefix, after)))]
	}
	inner := entries(rest[:min(size, len(rest))]...)
	switch {
	case len(rest) <= size:
	case fault == "token skips a key":
		inner += more(rest[size])
	default:
		inner += more(rest[size-1])
	}
	s.listed.Add(int64(min(size, len(rest))))
	_, _ = io.WriteString(w, listing(inner))
}

// walkedInVain returns the number of keys that MinIO counts against a page, although they precede it. See
// the comment in list_minio.go.
func (s *startServer) walkedInVain(prefix, after string) (n int) {
	for i := strings.LastIndexByte(prefix, '/') + 1; i < len(after); i++ {
		if after[i] == '/' {
			n += sort.SearchStrings(s.keys, after[:i+1]) - sort.SearchStrings(s.keys, after[:i])
		}
	}
	return n
}

func siblingKeys(r *rand.Rand) (keys []string) {
	names := []string{"a", "a-old", "a.1", "a0", "a00", "a_new", "b"}
	for range 8 {
		dir := ""
		for range r.IntN(4) {
			dir += names[r.IntN(len(names))] + "/"
		}
		keys = append(keys, dir+"a0")
		for i := range r.IntN(3 * maxTestPage) {
			keys = append(keys, fmt.Sprintf("%sf%02d", dir, i))
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// checked returns s after it has recognized its server, as every job's store has.
func checked(t *testing.T, s *Store) *Store {
	t.Helper()
	if _, err := s.Check(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

func openStartServer(t *testing.T, server *startServer) *Store {
	t.Helper()
	defer server.requests.Store(0)
	return checked(t, openFake(t, "", server.ServeHTTP))
}

func TestListingFromAnyKeyIsComplete(t *testing.T) {
	r := rand.New(rand.NewPCG(seeds.For(t), 0))
	for _, fault := range []string{"", "ends early", "starts late", "skips keys", "token skips a key", "MinIO"} {
		for range 4 {
			keys := siblingKeys(r)
			s := openStartServer(t, &startServer{keys: keys, fault: fault})
			for range 8 {
				key := keys[r.IntN(len(keys))]
				after := []string{key, key + "x", key[:1+r.IntN(len(key))]}[r.IntN(3)]
				opts := store.ListOptions{From: store.Next(after), First: r.IntN(2) * 5, Whole: r.IntN(2) == 0}
				got, err := listAll(t.Context(), s.List(opts))
				if want := keys[sort.SearchStrings(keys, opts.From):]; err != nil || !slices.Equal(got, want) {
					t.Fatalf("server %q: List(%+v) = %q, %v, want %q", fault, opts, got, err, want)
				}
			}
		}
	}
}

func TestListingReachesItsStartWithoutReadingAllKeysBefore(t *testing.T) {
	var keys []string
	for i := range 3000 {
		keys = append(keys, fmt.Sprintf("d%d/%04d", i/2000, i))
	}
	for _, c := range []struct {
		name        string
		opts        store.ListOptions
		first       string
		maxRequests int64
	}{
		{"after an existing key", store.ListOptions{From: store.Next("d1/2500"), Page: 5}, "d1/2501", 3},
		{"after an absent key", store.ListOptions{From: store.Next("d0/5"), Page: 5}, "d1/2000", 45},
		{"where keys may be omitted", store.ListOptions{From: store.Next("d0/5"), Page: 5, MayOmit: true}, "d1/2000", 1},
		{"one directory", store.ListOptions{From: store.Next("d1/"), To: "d10", Page: 5}, "d1/2000", 1},
		{"one key", store.ListOptions{From: store.JustBefore("d1/2500"), Prefix: "d1/2500", Page: 1}, "d1/2500", 1},
	} {
		server := &startServer{keys: keys}
		l := openStartServer(t, server).List(c.opts)
		page, err := l.Next(t.Context())
		l.Close()
		if err != nil || page[0].Key != c.first {
			t.Fatalf("%s: Next() = %v, %v, want a page that begins with %q", c.name, page, err, c.first)
		}
		if got := server.requests.Load(); got > c.maxRequests || server.listed.Load() > 100 {
			t.Errorf("%s: %d requests listed %d keys, want at most %d and 100", c.name, got, server.listed.Load(), c.maxRequests)
		}
	}
}

func TestListingOfOneDirectoryDoesNotClaimTheEndOfTheStore(t *testing.T) {
	s := openStartServer(t, &startServer{keys: []string{"a/1", "b"}})
	l := s.List(store.ListOptions{From: store.Next("a/"), To: "a0"})
	if keys, err := listAll(t.Context(), l); err != nil || !slices.Equal(keys, []string{"a/1"}) {
		t.Fatalf("List() = %q, %v, want a/1", keys, err)
	}
	if l.(interface{ ReachedEnd() bool }).ReachedEnd() {
		t.Error("ReachedEnd() = true, want false, because the key b follows")
	}
}

func TestListingUsesTheLocationsPrefixIfLongerOnesAreDenied(t *testing.T) {
	server := &startServer{keys: []string{"a/1", "a/2", "b/1"}, fault: "MinIO"}
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("prefix") != "" {
			refuse(w, 403, "AccessDenied", "Access Denied.")
			return
		}
		server.ServeHTTP(w, r)
	})
	keys, err := listAll(t.Context(), s.List(store.ListOptions{From: store.Next("a/1"), First: 5}))
	if want := server.keys[1:]; err != nil || !slices.Equal(keys, want) {
		t.Errorf("List() = %q, %v, want %q", keys, err, want)
	}
}
