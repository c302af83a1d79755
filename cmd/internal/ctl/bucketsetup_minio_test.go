//go:build integration

package ctl_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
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

func TestMinIOPolicyThatUsesTagsNeedsCurrentTags(t *testing.T) {
	b, server := treetest.NewBench(t), servers.StartMinIO(t)
	src, dst := useServer(b, "SRC", server), useServer(b, "DST", server)
	src.add("old", account.Unversioned)
	src.publish("old", `"Condition":{"StringNotEquals":{"s3:ExistingObjectTag/class":"secret"}},`)
	const tags, policy = "--set=preserve.tags=true", "--set=buckets.settings=policy"
	args := func(to string, more ...string) []string {
		return append([]string{"copy", src.url("old"), dst.url(to), "--create-bucket"}, more...)
	}
	checkOutcomes(t, b.Document(exitcode.OK, args("untagged", policy)...), "policy:not copied")
	if got := dst.settings("untagged")[account.Policy]; got != "" {
		t.Errorf("the bucket with untagged copies has the policy %s, want none", got)
	}
	checkOutcomes(t, b.Document(exitcode.OK, args("untagged", policy, tags)...), "policy:adapted") // The pass adds the tags.
	b.Run(exitcode.OK, args("tagged", tags)...)
	const refresh = "--set=preserve.refresh=true"
	checkOutcomes(t, b.Document(exitcode.OK, args("tagged", policy, tags)...), "policy:not copied")
	checkOutcomes(t, b.Document(exitcode.OK, args("tagged", policy, tags, refresh)...), "policy:adapted")
	b.Run(exitcode.Fatal, args("tagged")...)
	checkOutcomes(t, b.Document(exitcode.OK, args("tagged", tags, refresh)...), "policy:adapted")
}
