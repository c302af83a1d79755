//go:build integration

package histories_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

// putAged writes an object that MinIO takes to be of the given age.
func (b bucket) putAged(key string, o account.Object, age time.Duration) {
	b.t.Helper()
	at := time.Now().Add(-age).Truncate(time.Second).Add(123 * time.Millisecond)
	aged := *b.Client
	aged.S3 = s3.New(b.S3.Options(), s3.WithAPIOptions(smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", at.Format(time.RFC3339Nano))))
	_, err := aged.Put(b.t.Context(), b.name, key, o)
	must(b.t, err)
}

// listed returns the ETags and the times of the bucket's objects, by key.
func (b bucket) listed() (etags, times map[string]string) {
	b.t.Helper()
	out, err := b.S3.ListObjectsV2(b.t.Context(), &s3.ListObjectsV2Input{Bucket: &b.name})
	must(b.t, err)
	etags, times = map[string]string{}, map[string]string{}
	for _, o := range out.Contents {
		etags[*o.Key], times[*o.Key] = *o.ETag, o.LastModified.String()
	}
	return etags, times
}

// migrateSame runs a migration. It requires the given number of copies, and that the output lists
// ETags and times exactly if they differ. It returns the codes of those entries.
func (w *world) migrateSame(copies int64, flags ...string) string {
	w.Helper()
	args := []string{"migrate", w.src.url(w.src.server.URL), w.dst.url(w.dst.server.URL), "--yes", "--json"}
	res, err := w.program.Run(w.Context(), append(args, flags...)...)
	must(w.T, err)
	var job client.Job
	if err := json.Unmarshal([]byte(res.Stdout), &job); err != nil || res.Code != 0 || job.Objects.Copied != copies {
		w.Fatalf("brigade migrate exited with %d (%v), want 0 and %d copies:\n%s%s", res.Code, err, copies, res.Stdout, res.Stderr)
	}
	if job.ETagMismatch.Count > 0 {
		w.Errorf("the migration reports ETag mismatches of healthy objects: %+v", job.ETagMismatch)
	}
	srcETags, srcTimes := w.src.listed()
	dstETags, dstTimes := w.dst.listed()
	var changed []string
	for _, c := range []struct {
		code     string
		src, dst map[string]string
	}{{"object.etag", srcETags, dstETags}, {"object.upload_time", srcTimes, dstTimes}} {
		if !maps.Equal(c.src, c.dst) {
			changed = append(changed, c.code)
		}
		listed := slices.ContainsFunc(job.Leftovers, func(e client.Leftover) bool { return e.Code == c.code })
		if listed == maps.Equal(c.src, c.dst) {
			w.Errorf("%s is listed: %t, but the source has %v and the destination %v", c.code, listed, c.src, c.dst)
		}
	}
	return fmt.Sprint(changed)
}

func TestMinIOMigrationKeepsETagsAndTimes(t *testing.T) {
	t.Parallel()
	old, other := servers.StartMinIOWithKMS(t), servers.StartMinIOWithKMS(t)
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		to      *servers.S3Server
		kind    account.Kind
		encrypt string
		changed string
	}{
		"plain":      {to: other, changed: "[]"},
		"one server": {to: old, changed: "[]"},
		"SSE-S3":     {to: other, encrypt: "AES256", changed: "[]"},
		"KMS":        {to: other, encrypt: "aws:kms", changed: "[object.etag]"},
		// MinIO would file a version with an old time below a newer one.
		"versioned destination": {to: other, kind: account.Enabled, changed: "[object.upload_time]"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, old, c.to)
			w.create(account.Unversioned, c.kind)
			small, parts := account.Object{Data: []byte("a"), Encryption: c.encrypt}, multipart('a')
			parts.Encryption = c.encrypt
			w.src.putAged("small", small, 3*day)
			w.src.putAged("parts", parts, 3*day)
			flags := set("preserve.encryption")
			if got := w.migrateSame(2, flags...); got != c.changed {
				t.Errorf("the migration changed %s, want %s", got, c.changed)
			}
			w.migrateSame(0, flags...)
			if c.kind == account.Unversioned {
				w.src.putAged("small", small, day) // This restarts the clock of a lifecycle rule.
				w.migrateSame(1, flags...)
			}
		})
	}
	t.Run("earlier copies stay", func(t *testing.T) {
		w := newWorld(t, old, other)
		w.create(account.Unversioned, account.Unversioned)
		w.src.putAged("parts", multipart('a'), day)
		args := []string{"migrate", w.src.url(old.URL), w.dst.url(other.URL), "--yes"}
		w.exec(0, append(args, "--set", "migration.same_objects=false")...)
		_, before := w.dst.listed()
		if got, want := w.migrateSame(0), "[object.etag object.upload_time]"; got != want {
			t.Errorf("the copies differ in %s, want %s", got, want)
		}
		final := w.exec(0, append(args, "--final")...)
		w.wantText(final, "ETags of 1 object")
		w.wantText(final, "Last-Modified times of 1 object")
		if _, after := w.dst.listed(); !maps.Equal(before, after) {
			t.Errorf("the copies have the times %v, want %v", after, before)
		}
	})
	for name, c := range map[string]struct {
		to      *servers.S3Server
		growth  int
		changed string
	}{
		"parts of an odd size":               {other, 0, "[]"},
		"parts of an odd size on one server": {old, 0, "[]"},
		"parts of several odd sizes":         {other, 1, "[object.etag]"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, old, c.to)
			w.create(account.Unversioned, account.Unversioned)
			w.src.put("parts", account.Object{Data: make([]byte, 2*account.PartSize+100), PartExtra: 7, PartGrowth: c.growth})
			if got := w.migrateSame(1); got != c.changed {
				t.Errorf("the migration changed %s, want %s", got, c.changed)
			}
		})
	}
	t.Run("tag of an encrypted folder", func(t *testing.T) {
		w := newWorld(t, old, other)
		w.create(account.Unversioned, account.Unversioned)
		w.src.put("dir/", account.Object{Encryption: "AES256"})
		args := append([]string{"migrate", w.src.url(old.URL), w.dst.url(other.URL), "--yes"}, set("preserve.encryption")...)
		w.exec(0, args...)
		must(t, w.src.SetTags(t.Context(), w.src.name, "dir/", "name", "value"))
		w.exec(0, append(args, "--final")...)
		out, err := w.dst.S3.GetObjectTagging(t.Context(), &s3.GetObjectTaggingInput{Bucket: &w.dst.name, Key: new("dir/")})
		must(t, err)
		if len(out.TagSet) != 1 {
			t.Errorf("the copy has %d tags, want 1", len(out.TagSet))
		}
	})
	t.Run("history of an encrypted folder", func(t *testing.T) {
		w := newWorld(t, old, other)
		w.create(account.Enabled, account.Enabled)
		w.src.put("dir/", account.Object{Encryption: "AES256"})
		args := append([]string{"migrate", w.src.url(old.URL), w.dst.url(other.URL), "--yes"}, set("preserve.encryption")...)
		w.exec(0, args...)
		w.exec(0, append(args, "--final")...)
	})
	t.Run("large object in one request", func(t *testing.T) {
		w := newWorld(t, old, other)
		w.create(account.Unversioned, account.Unversioned)
		_, err := w.src.S3.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &w.src.name, Key: new("large"), Body: bytes.NewReader(make([]byte, 64<<20))})
		must(t, err)
		if got := w.migrateSame(1); got != "[]" {
			t.Errorf("the migration changed %s, want nothing", got)
		}
	})
}
