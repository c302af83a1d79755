//go:build minio

package ctl_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestAllBucketsAreCreatedOnMinIO(t *testing.T) {
	testAllBucketsAreCreated(t, servers.StartMinIO)
}

func TestSettingsMoveBetweenMinIOAndVersityGW(t *testing.T) {
	minio, versity := servers.StartMinIO(t), servers.StartVersityGW(t)
	for _, c := range []struct {
		bucket   string
		from, to *servers.S3Server
		want     string
	}{
		{"out", minio, versity, "tags:copied, lifecycle:not copied, retention:copied, policy:copied"},
		{"back", versity, minio, "cors:not copied, tags:copied, retention:copied, website:not copied, policy:copied"},
	} {
		b := treetest.NewBench(t)
		src, dst := useServer(b, "SRC", c.from), useServer(b, "DST", c.to)
		src.add(c.bucket, account.Locked, account.AllSettings()...)
		d := b.Document(exitcode.OK, "copy", src.url(c.bucket), dst.url(c.bucket), "--create-bucket", "--set", "buckets.settings=all")
		checkOutcomes(t, d, "versioning:copied, object_lock:copied, "+c.want)
	}
}
