//go:build integration

package matrix_test

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// wholeBucketNeeds extends the permissions of S3 to all keys, versions, locks and bucket settings.
func wholeBucketNeeds(r *http.Request) []string {
	q := s3op.Parse(r)
	verb := map[string]string{"read": "Get", "write": "Put", "delete": "Delete"}[byMethod(r)[0]]
	subresources := map[string]string{"retention": "ObjectRetention", "legal-hold": "ObjectLegalHold"}
	if q.Key == "" {
		subresources = map[string]string{
			"versioning": "BucketVersioning", "object-lock": "BucketObjectLockConfiguration", "cors": "BucketCORS",
			"encryption": "EncryptionConfiguration", "tagging": "BucketTagging", "lifecycle": "LifecycleConfiguration",
			"website": "BucketWebsite", "policy": "BucketPolicy", "acl": "BucketAcl",
		}
	}
	for parameter, name := range subresources {
		if q.Query.Has(parameter) {
			return []string{verb + name}
		}
	}
	switch {
	case q.Bucket == "minio": // the admin API
		return []string{unlisted}
	case q.Query.Has("versions"):
		return []string{"ListBucketVersions"}
	case q.Query.Has("list-type"):
		return []string{"ListBucket"}
	case q.Key == "" && verb == "Put" && len(q.Query) == 0:
		return []string{"CreateBucket"}
	case q.Query.Has("versionId") && q.Query.Has("tagging"):
		return []string{verb + "ObjectVersionTagging"}
	case q.Query.Has("versionId") && verb != "Put":
		return []string{verb + "ObjectVersion"}
	}
	plain := r.Clone(r.Context())
	if q.Key != "" {
		q.Query.Del("versionId")
		plain.URL.Path, plain.URL.RawQuery = "/"+q.Bucket+"/"+allowedFolder+"/key", q.Query.Encode()
	}
	names := permissionRules["s3"].needs(plain)
	for header, name := range map[string]string{"Mode": "PutObjectRetention", "Legal-Hold": "PutObjectLegalHold"} {
		if r.Header.Get("X-Amz-Object-Lock-"+header) != "" {
			names = append(names, name)
		}
	}
	return names
}

// The source gets only those of the reference's permissions that read.
func TestPermissionsForVersionsAndSettings(t *testing.T) {
	busy.Parallel(t)
	rules := permissionRules["s3"]
	rules.needs = wholeBucketNeeds
	server := servers.StartMinIO(t)
	minio := place{"s3", s3.Provider(), func(*testing.T) spot {
		return spot{
			bucket: "old", options: url.Values{"endpoint": {server.URL}, "region": {server.Region}},
			account: store.Credentials{AccessKey: server.AccessKey, SecretKey: server.SecretKey},
		}
	}}
	from, to := newGate(t, minio, rules), newGate(t, minio, rules)
	reading, _ := passages(t, "s3", rules.source)
	_, writing := passages(t, "s3", rules.destination)
	readTags, writeTags := passages(t, "s3", rules.tags)
	for _, name := range []string{"versions.md", "bucket-settings.md"} {
		page, err := os.ReadFile("../../docs/reference/" + name)
		if err != nil {
			t.Fatal(err)
		}
		reading += strings.Join(regexp.MustCompile("`s3:(Get|List)\\w+`").FindAllString(string(page), -1), " ")
		writing += strings.Join(regexp.MustCompile("`s3:\\w+`").FindAllString(string(page), -1), " ")
	}
	from.grant(reading + readTags)
	to.grant(writing + writeTags)

	ctx, owner, home := t.Context(), account.New(server), t.TempDir()
	err := errors.Join(owner.CreateBucket(ctx, "old", account.Locked), owner.SetSetting(ctx, "old", account.Tags, 1))
	writer := owner.NewWriter("old", rand.New(rand.NewPCG(1, 1)))
	program := driver.Program{Path: shared.binary, Dir: home, Env: slices.Concat(from.env("SRC"), to.env("DST"), []string{"HOME=" + home})}
	options := "?region=" + server.Region + "&endpoint="
	for _, final := range []string{"--final=false", "--final"} {
		if err := errors.Join(err, writer.Write(ctx, account.Locked, 15)); err != nil {
			t.Fatal(err)
		}
		result, err := program.Run(ctx, "migrate", "s3://old"+options+from.endpoint, "s3://new"+options+to.endpoint, "--yes", final)
		if err != nil || result.Code != 0 {
			t.Fatalf("migrate %s: exit code %d, error %v; want success\n%s%s\ndenied at the source:\n%s\ndenied at the destination:\n%s",
				final, result.Code, err, result.Stdout, result.Stderr, from.denials(), to.denials())
		}
	}
	state, err := owner.Read(ctx, "")
	if err != nil {
		t.Fatal(err)
	}
	if differences := account.DiffBucket("new", state["old"], state["new"], account.Options{Tags: true, Locks: true}); len(differences) > 0 {
		t.Errorf("the copy differs: %s", account.Summary(differences))
	}
}
