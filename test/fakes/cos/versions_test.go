//go:build integration

package cos_test

import (
	"strings"
	"testing"

	"github.com/tencentyun/cos-go-sdk-v5"

	fake "github.com/bucketbrigade/brigade/test/fakes/cos"
)

func TestVendorSDKReadsVersions(t *testing.T) {
	_, c := vendor(t, fake.Kind{})
	_, err := c.Bucket.PutVersioning(t.Context(), &cos.BucketPutVersionOptions{Status: "Enabled"})
	must(t, "enable versioning", err)
	_, err = c.Object.Put(t.Context(), "key", strings.NewReader("first"), nil)
	must(t, "put", err)
	_, err = c.Object.Delete(t.Context(), "key")
	must(t, "delete", err)
	page, _, err := c.Bucket.GetObjectVersions(t.Context(), nil)
	if err != nil || len(page.Version) != 1 || len(page.DeleteMarker) != 1 || !page.DeleteMarker[0].IsLatest {
		t.Fatalf("GetObjectVersions = %+v, %v; want a version below a delete marker", page, err)
	}
	resp, err := c.Object.Head(t.Context(), "key", nil, page.Version[0].VersionId)
	if err != nil || resp.ContentLength != 5 {
		t.Errorf("Head of the version = %+v, %v; want 5 bytes", resp, err)
	}
}
