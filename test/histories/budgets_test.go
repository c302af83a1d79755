//go:build integration

package histories_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

const budgetObjects = 100

// disguise is the way in which a meter changes the behavior of MinIO.
type disguise int

const (
	asMinIO    disguise = iota
	asOther             // the server has another name, and its listings have no metadata
	hidingTags          // the credentials may not read tags, so listings omit them
)

var (
	listedMetadata = regexp.MustCompile(`<UserMetadata>.*?</UserMetadata>|<UserTags>.*?</UserTags>|<Internal>.*?</Internal>`)
	listedTags     = regexp.MustCompile(`<UserTags>.*?</UserTags>`)
)

// meter counts the requests to two servers.
type meter struct {
	mu       sync.Mutex
	disguise disguise
	counts   map[string]int
}

// proxy returns the URL of a counting proxy for server.
func (m *meter) proxy(t *testing.T, server *servers.S3Server) string {
	target, err := url.Parse(server.URL)
	must(t, err)
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.ModifyResponse = m.rewrite
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := s3op.Parse(r)
		if m.count(q, r.Method) == hidingTags && q.Key != "" && q.Query.Has("tagging") {
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func (m *meter) count(q s3op.Request, method string) disguise {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case q.Bucket == "minio": // the admin API
	case q.Key != "":
		m.counts["object"]++
		if !q.Query.Has("retention") && !q.Query.Has("legal-hold") {
			m.counts[method+" "+q.Op.String()]++
		}
	case q.Query.Has("max-keys"):
		m.counts["list"]++
	}
	return m.disguise
}

func (m *meter) rewrite(resp *http.Response) error {
	m.mu.Lock()
	hidden := map[disguise]*regexp.Regexp{asOther: listedMetadata, hidingTags: listedTags}[m.disguise]
	m.mu.Unlock()
	if hidden == listedMetadata {
		resp.Header.Set("Server", "other")
		resp.Header.Del("X-Amz-Request-Id")
		resp.Header.Del("X-Xss-Protection")
	}
	if hidden == nil || !resp.Request.URL.Query().Has("metadata") {
		return nil
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	body = hidden.ReplaceAll(body, nil)
	resp.Body = io.NopCloser(bytes.NewReader(body))
	resp.Header.Set("Content-Length", strconv.Itoa(len(body)))
	return err
}

// reset returns the counts since the last call, and sets the disguise.
func (m *meter) reset(d disguise) map[string]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	counts := m.counts
	m.counts, m.disguise = map[string]int{}, d
	return counts
}

// meteredWorld is a world whose requests to both servers are counted.
type meteredWorld struct {
	*world
	meter    meter
	from, to string
	until    time.Time // the end of the retentions
}

// newMeteredWorld fills the source with n objects that are a day old. Every other one has a tag.
func newMeteredWorld(t *testing.T, src, dst *servers.S3Server, kind account.Kind, n int) *meteredWorld {
	w := &meteredWorld{world: newWorld(t, src, dst), until: time.Now().Add(time.Hour).Truncate(time.Second)}
	w.from, w.to = w.src.url(w.meter.proxy(t, src)), w.dst.url(w.meter.proxy(t, dst))
	must(t, w.src.CreateBucket(t.Context(), w.src.name, kind))
	backdate := s3.WithAPIOptions(smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", time.Now().Add(-24*time.Hour).UTC().Format(time.RFC3339Nano)))
	var writes errgroup.Group
	writes.SetLimit(8)
	for i := range n {
		in := &s3.PutObjectInput{Bucket: &w.src.name, Key: aws.String(budgetKey(i)), Body: strings.NewReader(budgetKey(i))}
		if i%2 == 1 {
			in.Tagging = aws.String("color=light+red&a%2Bb=")
		}
		if kind == account.Locked {
			in.ObjectLockMode, in.ObjectLockRetainUntilDate = types.ObjectLockModeGovernance, &w.until
		}
		writes.Go(func() error {
			_, err := w.src.S3.PutObject(t.Context(), in, backdate)
			return err
		})
	}
	must(t, writes.Wait())
	return w
}

func budgetKey(i int) string { return fmt.Sprintf("dir/key %03d", i) }

// measure runs a command, and returns its output and its requests.
func (w *meteredWorld) measure(d disguise, code int, command string, flags ...string) (string, map[string]int) {
	w.Helper()
	w.meter.reset(d)
	output := w.exec(code, append([]string{command, w.from, w.to}, flags...)...)
	return output, w.meter.reset(d)
}

// migrateWithin runs migrate, and checks its requests per object, without fixed costs.
func (w *meteredWorld) migrateWithin(d disguise, budget float64, flags ...string) map[string]int {
	w.Helper()
	const fixedListings = 50
	fixedRequests := 35
	_, counts := w.measure(d, 0, "migrate", append(flags, "--yes", "--concurrency", "8")...)
	if counts["PUT PutObject"] >= budgetObjects {
		fixedRequests += 55 // The plan measures some downloads, and the first copies are read back.
		if d == asOther {
			fixedRequests += 2 * 64 // The plan and the first pass each sample the ACLs.
		}
	}
	w.Logf("migrate %v: %v", flags, counts)
	sent := max(0, counts["object"]-fixedRequests) + max(0, counts["list"]-fixedListings)
	if got := float64(sent) / budgetObjects; got > budget {
		w.Errorf("migrate %v sent %.2f requests per object, want at most %v: %v", flags, got, budget, counts)
	}
	return counts
}

func TestMigrationBudgets(t *testing.T) {
	src, dst := servers.StartMinIO(t), servers.StartMinIO(t)
	for name, c := range map[string]struct {
		kind   account.Kind
		server disguise // in the runs before the last
		first  float64
		final  map[disguise]float64
	}{
		"plain":           {account.Unversioned, asMinIO, 2, map[disguise]float64{asMinIO: 0.1}},
		"plain elsewhere": {account.Unversioned, asOther, 3, map[disguise]float64{asOther: 2}},
		"versioned":       {account.Enabled, asMinIO, 3, map[disguise]float64{asMinIO: 0.1, asOther: 2}},
		"locked":          {account.Locked, asMinIO, 7, map[disguise]float64{asMinIO: 0.1, asOther: 6}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newMeteredWorld(t, src, dst, c.kind, budgetObjects)
			w.migrateWithin(c.server, c.first)
			w.wantSameTags()
			if c.server == asOther {
				w.migrateWithin(asOther, 0)
			}
			for d, budget := range c.final {
				if n := w.migrateWithin(d, budget, "--final")["GET GetObject"]; n > 0 {
					t.Errorf("migrate --final downloaded %d objects, want 0", n)
				}
			}
		})
	}
}

func TestChangesOfOnlyTagsOrLocksAreFound(t *testing.T) {
	src, dst := servers.StartMinIO(t), servers.StartMinIO(t)
	for name, c := range map[string]struct {
		kind     account.Kind
		disguise disguise
	}{
		"objects": {account.Unversioned, asMinIO}, "objects elsewhere": {account.Unversioned, asOther},
		"versions": {account.Locked, asMinIO}, "versions elsewhere": {account.Locked, asOther},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newMeteredWorld(t, src, dst, c.kind, 10)
			w.measure(c.disguise, 0, "migrate", "--yes")
			tag := types.Tag{Key: aws.String("color"), Value: aws.String("blue")}
			w.src.retag(budgetKey(1), nil)
			w.src.retag(budgetKey(2), nil, tag)
			w.dst.retag(budgetKey(3), nil)
			w.dst.retag(budgetKey(4), nil, tag)
			changed, check := 4, []string{"--set", "preset=migrate", "--set", "preserve.tags=true", "--json"}
			if c.kind == account.Locked {
				hold := account.Lock{LegalHold: true}
				w.src.lock(budgetKey(5), hold)
				w.src.lock(budgetKey(6), account.Lock{Mode: "GOVERNANCE", RetainUntil: w.until.Add(time.Hour)})
				w.dst.lock(budgetKey(7), hold)
				changed += 3
			}
			output, _ := w.measure(c.disguise, 4, "check", check...)
			for i := range 10 {
				if got, want := strings.Contains(output, budgetKey(i)), i >= 1 && i <= changed; got != want {
					t.Errorf("check reports %q = %t, want %t:\n%s", budgetKey(i), got, want, output)
				}
			}
			w.measure(c.disguise, 0, "migrate", "--yes", "--final")
			w.wantSameTags()
			w.wantEqual()
			if c.kind == account.Locked { // No pass can shorten this retention.
				w.dst.lock(budgetKey(8), account.Lock{Mode: "GOVERNANCE", RetainUntil: w.until.Add(time.Hour)})
				output, _ := w.measure(c.disguise, 4, "migrate", "--yes", "--final")
				w.wantText(output, "stricter lock")
			}
		})
	}
}

func (b bucket) lock(key string, lock account.Lock) {
	b.t.Helper()
	must(b.t, b.SetLock(b.t.Context(), b.name, key, b.read().Keys[key][0].ID, lock))
}

// MinIO lists an object as if it had no tags if the credentials may not read them.
func TestTagsThatListingsHideAreNotTakenAsAbsent(t *testing.T) {
	server := servers.StartMinIO(t)
	w := newMeteredWorld(t, server, server, account.Enabled, 1)
	w.measure(asMinIO, 0, "migrate", "--yes")
	w.src.retag(budgetKey(0), nil, types.Tag{Key: aws.String("a"), Value: aws.String("b")})
	output, _ := w.measure(hidingTags, 3, "migrate", "--yes", "--final")
	w.wantText(output, "AccessDenied")
}
