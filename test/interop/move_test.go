//go:build integration && nightly

package interop_test

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// move moves files to the server, within it, to another server and back, and to a directory.
func (s *scenario) move() {
	files := map[string][]byte{
		"empty": {}, "a b+c%20&.txt": []byte("odd name"), "d/e/中文": []byte("nested"), "twin": []byte("the source's"),
		"parts": []byte(strings.Repeat("0123456789", 600_000)),
	}
	from, back := s.t.TempDir(), s.t.TempDir()
	for name, content := range files {
		must(s.t, os.MkdirAll(filepath.Dir(filepath.Join(from, name)), 0o755))
		must(s.t, os.WriteFile(filepath.Join(from, name), content, 0o644))
	}
	move := func(from, to site, src, dst string, flags ...string) {
		s.t.Helper()
		args := append([]string{"move", src, dst, "--move-min-age=0s", "--set=multipart.threshold=5MiB", "--set=multipart.part_size=5MiB"}, flags...)
		if got := s.runBetween(from, to, exitcode.OK, args...).Objects.Moved; got != len(files) {
			s.t.Errorf("brigade %q moved %d objects, want %d", args, got, len(files))
		}
	}
	first, second, third := s.server.url(s.bucket+"/move/1/"), s.server.url(s.bucket+"/move/2/"), s.server.url(s.bucket+"/move/3/")

	// This object is newer than the file and has its size, so only its content shows that it is no copy.
	s.put(s.server, s.bucket, "move/1/twin", "someone else", nil)
	move(s.server, s.server, from, first, "--prune-dirs", "--overwrite")
	s.wantObjects(s.server, s.bucket, "move/1/", files)
	if left, err := os.ReadDir(from); err != nil || len(left) > 0 {
		s.t.Errorf("the source directory still has %v (error: %v), want nothing", left, err)
	}

	move(s.server, s.server, first, second)
	s.wantObjects(s.server, s.bucket, "move/1/", nil)
	s.wantObjects(s.server, s.bucket, "move/2/", files)

	s.moveOntoItself("move/2/")
	s.wantObjects(s.server, s.bucket, "move/2/", files)

	other := s.peer.NewBucket(s.t)
	move(s.server, s.peer, second, s.peer.url(other+"/"))
	s.wantObjects(s.server, s.bucket, "move/2/", nil)
	move(s.peer, s.server, s.peer.url(other+"/"), third)
	s.wantObjects(s.peer, other, "", nil)

	move(s.server, s.server, third, back)
	s.wantObjects(s.server, s.bucket, "move/3/", nil)
	got := maps.Clone(files)
	for name := range got {
		got[name], _ = os.ReadFile(filepath.Join(back, name))
	}
	s.wantContent("the directory", got, files)

	s.moveChangingObject(other)
	s.moveBothWays()
	s.moveWithLateBackup()
	s.moveWithLateUploads()
}

// moveUpToDeletion starts a move from a bucket, and holds its first request to delete key. finish lets
// the request through, and returns the exit code.
func (s *scenario) moveUpToDeletion(bucket, prefix, key string, to site, dst string) (finish func() int) {
	proxy, through := s.proxied(s.server)
	held, release := make(chan struct{}), make(chan struct{})
	arrived := sync.OnceFunc(func() { close(held) })
	proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.DeleteObject}, Fault: faults.Fault{Until: release}, Match: func(got string) bool {
		if got == prefix+key {
			arrived()
		}
		return got == prefix+key
	}})
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	s.t.Cleanup(cancel)
	job, err := driver.Capture(s.program(s.server, to).Command(ctx, "move", through.url(bucket+"/"+prefix), dst, "--move-min-age=0s"))
	must(s.t, err)
	select {
	case <-held:
	case <-ctx.Done():
		s.t.Fatalf("the move never tried to delete %s: %+v", key, job.Result())
	}
	return func() int {
		close(release)
		return job.Result().Code
	}
}

