//go:build integration && nightly

package interop_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/remote/probe"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

// timeout limits one wait. It is far more than any wait needs, even on a busy machine.
const timeout = 5 * time.Minute

// site is a server with an independent client.
type site struct {
	*servers.S3Server
	client *account.Client
}

func newSite(s *servers.S3Server) site { return site{s, account.New(s)} }

// url returns a location with no option but the endpoint.
func (s site) url(path string) string { return "s3://" + path + "?endpoint=" + s.URL }

// scenario is the state of the run against one server.
type scenario struct {
	t            *testing.T
	server, peer site
	old          site // the source of the migration, which all scenarios share
	home         string
	dir          string            // the local tree
	files        map[string][]byte // the content of dir
	bucket       string
}

// play runs the scenario.
func play(t *testing.T, p product, peer, old *servers.S3Server) row {
	relay := startRelay(t)
	server := p.start(t, relay.URL)
	s := &scenario{
		t: t, server: newSite(server), peer: newSite(peer), old: newSite(old), home: t.TempDir(), dir: t.TempDir(),
		files: map[string][]byte{}, bucket: server.NewBucket(t),
	}
	r := row{name: p.name, version: server.Version}
	if p.pin[0] != "" {
		r.version = regexp.MustCompile(p.pin[1]).FindStringSubmatch(readFile(t, p.pin[0]))[1]
	}
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"first copy, killed and resumed", s.firstCopy},
		{"overwrite", s.overwrite},
		{"server-side copy", s.copyWithin},
		{"sync with trash", s.syncWithTrash},
		{"download and check", s.downloadAndCheck},
		{"conflict", s.conflict},
		{"related keys", s.relatedKeys},
		{"changed metadata", s.changedMetadata},
		{"redirect", s.redirect},
		{"move", s.move},
		{"versions", func() { r.versions = s.histories(account.Enabled) }},
		{"move from versions", func() {
			if r.versions == "yes" {
				s.moveFromVersions()
				s.resumeMoveFromVersions()
				s.moveToVersions()
			}
		}},
		{"locks", func() { r.locks = s.histories(account.Locked) }},
		{"bucket settings", func() { r.settings = s.settings() }},
		{"migrate", s.wholeServer},
		{"events", func() { r.events = s.events(p, relay) }},
		{"self-test", func() { s.selfTest(&r, r.versions == "yes" && !p.slow) }},
	} {
		t.Run(step.name, func(t *testing.T) {
			s.t = t
			step.run()
		})
	}
	return r
}

// program returns the program, with the credentials for a source and a destination.
func (s *scenario) program(from, to site) driver.Program {
	return driver.Program{Path: programPath, Env: slices.Concat(
		[]string{"HOME=" + s.home, "XDG_STATE_HOME=" + s.home, "XDG_CONFIG_HOME=" + s.home},
		driver.Credentials(from.AccessKey, from.SecretKey, "SRC"), driver.Credentials(to.AccessKey, to.SecretKey, "DST"),
	)}
}

// summary is the part of a job's result that the scenario checks.
type summary struct {
	Objects struct{ Copied, Skipped, Filtered, Deleted, Lossy, Moved, Unmoved int }
}

// run runs a job that involves no server but the one under test.
func (s *scenario) run(code int, args ...string) summary {
	s.t.Helper()
	return s.runBetween(s.server, s.server, code, args...)
}

func (s *scenario) runBetween(from, to site, code int, args ...string) (sum summary) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	res, err := s.program(from, to).Run(ctx, append(args, "--json")...)
	must(s.t, err)
	lines := strings.Split(strings.TrimSpace(res.Stdout), "\n")
	if res.Code != code || json.Unmarshal([]byte(lines[len(lines)-1]), &sum) != nil {
		s.t.Fatalf("brigade %q exited with %d, want %d:\n%s\n%s", args, res.Code, code, lines[len(lines)-1], res.Stderr)
	}
	return sum
}

// write creates or replaces a file with content that depends on its name and size.
func (s *scenario) write(name string, size int) {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, name, size))).Read(content)
	path := filepath.Join(s.dir, name)
	must(s.t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(s.t, os.WriteFile(path, content, 0o644))
	s.files[name] = content
}

// wantObjects checks with the independent client that a prefix has exactly the given content.
func (s *scenario) wantObjects(at site, bucket, prefix string, want map[string][]byte) {
	s.t.Helper()
	out, err := at.client.S3.ListObjectsV2(s.t.Context(), &s3.ListObjectsV2Input{Bucket: &bucket, Prefix: &prefix})
	must(s.t, err)
	got := map[string][]byte{}
	for _, o := range out.Contents {
		name := strings.TrimPrefix(*o.Key, prefix)
		if !strings.HasSuffix(name, "/") && !strings.HasPrefix(name, ".trash/") {
			got[name] = s.get(at, bucket, *o.Key)
		}
	}
	s.wantContent(prefix, got, want)
}

