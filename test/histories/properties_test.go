//go:build integration

package histories_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

func set(keys ...string) (flags []string) {
	for _, key := range keys {
		flags = append(flags, "--set", key+"=true")
	}
	return flags
}

func tagged(value string) account.Object {
	return account.Object{Data: []byte(value), ContentType: "text/plain", Tags: map[string]string{"color": value}}
}

// retag replaces the tags of a version, or of the current one if id is nil.
func (b bucket) retag(key string, id *string, tags ...types.Tag) {
	b.t.Helper()
	_, err := b.S3.PutObjectTagging(b.t.Context(), &s3.PutObjectTaggingInput{
		Bucket: &b.name, Key: &key, VersionId: id, Tagging: &types.Tagging{TagSet: append([]types.Tag{}, tags...)},
	})
	must(b.t, err)
}

// tags returns the tags of all versions, by key.
func (b bucket) tags() string {
	all := map[string][]map[string]string{}
	for key, history := range b.read().Keys {
		for _, v := range history {
			all[key] = append(all[key], v.Tags)
		}
	}
	return fmt.Sprint(all)
}

func (w *world) wantSameTags() {
	w.Helper()
	if got, want := w.dst.tags(), w.src.tags(); got != want {
		w.Errorf("the destination has the tags %s, want %s", got, want)
	}
}

// copyLosing runs a copy, and checks the number of objects that the job lists as left behind for each code.
func (w *world) copyLosing(want map[string]int64, flags ...string) (copied int64) {
	w.Helper()
	res, err := w.program.Run(w.Context(), w.args("copy", append(flags, "--json")...)...)
	must(w.T, err)
	var job client.Job
	if err := json.Unmarshal([]byte(res.Stdout), &job); err != nil || res.Code != 0 {
		w.Fatalf("brigade copy %v exited with %d (%v), want 0:\n%s%s", flags, res.Code, err, res.Stdout, res.Stderr)
	}
	got := map[string]int64{}
	for _, left := range job.Leftovers {
		if left.Count > 0 {
			got[left.Code] = left.Count
		}
	}
	if !maps.Equal(got, want) {
		w.Errorf("brigade copy %v left behind %v, want %v", flags, got, want)
	}
	return job.Objects.Copied
}

func lossesAndRefreshes(w *world) {
	w.create(account.Locked, account.Locked)
	held := tagged("red")
	held.Lock.LegalHold = true
	id := w.src.put("key", held)
	lost := map[string]int64{"object.tags": 1}
	w.copyLosing(lost, locks...)
	w.copyLosing(lost, locks...)
	w.src.write("key", "a") // The new version loses nothing, but the old one still lacks its tags.
	w.copyLosing(lost, locks...)
	w.wantText(w.exec(0, "ctl", "report", "@last", "--lost"), "key\ttag: ")
	w.report()

	tags := slices.Concat(locks, set("preserve.tags"))
	w.copyLosing(nil, tags...)
	w.wantSameTags()

	w.src.retag("key", &id)
	_, err := w.src.S3.PutObjectLegalHold(w.Context(), &s3.PutObjectLegalHoldInput{
		Bucket: &w.src.name, Key: aws.String("key"), VersionId: &id,
		LegalHold: &types.ObjectLockLegalHold{Status: types.ObjectLockLegalHoldStatusOff},
	})
	must(w.T, err)
	w.runReadOnly(0, "copy", tags...)
	w.copyLosing(nil, slices.Concat(tags, set("preserve.refresh"))...)
	w.wantSameTags()
	w.wantEqual()
}

