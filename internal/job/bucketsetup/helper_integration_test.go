//go:build integration

package bucketsetup_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// rig is a job from the bucket "old" to the bucket "new" of a real server. Only the requests for the
// destination pass through a proxy.
type rig struct {
	*account.Client
	t      *testing.T
	server *servers.S3Server
	proxy  http.Handler
	env    *job.Env
	sides  job.Sides
	spec   fsm.Spec
	job    fsm.Job
	// crashAt is the stage whose next commit fails; "" for none.
	crashAt fsm.BucketStage

	mu     sync.Mutex
	writes []string                    // as METHOD QUERY
	faults map[string]http.HandlerFunc // by METHOD QUERY; each handles one request
}

func newRig(t *testing.T, kind account.Kind, settings ...string) *rig {
	s := servers.StartVersityGW(t)
	r := &rig{Client: account.New(s), t: t, server: s, env: &job.Env{Stores: job.Providers()}, faults: map[string]http.HandlerFunc{}}
	target, err := url.Parse(s.URL)
	r.must(err)
	r.proxy = httputil.NewSingleHostReverseProxy(target)
	front := httptest.NewServer(r)
	t.Cleanup(front.Close)
	r.sides.Source = r.side(store.RoleSource, "s3://old/?region=us-east-1&endpoint="+s.URL, s.AccessKey, s.SecretKey)
	r.sides.Destination = r.side(store.RoleDestination, "s3://new/?region=us-east-1&endpoint="+front.URL, s.AccessKey, s.SecretKey)
	r.job.Type = fsm.TypeCopy
	r.spec = fsm.Spec{Type: fsm.TypeCopy, Buckets: fsm.BucketsSpec{Create: true, Settings: settings}}
	r.must(r.CreateBucket(t.Context(), "old", kind))
	for _, name := range settings {
		r.must(r.SetSetting(t.Context(), "old", name, 1))
	}
	return r
}

func (r *rig) side(role store.Role, url, access, secret string) *job.Side {
	at, err := store.Parse(url)
	r.must(err)
	return &job.Side{Role: role, At: at, Credentials: store.Credentials{AccessKey: access, SecretKey: secret}}
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	name := strings.TrimRight(req.Method+" "+req.URL.RawQuery, " =")
	r.mu.Lock()
	if req.Method == http.MethodPut || req.Method == http.MethodDelete {
		r.writes = append(r.writes, name)
	}
	handle := r.faults[name]
	delete(r.faults, name)
	r.mu.Unlock()
	if handle == nil {
		handle = r.proxy.ServeHTTP
	}
	handle(w, req)
}

// once lets handle respond to the next request with the given method and query.
func (r *rig) once(name string, handle http.HandlerFunc) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.faults[name] = handle
}

func refuse(status int, code string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
	}
}

// run does the work that the bucket is waiting for.
func (r *rig) run() error {
	return r.env.SetUpBucket(r.t.Context(), &r.job, r.sides, r.spec, func(_ context.Context, b fsm.Bucket) (uint64, error) {
		if r.crashAt != "" && b.Stage == r.crashAt {
			r.crashAt = ""
			return 0, fmt.Errorf("crashed before %s", b.Stage)
		}
		b.Index++
		r.job.Bucket = &b
		bucketsetup.CheckCodes(r.t, &r.job)
		return b.Index, nil
	})
}

// endPass makes the next run the one at the end of a pass.
func (r *rig) endPass(final bool) { r.job.Bucket.Stage, r.job.Bucket.Final = fsm.StageClosing, final }

// expect calls run, and checks its writes and the outcomes.
func (r *rig) expect(writes, outcomes string) {
	r.t.Helper()
	r.must(r.run())
	r.checkWrites(writes)
	var got []string
	for _, s := range r.job.Bucket.Settings {
		got = append(got, s.Name+":"+s.Outcome)
	}
	if strings.Join(got, ", ") != outcomes {
		r.t.Errorf("settings = %+v, want %s", r.job.Bucket.Settings, outcomes)
	}
}

// expectError calls run, and checks its writes and a part of its error.
func (r *rig) expectError(writes, part string) {
	r.t.Helper()
	if err := r.run(); err == nil || !strings.Contains(err.Error(), part) {
		r.t.Errorf("SetUpBucket() error = %v, want one with %q", err, part)
	} else if strings.Contains(err.Error(), "--set ") && protocol.DiagnosisOf(err) == nil {
		r.t.Errorf("SetUpBucket() error = %v, want its advice in a diagnosis", err)
	}
	r.checkWrites(writes)
}

func (r *rig) checkWrites(want string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if got := strings.Join(r.writes, ", "); got != want {
		r.t.Errorf("writes = %q, want %q", got, want)
	}
	r.writes = nil
}