func (s *scenario) wantContent(place string, got, want map[string][]byte) {
	s.t.Helper()
	if !maps.EqualFunc(got, want, slices.Equal) {
		s.t.Errorf("%s has the keys %q, want %q with their current content", place, slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)))
	}
}

func (s *scenario) get(at site, bucket, key string) []byte {
	s.t.Helper()
	out, err := at.client.S3.GetObject(s.t.Context(), &s3.GetObjectInput{Bucket: &bucket, Key: &key})
	must(s.t, err)
	defer out.Body.Close()
	content, err := io.ReadAll(out.Body)
	must(s.t, err)
	return content
}

// put writes an object with the independent client, and returns its version ID.
func (s *scenario) put(at site, bucket, key, content string, metadata map[string]string) string {
	s.t.Helper()
	in := &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(content), Metadata: metadata}
	out, err := at.client.S3.PutObject(s.t.Context(), in)
	must(s.t, err)
	return aws.ToString(out.VersionId)
}

// proxied returns a proxy for a server, and the site as seen through it.
func (s *scenario) proxied(at site) (*faults.Proxy, site) {
	proxy := faults.Start(s.t, faults.Target{URL: at.URL, Region: at.Region, AccessKey: at.AccessKey, SecretKey: at.SecretKey})
	behind := *at.S3Server
	behind.URL = proxy.URL
	return proxy, site{&behind, at.client}
}

const large = 66 << 20 // above the default threshold for multipart uploads

func (s *scenario) firstCopy() {
	for name, size := range map[string]int{
		"empty": 0, "a b+c%20&.txt": 10, "a/b": 20, "a0": 30, "中文/ü": 40, "gone/1": 50, "gone/2": 60, "medium": 6 << 20, "large": large,
	} {
		s.write(name, size)
	}
	proxy, through := s.proxied(s.server)
	proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.CompleteMultipartUpload}, Fault: faults.Fault{Until: make(chan struct{}), Reset: true}})
	args := []string{"copy", s.dir, through.url(s.bucket + "/tree/")}
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	first, err := driver.Capture(s.program(s.server, s.server).Command(ctx, args...))
	must(s.t, err)
	err = proxy.Wait(ctx, s3op.CompleteMultipartUpload, 1)
	first.Kill()
	if err != nil {
		s.t.Fatalf("the upload was never completed: %v\n%s", err, first.Result().Stderr)
	}
	proxy.Clear()
	parts := proxy.Count(s3op.UploadPart)
	s.run(exitcode.OK, args...)
	if again := proxy.Count(s3op.UploadPart) - parts; again >= parts {
		s.t.Errorf("the resumed job sent %d of %d parts again, want fewer", again, parts)
	}
	s.wantObjects(s.server, s.bucket, "tree/", s.files)
}

func (s *scenario) overwrite() {
	s.write("a/b", 21)
	s.write("medium", 6<<20+1)
	s.write("large", large+1)
	for _, want := range []int{3, 0} {
		if got := s.run(exitcode.OK, "copy", s.dir, s.server.url(s.bucket+"/tree/")).Objects.Copied; got != want {
			s.t.Errorf("copied %d objects, want %d", got, want)
		}
	}
	s.wantObjects(s.server, s.bucket, "tree/", s.files)
}

func (s *scenario) copyWithin() {
	s.put(s.server, s.bucket, "copy/a0", "to be replaced", nil)
	proxy, through := s.proxied(s.server)
	for _, want := range []int{len(s.files), 0} {
		if got := s.run(exitcode.OK, "copy", through.url(s.bucket+"/tree/"), through.url(s.bucket+"/copy/")).Objects.Copied; got != want {
			s.t.Errorf("copied %d objects, want %d", got, want)
		}
	}
	if got := proxy.Count(s3op.CopyObject); got < len(s.files)-1 {
		s.t.Errorf("made %d server-side copies, want at least %d", got, len(s.files)-1)
	}
	s.wantObjects(s.server, s.bucket, "copy/", s.files)
}

func (s *scenario) syncWithTrash() {
	gone := s.files["gone/1"]
	must(s.t, os.RemoveAll(filepath.Join(s.dir, "gone")))
	delete(s.files, "gone/1")
	delete(s.files, "gone/2")
	// A job keeps the objects that were written within about two seconds of its start.
	args := []string{"sync", s.dir, s.server.url(s.bucket + "/tree/"), "--trash", ".trash", "--yes", "--set", "delete.max_share=50%"}
	deleted := 0
	s.await("two objects are deleted", func() bool {
		deleted += s.run(exitcode.OK, args...).Objects.Deleted
		return deleted >= 2
	})
	s.wantObjects(s.server, s.bucket, "tree/", s.files)
	out, err := s.server.client.S3.ListObjectsV2(s.t.Context(), &s3.ListObjectsV2Input{Bucket: &s.bucket, Prefix: aws.String("tree/.trash/")})
	must(s.t, err)
	for _, o := range out.Contents {
		if strings.HasSuffix(*o.Key, "gone/1") && slices.Equal(s.get(s.server, s.bucket, *o.Key), gone) {
			return
		}
	}
	s.t.Error("the trash lacks gone/1")
}

