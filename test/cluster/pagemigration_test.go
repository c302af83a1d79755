//go:build integration

package cluster_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// putText writes an object past the proxy.
func (j *job) putText(t *testing.T, bucket, key, text string) {
	t.Helper()
	if _, err := j.client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(text)}); err != nil {
		t.Fatal(err)
	}
}

// checkText checks the content of an object at the destination. "" means that it must not exist.
func (j *job) checkText(t *testing.T, key, want string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(j.gateway.Dir, j.bucket, key)); string(got) != want {
		t.Errorf("destination object %s = %q, %v; want %q", key, got, err, want)
	}
}

// waitForLevel2 waits until the cluster has raised its feature level.
func waitForLevel2(t *testing.T, nodes ...*node) {
	t.Helper()
	eventually(t, "the feature level is 2", func() bool {
		return slices.ContainsFunc(nodes, func(n *node) bool { return strings.Contains(n.said(t), "raised the cluster's feature level") })
	})
}

// answer opens the question that a job's page asks before an action, and confirms it.
func (u *pageUser) answer(action string) {
	eventually(u.t, "the page asks before "+action, func() bool {
		u.activate("#act-" + action)
		return u.is("#ask-"+action, "e.matches(':popover-open')")
	})
	u.follow("#ask-" + action + " [name=do]")
}
