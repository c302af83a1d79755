//go:build integration

package cluster_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

func TestReportNamesVersionsLeftBehind(t *testing.T) {
	parallel(t)
	j := newJob(t)
	_, err := j.client.PutBucketVersioning(t.Context(), &s3.PutBucketVersioningInput{
		Bucket: &j.bucket, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
	})
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 1)
	n := c.nodes[0]
	n.start(t)
	c.waitWhole(t)
	addText(t, n, fmt.Sprintf("id: %s\nsource: {url: \"s3://%s/?endpoint=%s&region=%s\", access_key: %q, secret_key: %q}\n"+
		"destination: {url: %q}\n", j.id, j.bucket, j.proxy.URL, j.gateway.Region, j.gateway.AccessKey, j.gateway.SecretKey, t.TempDir()))
	j.waitSucceeded(t, n)
	for flag, want := range map[string]string{"--json=false": "older versions in ", "--json": `"left_behind":["older versions"]`} {
		if got := string(n.must(t, "ctl", "report", j.id, flag)); !strings.Contains(got, want) {
			t.Errorf("ctl report %s printed\n%s\nwant it to contain %q", flag, got, want)
		}
	}
}
