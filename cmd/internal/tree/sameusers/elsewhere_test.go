//go:build integration

package sameusers_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// behindProxy returns the server as seen through a proxy that replaces the Server header, removes the
// hidden headers, and may block the admin API.
func (s *server) behindProxy(blocksAdmin bool, hidden ...string) *servers.S3Server {
	target, err := url.Parse(s.URL)
	must(s.t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(resp *http.Response) error {
		resp.Header.Set("Server", "proxy")
		for _, name := range hidden {
			resp.Header.Del(name)
		}
		return nil
	}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if blocksAdmin && strings.HasPrefix(r.URL.Path, "/minio/") {
			http.NotFound(w, r)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	s.t.Cleanup(front.Close)
	return &servers.S3Server{URL: front.URL, AccessKey: s.AccessKey, SecretKey: s.SecretKey}
}

func TestMinIOIsRecognizedBehindAProxy(t *testing.T) {
	t.Parallel()
	from, to := startServer(t, "photos"), startServer(t)
	from.put("photos", "a")
	from.call(http.MethodPut, "set-bucket-quota", "bucket=photos", []byte(`{"quota":1000000,"quotatype":"hard"}`))
	for _, hidden := range [][]string{nil, {"X-Amz-Request-Id"}} {
		b := treetest.NewBench(t)
		addRemotes(b, "remote", from.behindProxy(false, hidden...), to.behindProxy(false, hidden...))
		plan := migrate(b, exitcode.OK, "--dry-run")
		output.Contains(t, "the plan", plan, "quotas in photos: never copied")
		if strings.Contains(plan, "Last-Modified") {
			t.Errorf("without the headers %q, the plan is %q, want it to keep the times", hidden, plan)
		}
	}
}

func TestKeysAreTriedWhereTheyCannotBeCreated(t *testing.T) {
	t.Parallel()
	b, from, to := treetest.NewBench(t), startServer(t, "photos", "other"), startServer(t)
	addRemotes(b, "remote", from.S3Server, to.behindProxy(true))
	for _, s := range []*server{from, to} {
		s.addPolicy("all", photosPolicy("Allow", "s3:*"))
		s.addPolicy("list", photosPolicy("Allow", "s3:ListBucket"))
		s.addPolicy("get", photosPolicy("Allow", "s3:GetObject"))
	}
	for name, policies := range map[string][2]string{
		"done-writer": {"all", "all"}, "done-reader": {"list", "list"}, "getter": {"get", "get"},
		"demoted": {"all", "list"}, "denied": {"all", "get"},
	} {
		from.addUser(name, policies[0])
		to.addUser(name, policies[1])
	}
	from.addAccount("absent", from.AccessKey, "")
	migrate(b, exitcode.OK, "--users")
	_, result, _ := strings.Cut(finish(b, exitcode.OK), "finished")
	output.Contains(t, "migrate --final", result, "getter (get): not tested",
		"absent (cannot sign in; needs other, photos), demoted (cannot write to photos), denied (cannot list photos)")
	if strings.Contains(result, "done-") {
		t.Errorf("the result names a key that works: %s", result)
	}
}

// put writes tagged objects, which are empty if they are folders.
func (s *server) put(bucket string, keys ...string) {
	s.t.Helper()
	for _, key := range keys {
		content := key[strings.LastIndex(key, "/")+1:]
		_, err := s.as("").PutObject(s.t.Context(), &s3.PutObjectInput{
			Bucket: &bucket, Key: &key, Body: strings.NewReader(content), Tagging: new("a=b"),
		})
		must(s.t, err)
	}
}

func TestLeavingForVersityGW(t *testing.T) { testLeaving(t, servers.StartVersityGW(t)) }

// testLeaving migrates folders and versions through a proxy, and returns the output of the last run.
func testLeaving(t *testing.T, running *servers.S3Server) string {
	buckets := []string{"plain", "versioned"}
	b, from, to := treetest.NewBench(t), startServer(t, buckets...), openServer(t, running)
	addRemotes(b, "remote", from.S3Server, to.behindProxy(false))
	from.addUser("app", "readwrite")
	_, err := from.as("").PutBucketVersioning(t.Context(), &s3.PutBucketVersioningInput{
		Bucket: &buckets[1], VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
	})
	must(t, err)
	early := []string{"a/", "a/file", "db/info", "db/info.copy", "empty/"}
	late := []string{"a/new", "db/", "db/info"}
	for _, bucket := range buckets {
		from.put(bucket, early...)
		from.put(bucket, "gone/", "gone/file")
	}
	migrate(b, exitcode.OK, "--users")
	for _, bucket := range buckets {
		from.put(bucket, late...)
		for _, key := range []string{"gone/file", "gone/"} {
			_, err := from.as("").DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &bucket, Key: &key})
			must(t, err)
		}
	}
	result := finish(b, exitcode.OK)
	finish(b, exitcode.OK) // What the destination cannot hold is no conflict after the switch.
	output.Contains(t, "migrate --final", result, "app (cannot sign in; needs plain, versioned)")
	for _, bucket := range buckets {
		listing, err := to.as("").ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: &bucket})
		must(t, err)
		listed := map[string]bool{}
		for _, o := range listing.Contents {
			listed[*o.Key] = true
		}
		for _, key := range append(early, late...) {
			if !listed[key] {
				t.Errorf("the destination's bucket %s lists %v, want %s too", bucket, listed, key)
			}
		}
	}
	return result
}
