//go:build integration

package matrix_test

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// allowedFolder is the PREFIX of the manual's policies.
const allowedFolder = "allowed"

// gate is a proxy that denies each request whose permission is not named in a passage of the manual.
type gate struct {
	*stand
	endpoint string            // the proxy's URL
	url      string            // the location of allowedFolder behind the proxy
	direct   store.Destination // the same folder, without restrictions

	mu      sync.Mutex
	granted string
	denied  map[string]bool // the requests that were denied since the last grant
}

func newGate(t *testing.T, p place, rules vendorRules) *gate {
	g := &gate{stand: &stand{p, p.start(t)}}
	g.direct = g.open(t, allowedFolder, store.RoleDestination)
	server, err := url.Parse(g.options.Get("endpoint"))
	if err != nil {
		t.Fatal(err)
	}
	// The Host header is signed, so it stays.
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = server.Scheme, server.Host }}
	front := fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := fakehttp.Body(r)
		r.Body = io.NopCloser(bytes.NewReader(body))
		if g.allows(r, rules.needs(r)) {
			proxy.ServeHTTP(w, r)
			return
		}
		http.Error(w, rules.denial, http.StatusForbidden)
	}))
	g.endpoint = front + server.Path
	g.url = g.location(allowedFolder, "endpoint", g.endpoint).String()
	return g
}

func (g *gate) allows(r *http.Request, permissions []string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, name := range permissions {
		if !regexp.MustCompile(`(?i)\b` + regexp.QuoteMeta(name) + `\b`).MatchString(g.granted) {
			g.denied[r.Method+" "+r.RequestURI+" needs "+name] = true
			return false
		}
	}
	return true
}

func (g *gate) grant(passage string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.granted, g.denied = passage, map[string]bool{}
}

func (g *gate) denials() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return strings.Join(slices.Sorted(maps.Keys(g.denied)), "\n")
}

func (g *gate) put(t *testing.T, key string, size int, tags map[string]string) {
	t.Helper()
	body := store.Body{Bytes: make([]byte, size), Size: int64(size)}
	if _, err := g.direct.Put(t.Context(), key, body, store.PutOptions{Meta: store.Metadata{Tags: tags}}); err != nil {
		t.Fatal(err)
	}
}

func (g *gate) wantKeys(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	err := transfer.Walk(t.Context(), g.direct, func(o *store.Object) error {
		if o.Kind == store.KindObject {
			got = append(got, o.Key)
		}
		return nil
	})
	if slices.Sort(got); err != nil || !slices.Equal(got, want) {
		t.Fatalf("%s has the keys %q (%v), want %q", g.url, got, err, want)
	}
}

// TestPermissionsInTheManual runs each command with no more permissions than its store's page lists.
func TestPermissionsInTheManual(t *testing.T) {
	for _, p := range places()[1:] { // A directory has no such list.
		t.Run(p.scheme, func(t *testing.T) {
			busy.Parallel(t)
			checkPermissions(t, p, permissionRules[p.scheme])
		})
	}
}

func checkPermissions(t *testing.T, p place, rules vendorRules) {
	from, to := newGate(t, p, rules), newGate(t, p, rules)
	reading, _ := passages(t, p.scheme, rules.source)
	_, writing := passages(t, p.scheme, rules.destination)
	env, home := slices.Concat(from.env("SRC"), to.env("DST")), ""
	// grant also discards the state of earlier jobs, which would protect the destination.
	grant := func(source, destination string) {
		from.grant(source)
		to.grant(destination)
		home = t.TempDir()
	}
	run := func(succeeds bool, args ...string) {
		t.Helper()
		program := driver.Program{Path: shared.binary, Env: slices.Concat(env, []string{"HOME=" + home, "XDG_STATE_HOME=" + home})}
		result, err := program.Run(t.Context(), args...)
		t.Logf("brigade %q exited with %d:\n%s%s", args, result.Code, tail(result.Stdout), tail(result.Stderr))
		if err != nil || succeeds != (result.Code == 0) {
			t.Fatalf("brigade %s: exit code %d, error %v; want success = %v\ndenied at the source:\n%s\ndenied at the destination:\n%s",
				args[0], result.Code, err, succeeds, from.denials(), to.denials())
		}
	}
	job := func(command string, flags ...string) {
		t.Helper()
		run(true, slices.Concat([]string{command, from.url, to.url}, flags)...)
	}

	if p.scheme != "uss" && p.scheme != "azblob" { // A sync from an unordered listing deletes nothing.
		to.put(t, "extra", 1, nil)
	}
	deletable := time.After(3 * time.Second) // A sync spares objects that may be newer than its pass.
	from.put(t, "a", 1, nil)
	grant(reading, reading)
	run(false, "copy", from.url, to.url)

	grant(reading, writing)
	from.put(t, "large", 6<<20, nil)
	run(true, "ls", from.url)
	job("plan")
	job("copy", "--set", "multipart.threshold=5MiB", "--set", "multipart.part_size=5MiB")
	from.put(t, "a", 2, nil)
	<-deletable
	job("sync", "--yes", "--set", "delete.max_share=100%")
	to.wantKeys(t, "a", "large")
	job("check")

	if source, destination := passages(t, p.scheme, rules.acl); source != "" && p.scheme != "s3" { // versitygw has no ACLs.
		grant(reading+source, writing+destination)
		from.put(t, "a", 3, nil)
		job("copy", "--set", "preserve.acl=true")
	}

	source, destination := passages(t, p.scheme, rules.tags)
	grant(reading+rules.deletion+" "+source, writing)
	from.put(t, "b", 1, nil)
	job("move", "--yes")
	from.wantKeys(t)
	to.wantKeys(t, "a", "b", "large")

	grant(reading, writing)
	both := env
	env = slices.Concat(to.env("SRC"), to.env("DST"))
	run(true, "remote", "test", to.url, "--write")
	run(true, "rm", to.url, "--recursive", "--yes", "--set", "delete.max_share=100%")
	to.wantKeys(t)
	env = both

	grant(reading+source, writing+destination)
	from.put(t, "plain", 1, nil)
	from.put(t, "tagged", 1, map[string]string{"team": "a"})
	job("migrate", "--yes")
	from.put(t, "tagged", 1, map[string]string{"team": "b"})
	job("migrate", "--yes", "--final", "--output", home+"/report.html")
	to.wantKeys(t, "plain", "tagged")
}