// moveBothWays runs a move in the opposite direction while the first is about to delete. The two have
// different names for the server, and do not share their state.
func (s *scenario) moveBothWays() {
	other, dir := s.peer.NewBucket(s.t), s.t.TempDir()
	for _, c := range []struct{ prefix, dst, back string }{
		{"move/5/", s.peer.url(other + "/"), s.peer.url(other + "/")},
		{"move/6/", dir, dir},
	} {
		s.put(s.server, s.bucket, c.prefix+"d/k", "only", nil)
		finish := s.moveUpToDeletion(s.bucket, c.prefix, "d/k", s.peer, c.dst)
		back := s.runBetween(s.peer, s.server, exitcode.Failed, "move", c.back, s.server.url(s.bucket+"/"+c.prefix),
			"--move-min-age=0s", "--accept-loss=all", "--overwrite", "--compare=size", "--state-dir="+s.t.TempDir())
		if code := finish(); code != exitcode.OK || back.Objects.Unmoved != 1 {
			s.t.Errorf("the move to %s exited with %d and the opposite one counted %+v, want 0 and one unmoved", c.dst, code, back.Objects)
		}
		s.wantObjects(s.server, s.bucket, c.prefix, nil)
	}
	s.wantObjects(s.peer, other, "", map[string][]byte{"d/k": []byte("only")})
	if left, err := os.ReadDir(filepath.Join(dir, "d")); err != nil || len(left) != 1 || left[0].Name() != "k" {
		s.t.Errorf("the directory has %v (error: %v), want only k", left, err)
	}
}

// delaying returns the server behind a gateway that answers the first matching request with a timeout, and a
// function that delivers this request. The gateway calls onHold once it has the whole request.
func (s *scenario) delaying(matches func(s3op.Request) bool, onHold func()) (through site, deliver func()) {
	proxy, _ := s.proxied(s.server)
	var late atomic.Pointer[http.Request]
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if late.Load() != nil || !matches(s3op.Parse(r)) {
			proxy.ServeHTTP(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body) // The server rejects an incomplete body.
		held := r.Clone(s.t.Context())
		held.Body = io.NopCloser(bytes.NewReader(body))
		late.Store(held)
		onHold()
		w.WriteHeader(http.StatusGatewayTimeout)
	}))
	s.t.Cleanup(gateway.Close)
	behind := *s.server.S3Server
	behind.URL = gateway.URL
	return site{&behind, s.server.client}, func() {
		// A server that rejects a large upload may close the connection early, and the proxy then aborts.
		defer func() {
			if p := recover(); p != nil && p != any(http.ErrAbortHandler) {
				panic(p)
			}
		}()
		proxy.ServeHTTP(httptest.NewRecorder(), late.Load())
	}
}

// moveWithLateBackup replaces a moved object, and delays a request that backs it up until the move has ended.
func (s *scenario) moveWithLateBackup() {
	const prefix = "move/8/"
	s.put(s.server, s.bucket, prefix+"k", "first", nil)
	dir := s.t.TempDir()
	must(s.t, os.WriteFile(filepath.Join(dir, "k"), []byte("the second"), 0o644))
	var backup atomic.Pointer[string]
	through, deliver := s.delaying(func(q s3op.Request) bool {
		writes := q.Op == s3op.PutObject || q.Op == s3op.CopyObject
		return writes && strings.Contains(q.Key, ".brigade-replaced/") && strings.HasSuffix(q.Key, "/k") && backup.CompareAndSwap(nil, &q.Key)
	}, func() {})
	s.run(exitcode.OK, "move", dir, through.url(s.bucket+"/"+prefix), "--move-min-age=0s")
	deliver()
	if got := string(s.get(s.server, s.bucket, *backup.Load())); got != "first" {
		s.t.Errorf("the backup has %q, want the object that was replaced", got)
	}
}

// moveFromVersions overwrites an object between the last check and its deletion. The new version must
// remain the current one, whether or not the server honors the condition.
func (s *scenario) moveFromVersions() {
	bucket := s.server.NewBucket(s.t)
	must(s.t, s.server.client.SetVersioning(s.t.Context(), bucket, account.Enabled))
	s.put(s.server, bucket, "k", "old", nil)
	finish := s.moveUpToDeletion(bucket, "", "k", s.peer, s.peer.url(s.peer.NewBucket(s.t)+"/"))
	s.put(s.server, bucket, "k", "new", nil)
	if code := finish(); code != exitcode.Failed {
		s.t.Errorf("the move exited with %d, want %d", code, exitcode.Failed)
	}
	s.wantObjects(s.server, bucket, "", map[string][]byte{"k": []byte("new")})
}

