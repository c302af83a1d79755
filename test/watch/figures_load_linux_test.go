//go:build integration && figures

package watch_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

const (
	changesPerSecond = 200
	objectSize       = 1024
)

func objectKey(i int) string { return fmt.Sprintf("d%04d/k%03d", i/1000, i%1000) }

func objectVersion(n int) account.Object {
	return account.Object{Data: fmt.Appendf(nil, "%*d", objectSize, n)}
}

// fillMinIO uploads one object, and copies its file within MinIO's directory to make the others,
// which saves minutes. That file holds the content of a small object, but not its key.
func fillMinIO(t *testing.T, s *servers.S3Server, objects int) {
	c := account.New(s)
	must(t, c.CreateBucket(t.Context(), bucket, account.Unversioned))
	_, err := c.Put(t.Context(), bucket, objectKey(0), objectVersion(-1))
	must(t, err)
	file := func(i int) string { return filepath.Join(s.Dir, bucket, objectKey(i), "xl.meta") }
	data, err := os.ReadFile(file(0))
	must(t, err)
	for i := 1; i < objects; i++ {
		must(t, os.MkdirAll(filepath.Dir(file(i)), 0o700))
		must(t, os.WriteFile(file(i), data, 0o600))
	}
}

// lagMeter measures the time from the source's response to a change until the destination has
// handled a write of that key. A key has at most one pending change.
type lagMeter struct {
	mu      sync.Mutex
	pending map[string]time.Time // when the source responded; until then, when the request was sent
	lags    []time.Duration
}

// begin reserves a key, and returns false if it has a pending change.
func (m *lagMeter) begin(key string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, taken := m.pending[key]
	if !taken {
		m.pending[key] = time.Now()
	}
	return !taken
}

func (m *lagMeter) acknowledged(key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, ok := m.pending[key]; ok {
		m.pending[key] = time.Now()
	}
}

func (m *lagMeter) arrived(key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if since, ok := m.pending[key]; ok {
		m.lags = append(m.lags, time.Since(since))
		delete(m.pending, key)
	}
}

// read returns the sorted lags of all but the first skip changes, and the number of pending changes.
func (m *lagMeter) read(skip int) (lags []time.Duration, pending int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(slices.Values(m.lags[skip:])), len(m.pending)
}

func percentile(sorted []time.Duration, p int) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[(len(sorted)-1)*p/100].Round(time.Millisecond)
}

// generateLoad changes the source at a constant rate. Half of the changes overwrite a random object,
// a quarter create one, and a quarter delete one that was created ten seconds earlier.
func generateLoad(ctx context.Context, c *account.Client, m *lagMeter, objects int, length time.Duration) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(16)
	r, began := rand.New(rand.NewPCG(1, 0)), time.Now()
	var created []string
	for n := 0; time.Since(began) < length && ctx.Err() == nil; n++ {
		time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / changesPerSecond)))
		key := objectKey(r.IntN(objects))
		deletes := n%4 == 0 && len(created) > 10*changesPerSecond/4 && m.begin(created[0])
		if deletes {
			key, created = created[0], created[1:]
		} else if n%4 == 1 || !m.begin(key) {
			key = fmt.Sprint(key, "-", n)
			created = append(created, key)
			m.begin(key)
		}
		group.Go(func() error {
			defer m.acknowledged(key)
			if deletes {
				return c.Delete(ctx, bucket, key, "")
			}
			_, err := c.Put(ctx, bucket, key, objectVersion(n))
			return err
		})
	}
	return group.Wait()
}

// traffic counts the requests that one store receives.
type traffic struct {
	requests, listings, entries atomic.Int64
	large                       atomic.Int64 // listings with more than smallListing entries
}

// smallListing is the most entries that a check of access or of a single key may list.
const smallListing = 10

// count returns a handler that counts each request and passes it to next.
func (c *traffic) count(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		c.requests.Add(1)
		if q := s3op.Parse(r); q.Query.Has("events") || q.Op != s3op.ListObjects && !q.Query.Has("versions") {
			next.ServeHTTP(w, r)
			return
		}
		page := httptest.NewRecorder()
		next.ServeHTTP(page, r)
		entries := bytes.Count(page.Body.Bytes(), []byte("<Key>")) + bytes.Count(page.Body.Bytes(), []byte("<CommonPrefixes>"))
		c.listings.Add(1)
		c.entries.Add(int64(entries))
		if entries > smallListing {
			c.large.Add(1)
		}
		maps.Copy(w.Header(), page.Header())
		w.WriteHeader(page.Code)
		w.Write(page.Body.Bytes())
	}
}

// take describes the counts and resets them.
func (c *traffic) take() string {
	return fmt.Sprintf("%d requests, of which %d listings with %d entries (%d with more than %d)",
		c.requests.Swap(0), c.listings.Swap(0), c.entries.Swap(0), c.large.Swap(0), smallListing)
}