func (s *scenario) downloadAndCheck() {
	from, back := s.server.url(s.bucket+"/tree/"), s.t.TempDir()
	s.run(exitcode.OK, "copy", from, back, "--exclude", ".trash/")
	got := map[string][]byte{}
	for name := range s.files {
		got[name], _ = os.ReadFile(filepath.Join(back, name))
	}
	s.wantContent("the download", got, s.files)

	other := s.peer.NewBucket(s.t)
	s.runBetween(s.server, s.peer, exitcode.OK, "copy", from, s.peer.url(other+"/"), "--exclude", ".trash/")
	s.wantObjects(s.peer, other, "", s.files)
	for name := range s.files { // frees the memory
		must(s.t, s.peer.client.Delete(s.t.Context(), other, name, ""))
	}

	s.run(exitcode.OK, "check", s.dir, from, "--exclude", ".trash/")
	s.put(s.server, s.bucket, "tree/a0", strings.Repeat("x", len(s.files["a0"])), nil)
	s.run(exitcode.Differs, "check", s.dir, from, "--exclude", ".trash/")
}

// conflict has another client create a key while a job that never overwrites is reading its source.
func (s *scenario) conflict() {
	other := s.peer.NewBucket(s.t)
	s.put(s.peer, other, "k", "from the job", nil)
	proxy, through := s.proxied(s.peer)
	release := make(chan struct{})
	proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.GetObject}, Fault: faults.Fault{Until: release}})
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	job, err := driver.Capture(s.program(s.peer, s.server).Command(ctx,
		"copy", through.url(other+"/"), s.server.url(s.bucket+"/conflict/"), "--compare", "missing"))
	must(s.t, err)
	must(s.t, proxy.Wait(ctx, s3op.GetObject, 1))
	s.put(s.server, s.bucket, "conflict/k", "from another client", nil)
	close(release)
	if res := job.Result(); res.Code != exitcode.OK {
		s.t.Errorf("the job exited with %d, want 0:\n%s", res.Code, res.Stderr)
	}
	s.wantObjects(s.server, s.bucket, "conflict/", map[string][]byte{"k": []byte("from another client")})
}

// relatedKeys copies pairs of keys that a server with paths confuses. A key that the server already has
// must survive, and a job may succeed only if the server lists both.
func (s *scenario) relatedKeys() {
	source := newSite(servers.StartGarage(s.t)) // stores every key as it is
	bucket := source.NewBucket(s.t)
	const inBoth, atSource, atServer, listed = "in both stores", "at the source", "at the server", "at the server, with a key list"
	for i, c := range []struct{ first, where, second string }{
		{"x/y", inBoth, "x//y"}, {"x/y", atSource, "x//y"}, {"x/y", listed, "x//y"}, {"a", inBoth, "a/b/c"}, {"a/b", inBoth, "a"},
		{"a", atSource, "a/b"}, {"a", atServer, "a/b"}, {"a/b", atServer, "a"}, {"a", listed, "a/b"}, {"a", inBoth, "a/"},
	} {
		prefix, first := fmt.Sprintf("related/%d/", i), map[string][]byte{c.first: []byte("first")}
		args := []string{"copy", source.url(bucket + "/" + prefix), s.server.url(s.bucket + "/" + prefix)}
		both, content := maps.Clone(first), ""
		if !strings.HasSuffix(c.second, "/") {
			both[c.second], content = []byte("second"), "second"
		}
		s.put(source, bucket, prefix+c.second, content, nil)
		if c.where == inBoth || c.where == atSource {
			s.put(source, bucket, prefix+c.first, "first", nil)
		}
		if c.where != atSource {
			s.put(s.server, s.bucket, prefix+c.first, "first", nil)
		}
		if c.where == listed {
			list := filepath.Join(s.t.TempDir(), "keys")
			must(s.t, os.WriteFile(list, []byte(c.second+"\n"), 0o600))
			args = append(args, "--files-from", list, "--compare", "missing")
		}
		for range 2 {
			res, err := s.program(source, s.server).Run(s.t.Context(), args...)
			must(s.t, err)
			switch {
			case res.Code == exitcode.OK:
				s.wantObjects(s.server, s.bucket, prefix, both)
			case res.Code != exitcode.Failed:
				s.t.Errorf("copying %+v exited with %d, want 0 or %d:\n%s", c, res.Code, exitcode.Failed, res.Stderr)
			case c.where != atSource:
				s.wantObjects(s.server, s.bucket, prefix, first)
			}
		}
	}
}

