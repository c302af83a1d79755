//go:build integration

package oss_test

import (
	"strings"
	"testing"

	"github.com/aliyun/aliyun-oss-go-sdk/oss"

	fake "github.com/bucketbrigade/brigade/test/fakes/oss"
)

func TestVendorSDKReadsVersions(t *testing.T) {
	vendors(t, func(t *testing.T, _ *fake.Server, b *oss.Bucket) {
		must(t, "put", b.PutObject("a b", strings.NewReader("first")))
		must(t, "enable versioning", b.Client.SetBucketVersioning(b.BucketName, oss.VersioningConfig{Status: "Enabled"}))
		must(t, "put", b.PutObject("a b", strings.NewReader("second")))
		must(t, "delete", b.DeleteObject("a b"))
		page, err := b.ListObjectVersions(oss.MaxKeys(1))
		if err != nil || !page.IsTruncated || len(page.ObjectDeleteMarkers) != 1 {
			t.Fatalf("first page = %+v, %v; want a delete marker and more pages", page, err)
		}
		page, err = b.ListObjectVersions(oss.KeyMarker(page.NextKeyMarker), oss.VersionIdMarker(page.NextVersionIdMarker))
		if err != nil || len(page.ObjectVersions) != 2 {
			t.Fatalf("second page = %+v, %v; want two versions", page, err)
		}
		for i, want := range []string{"second", "first"} {
			v := page.ObjectVersions[i]
			if got := get(t, b, v.Key, oss.VersionId(v.VersionId)); got != want {
				t.Errorf("version %s = %q, want %q", v.VersionId, got, want)
			}
		}
	})
}