// resumeMoveFromVersions is like moveFromVersions, but kills the move before it learns of the deletion.
func (s *scenario) resumeMoveFromVersions() {
	bucket, dir := s.server.NewBucket(s.t), s.t.TempDir()
	must(s.t, s.server.client.SetVersioning(s.t.Context(), bucket, account.Enabled))
	s.put(s.server, bucket, "k", "old", nil)
	proxy, through := s.proxied(s.server)
	release := make(chan struct{})
	proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.DeleteObject}, Times: 1, Fault: faults.Fault{Until: release, Reset: true}})
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	args := []string{"move", through.url(bucket + "/"), dir, "--move-min-age=0s", "--accept-loss=all"}
	job, err := driver.Capture(s.program(s.server, s.server).Command(ctx, args...))
	must(s.t, err)
	must(s.t, proxy.Wait(ctx, s3op.DeleteObject, 1))
	job.Kill()
	job.Result()
	close(release)
	// This is the result of an overwrite just before a deletion whose condition is ignored.
	s.put(s.server, bucket, "k", "new", nil)
	_, err = s.server.client.S3.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: new("k")})
	must(s.t, err)
	s.run(exitcode.Failed, args...)
	s.wantObjects(s.server, bucket, "", map[string][]byte{"k": []byte("new")})
}

// moveToVersions checks that a move leaves no version or delete marker of a temporary object.
func (s *scenario) moveToVersions() {
	from, to := s.peer.NewBucket(s.t), s.server.NewBucket(s.t)
	must(s.t, s.server.client.SetVersioning(s.t.Context(), to, account.Enabled))
	s.put(s.peer, from, "k", "only", nil)
	s.runBetween(s.peer, s.server, exitcode.OK, "move", s.peer.url(from+"/"), s.server.url(to+"/"), "--move-min-age=0s")
	if got, err := s.server.client.List(s.t.Context(), to); err != nil || len(got) != 1 || len(got["k"]) != 1 {
		s.t.Errorf("the destination has the versions %+v (error: %v), want only one of k", got, err)
	}
}

// moveOntoItself moves a prefix to itself under a second name of the server, which must not succeed.
func (s *scenario) moveOntoItself(prefix string) {
	_, alias := s.proxied(s.server)
	res, err := s.program(s.server, s.server).Run(s.t.Context(),
		"move", s.server.url(s.bucket+"/"+prefix), alias.url(s.bucket+"/"+prefix), "--move-min-age=0s")
	must(s.t, err)
	if res.Code == exitcode.OK {
		s.t.Errorf("moving a prefix onto itself exited with 0, want an error:\n%s", res.Stdout)
	}
}

// moveChangingObject replaces an object after the job has read it, with one of the same size and
// almost the same time. The new content must survive.
func (s *scenario) moveChangingObject(peerBucket string) {
	s.put(s.server, s.bucket, "move/4/k", "old", nil)
	proxy, through := s.proxied(s.peer)
	release := make(chan struct{})
	proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Fault: faults.Fault{Until: release}})
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	args := []string{"move", s.server.url(s.bucket + "/move/4/"), through.url(peerBucket + "/"), "--move-min-age=0s", "--overwrite"}
	job, err := driver.Capture(s.program(s.server, s.peer).Command(ctx, args...))
	must(s.t, err)
	must(s.t, proxy.Wait(ctx, s3op.PutObject, 1))
	s.put(s.server, s.bucket, "move/4/k", "new", nil)
	close(release)
	job.Result()
	s.runBetween(s.server, s.peer, exitcode.OK, args...)
	s.wantObjects(s.server, s.bucket, "move/4/", nil)
	s.wantObjects(s.peer, peerBucket, "", map[string][]byte{"k": []byte("new")})
}