// changedMetadata checks that exactly the objects whose metadata changes are reported.
func (s *scenario) changedMetadata() {
	other, changed := s.peer.NewBucket(s.t), 0
	sent := map[string]map[string]string{"1": {"a_b": "1"}, "2": {"a_b": "2"}, "3": {"a-b": "3"}}
	for key, metadata := range sent {
		s.put(s.peer, other, key, "x", metadata)
	}
	sum := s.runBetween(s.peer, s.server, exitcode.OK, "copy", s.peer.url(other+"/"), s.server.url(s.bucket+"/meta/"))
	for key, metadata := range sent {
		out, err := s.server.client.S3.HeadObject(s.t.Context(), &s3.HeadObjectInput{Bucket: &s.bucket, Key: aws.String("meta/" + key)})
		must(s.t, err)
		if !maps.Equal(out.Metadata, metadata) {
			changed++
		}
	}
	if sum.Objects.Lossy != changed {
		s.t.Errorf("the job reports lost metadata for %d objects, want %d", sum.Objects.Lossy, changed)
	}
}

// redirect copies an empty object with a website redirect, which must arrive or be reported as lost.
func (s *scenario) redirect() {
	source := newSite(servers.StartVersityGW(s.t))
	bucket, key, want := source.NewBucket(s.t), aws.String("redirect/old.html"), "/new.html"
	_, err := source.client.S3.PutObject(s.t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: key, WebsiteRedirectLocation: &want})
	must(s.t, err)
	sum := s.runBetween(source, s.server, exitcode.OK, "copy", source.url(bucket+"/redirect/"), s.server.url(s.bucket+"/redirect/"))
	out, err := s.server.client.S3.HeadObject(s.t.Context(), &s3.HeadObjectInput{Bucket: &s.bucket, Key: key})
	must(s.t, err)
	if got := aws.ToString(out.WebsiteRedirectLocation); (got != want) != (sum.Objects.Lossy == 1) {
		s.t.Errorf("the copy redirects to %q, and %d objects lost metadata; want %q or one loss", got, sum.Objects.Lossy, want)
	}
}

// selfTest runs the self-test in a new bucket.
func (s *scenario) selfTest(r *row, versioned bool) {
	bucket := s.server.NewBucket(s.t)
	if versioned {
		must(s.t, s.server.client.SetVersioning(s.t.Context(), bucket, account.Enabled))
	}
	res, err := s.program(s.server, s.server).Run(s.t.Context(), "remote", "test", s.server.url(bucket+"/"), "--full", "--yes", "--json", "--timeout", "2m")
	must(s.t, err)
	var result probe.Result
	if err := json.Unmarshal([]byte(res.Stdout), &result); err != nil || res.Code != exitcode.OK || strings.Contains(res.Stdout+res.Stderr, s.server.SecretKey) {
		s.t.Fatalf("the self-test exited with %d, want 0 and no secret:\n%s%s", res.Code, res.Stdout, res.Stderr)
	}
	topics := map[probe.Status][]string{}
	for _, c := range result.Checks {
		// On a busy machine, any server may fail a request.
		isQuirk := func(text string) bool { return !strings.HasPrefix(text, "a request had to be repeated") }
		if isQuirk(c.Detail) || slices.ContainsFunc(c.More, isQuirk) {
			topics[c.Status] = append(topics[c.Status], c.Name)
		}
		if c.Status == probe.Warning || c.Status == probe.Adapted { // The table has only the topics.
			s.t.Logf("%s is %s: %s %q", c.Name, c.Status, c.Detail, c.More)
		}
	}
	r.adapted, r.limited, r.options = cell(topics[probe.Adapted]), cell(topics[probe.Warning]), cell(result.Options)
	s.wantObjects(s.server, bucket, "", nil)
	if versioned {
		out, err := s.server.client.S3.ListObjectVersions(s.t.Context(), &s3.ListObjectVersionsInput{Bucket: &bucket})
		must(s.t, err)
		if n := len(out.Versions) + len(out.DeleteMarkers); n > 0 {
			s.t.Errorf("the self-test left %d versions, want none", n)
		}
	}
}

func cell(items []string) string { return cmp.Or(strings.Join(items, ", "), "-") }

func (s *scenario) await(what string, holds func() bool) {
	s.t.Helper()
	for began := time.Now(); !holds(); time.Sleep(200 * time.Millisecond) {
		if time.Since(began) > timeout {
			s.t.Fatalf("timed out waiting until %s", what)
		}
	}
}
