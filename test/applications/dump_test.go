//go:build integration && linux

package applications

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/oracle/migration"
	"github.com/bucketbrigade/brigade/test/servers"
)

// compareDumps reads both servers completely, and fails on each difference that the report omits.
func (s *site) compareDumps(r report) {
	s.t.Helper()
	source, err := account.New(s.old).Inspect(s.t.Context(), "")
	must(s.t, err)
	copied, err := account.New(s.new).Inspect(s.t.Context(), "")
	must(s.t, err)
	versions, markers := source.Count()
	s.t.Logf("the old server has %d versions and %d delete markers", versions, markers)

	buckets := slices.Sorted(maps.Keys(source))
	if got := slices.Sorted(maps.Keys(copied)); !slices.Equal(got, buckets) {
		s.t.Fatalf("the new server has the buckets %v, want %v", got, buckets)
	}
	for _, bucket := range buckets {
		m := migration.Migration{Source: account.State{bucket: source[bucket]}, After: copied, Leftovers: r.leftovers()}
		if breaches := migration.Audit(m); len(breaches) > 0 {
			s.t.Errorf("the dumps differ: %s", migration.Summary(breaches))
		}
		if differences := s.unlistedInCurrentObjects(bucket, r); len(differences) > 0 {
			s.t.Errorf("the report omits %s", account.Summary(differences))
		}
	}
}

// properties holds values of an object, by the code under which a report lists their loss.
type properties map[string]string

// unlistedInCurrentObjects compares what migration.Audit does not: the ordinary listing, and the
// remaining headers of the current objects.
func (s *site) unlistedInCurrentObjects(bucket string, r report) (differences []account.Difference) {
	source, copied := s.currentObjects(s.old, bucket), s.currentObjects(s.new, bucket)
	add := func(key, field, want, got string) {
		differences = append(differences, account.Difference{Bucket: bucket, Key: key, Field: field, Source: want, Destination: got})
	}
	for key := range copied {
		if source[key] == nil {
			add(key, "the key", "absent", "present")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(source)) {
		if copied[key] == nil {
			add(key, "the key", "present", "absent")
		}
		for code, got := range copied[key] {
			if code == "object.version_id" && (source[key][code] == account.NullID || r.lists(bucket, "object.versions")) {
				continue // There is no ID to keep, or the new server has no versions.
			}
			if want := source[key][code]; got != want && !r.lists(bucket, code) {
				add(key, code, want, got)
			}
		}
	}
	return differences
}

func (s *site) currentObjects(server *servers.S3Server, bucket string) map[string]properties {
	client, objects := account.New(server).S3, map[string]properties{}
	for pages := s3.NewListObjectsV2Paginator(client, &s3.ListObjectsV2Input{Bucket: &bucket}); pages.HasMorePages(); {
		page, err := pages.NextPage(s.t.Context())
		must(s.t, err)
		for _, listed := range page.Contents {
			head, err := client.HeadObject(s.t.Context(), &s3.HeadObjectInput{Bucket: &bucket, Key: listed.Key})
			if err != nil {
				s.t.Errorf("HEAD of the listed object %s/%s/%s: %v", server.URL, bucket, *listed.Key, err)
				continue
			}
			objects[*listed.Key] = properties{
				"object.etag":          aws.ToString(head.ETag),
				"object.upload_time":   aws.ToTime(head.LastModified).Format(time.RFC3339),
				"object.version_id":    cmp.Or(aws.ToString(head.VersionId), account.NullID),
				"object.storage_class": string(listed.StorageClass),
				"object.header":        fmt.Sprintf("encoding %s, expires %s", aws.ToString(head.ContentEncoding), aws.ToString(head.ExpiresString)),
			}
		}
	}
	return objects
}