func tagsWithoutVersions(w *world) {
	w.create(account.Unversioned, account.Unversioned)
	w.src.put("a", tagged("red"))
	w.src.put("b", tagged("blue"))
	w.copyLosing(map[string]int64{"object.tags": 2})
	w.src.write("b", "x")
	w.copyLosing(map[string]int64{"object.tags": 1})
	if n := w.copyLosing(nil, set("preserve.tags")...); n != 0 {
		w.Errorf("turning tags on copied %d objects, want 0", n)
	}
	w.wantSameTags()
	w.src.retag("a", nil)
	w.src.retag("b", nil, types.Tag{Key: aws.String("a+b"), Value: aws.String("c d")})
	if n := w.copyLosing(nil, set("preserve.tags", "preserve.refresh")...); n != 0 {
		w.Errorf("a refresh copied %d objects, want 0", n)
	}
	w.wantSameTags()
}

// rewrittenHeaders writes the same content again with other headers.
func rewrittenHeaders(w *world) {
	w.create(account.Unversioned, account.Unversioned)
	for i, c := range []struct {
		in     s3.PutObjectInput
		flags  []string
		copied int64
	}{
		{s3.PutObjectInput{CacheControl: aws.String("public")}, nil, 1},
		{s3.PutObjectInput{CacheControl: aws.String("no-store")}, nil, 0},
		{s3.PutObjectInput{CacheControl: aws.String("no-store")}, set("preserve.refresh"), 1},
		{s3.PutObjectInput{}, set("preserve.refresh"), 1},
		{s3.PutObjectInput{Metadata: map[string]string{"owner": "bob"}}, set("preserve.refresh"), 1},
		{s3.PutObjectInput{Metadata: map[string]string{"owner": "bob"}}, set("preserve.refresh"), 0},
	} {
		c.in.Bucket, c.in.Key, c.in.Body = &w.src.name, aws.String("key"), strings.NewReader("same")
		_, err := w.src.S3.PutObject(w.Context(), &c.in)
		must(w.T, err)
		if got := w.copyLosing(nil, c.flags...); got != c.copied {
			w.Errorf("pass %d copied %d objects, want %d", i+1, got, c.copied)
		}
	}
	w.keepsIDs = false // Without histories, a copy has its own time.
	w.wantEqual()
}

// lossesAfterAKill kills a task after it has copied an object with tags, but before it has counted it.
func lossesAfterAKill(w *world, kind account.Kind) {
	w.create(kind, kind)
	w.src.put("a", tagged("red"))
	w.src.put("b", multipart('b'))
	parts := []string{"--set", "multipart.threshold=5MiB"}
	run, release := w.startBlocked(s3op.CompleteMultipartUpload, faults.Fault{Reset: true}, parts...)
	for len(w.dst.read().Keys["a"]) == 0 {
		time.Sleep(10 * time.Millisecond)
	}
	run.Kill()
	close(release)
	w.copyLosing(map[string]int64{"object.tags": 1}, parts...)
}

func staleMarkers(w *world) {
	w.create(account.Enabled, account.Enabled)
	w.src.write("restored", "a-")
	w.src.write("middle", "a-b")
	w.run(0, "copy")
	w.src.remove("restored", 1)
	w.src.remove("middle", 1)
	w.src.write("middle", "c")
	w.runReadOnly(0, "copy", append(set("remove_stale_markers"), "--dry-run")...)
	w.run(0, "copy", set("remove_stale_markers")...)
	w.wantEqual()

	w.dst.write("restored", "-x") // Removing the marker would not help, and the version holds data.
	w.wantText(w.runReadOnly(3, "copy", set("remove_stale_markers")...), "migration.hide_newer")
}

