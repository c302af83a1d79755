//go:build integration

package faults_test

import (
	"io"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

// The Host header and odd paths must pass unchanged: a real server checks the signature over them.
func TestSignaturesStayValid(t *testing.T) {
	gw := servers.StartVersityGW(t)
	bucket := gw.NewBucket(t)
	p := faults.Start(t, faults.Target{URL: gw.URL, Region: gw.Region, AccessKey: gw.AccessKey, SecretKey: gw.SecretKey})
	c := client(p.URL, gw.AccessKey, gw.SecretKey)
	for _, key := range []string{"plain", "a b+c", "ü/%41", "dir/x;y=1&z"} {
		if _, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(key)}); err != nil {
			t.Fatalf("put %q: %v", key, err)
		}
		out, err := c.GetObject(t.Context(), &s3.GetObjectInput{Bucket: &bucket, Key: &key})
		if err != nil {
			t.Fatalf("get %q: %v", key, err)
		}
		b, err := io.ReadAll(out.Body)
		out.Body.Close()
		if err != nil || string(b) != key {
			t.Errorf("content of %q = %q, %v; want the key itself", key, b, err)
		}
	}
	if _, err := c.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: &bucket, Prefix: aws.String("a b")}); err != nil {
		t.Errorf("ListObjectsV2() = %v, want nil", err)
	}
	want := map[s3op.Operation]int{s3op.PutObject: 4, s3op.GetObject: 4, s3op.ListObjects: 1}
	if diff := cmp.Diff(want, p.Counts()); diff != "" || p.KeyCount(s3op.PutObject, "a b+c") != 1 {
		t.Errorf("Counts() mismatch (-want +got):\n%s\nalso want exactly 1 PutObject for key \"a b+c\"", diff)
	}
}