func TestRedirects(t *testing.T) {
	server := servers.StartVersityGW(t)
	w := newWorld(t, server, server)
	w.create(account.Unversioned, account.Unversioned)
	key, want := aws.String("old.html"), "/new.html"
	for _, content := range []string{"", "This page has moved."} {
		var options []string
		in := &s3.PutObjectInput{Bucket: &w.src.name, Key: key, WebsiteRedirectLocation: &want, Body: strings.NewReader(content)}
		_, err := w.src.S3.PutObject(w.Context(), in)
		must(t, err)
		if content != "" {
			options = set("preserve.redirects")
			w.copyLosing(map[string]int64{"object.redirects": 1})
			if n := w.copyLosing(nil, set("preserve.redirects", "preserve.refresh")...); n != 1 {
				t.Errorf("turning redirects on copied %d objects, want 1", n)
			}
		}
		for name, endpoint := range map[string]string{"streamed": w.proxy.URL, "server-side": server.URL} {
			must(t, w.dst.Delete(w.Context(), w.dst.name, *key, ""))
			w.exec(0, append([]string{"copy", w.src.url(server.URL), w.dst.url(endpoint)}, options...)...)
			head, err := w.dst.S3.HeadObject(w.Context(), &s3.HeadObjectInput{Bucket: &w.dst.name, Key: key})
			must(t, err)
			if got := aws.ToString(head.WebsiteRedirectLocation); got != want {
				t.Errorf("the %s copy of %q redirects to %q, want %q", name, content, got, want)
			}
		}
	}
}

// The ETags of objects with a KMS key look like MD5s, but are not.
func TestMinIOWithKMS(t *testing.T) {
	kms, plain := servers.StartMinIOWithKMS(t), servers.StartMinIO(t)
	for name, c := range map[string]struct {
		src, dst *servers.S3Server
		lost     map[string]int64
	}{
		"source":      {kms, plain, map[string]int64{"object.encryption": 3}},
		"destination": {plain, kms, nil},
		"both":        {kms, kms, nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, c.src, c.dst)
			w.create(account.Unversioned, account.Unversioned)
			for _, b := range []bucket{w.src, w.dst} {
				if b.server == kms {
					b.encryptWithKMS()
				}
			}
			for key := range strings.SplitSeq("a b c", " ") {
				w.src.write(key, "x")
			}
			for pass, want := range []int64{3, 0, 1, 0} {
				if want == 1 {
					w.src.write("b", "y")
				}
				if got := w.copyLosing(c.lost); got != want {
					t.Errorf("pass %d copied %d objects, want %d", pass+1, got, want)
				}
			}
		})
	}
}

func TestMinIOEncryptionOfSingleObjects(t *testing.T) {
	server := servers.StartMinIOWithKMS(t)
	w := newWorld(t, server, server)
	w.create(account.Unversioned, account.Unversioned)
	_, err := w.src.S3.PutObject(w.Context(), &s3.PutObjectInput{
		Bucket: &w.src.name, Key: aws.String("key"), Body: strings.NewReader("x"), Tagging: aws.String("a=b"),
		ServerSideEncryption: types.ServerSideEncryptionAes256,
	})
	must(t, err)
	flags := set("preserve.tags", "preserve.refresh")
	plan := w.run(0, "plan", flags...)
	w.wantText(plan, "encryption of")
	if strings.Contains(plan, "object tags") {
		t.Errorf("the plan lists tags, which the job preserves:\n%s", plan)
	}
	w.copyLosing(map[string]int64{"object.encryption": 1}, flags...)
	for _, want := range []int64{1, 0} {
		if got := w.copyLosing(nil, slices.Concat(flags, set("preserve.encryption"))...); got != want {
			t.Errorf("a pass with preserve.encryption copied %d objects, want %d", got, want)
		}
	}
}

func (b bucket) encryptWithKMS() {
	b.t.Helper()
	rule := types.ServerSideEncryptionRule{ApplyServerSideEncryptionByDefault: &types.ServerSideEncryptionByDefault{
		SSEAlgorithm: types.ServerSideEncryptionAwsKms, KMSMasterKeyID: aws.String(servers.MinIOKey),
	}}
	_, err := b.S3.PutBucketEncryption(b.t.Context(), &s3.PutBucketEncryptionInput{
		Bucket: &b.name, ServerSideEncryptionConfiguration: &types.ServerSideEncryptionConfiguration{Rules: []types.ServerSideEncryptionRule{rule}},
	})
	must(b.t, err)
}
