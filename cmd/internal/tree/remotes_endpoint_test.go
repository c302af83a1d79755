package tree_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// This test sends no requests, because they could go to Amazon.
func TestRemoteCommandsNameTheConfiguredServer(t *testing.T) {
	server := "http://" + treetest.ClosedPort(t)
	t.Setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "false")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ENDPOINT_URL", server)
	t.Setenv("AWS_ACCESS_KEY_ID", "other")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("TEST_SECRET", "secret")
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "remote", "add", "nas", "--access-key", "key", "--secret-key", "env:TEST_SECRET")
	list, warnings := b.Run(exitcode.OK, "remote", "list")
	if output.Contains(t, "remote list", list, server); warnings != "" {
		t.Errorf("remote list warns %q, want no warning", warnings)
	}

	b.Run(exitcode.OK, "remote", "edit", "nas", "--access-key", "AKIAEXAMPLE", "--secret-key", "env:TEST_SECRET")
	for _, args := range [][]string{{"remote", "list"}, {"remote", "show", "nas"}} {
		_, warnings = b.Run(exitcode.OK, args...)
		output.Contains(t, "the warnings of remote "+args[1], warnings, "Amazon S3", server, "AWS_ENDPOINT_URL")
	}
	b.Run(exitcode.OK, "remote", "edit", "nas", "--keep-credentials", "--endpoint", server)
	if _, warnings = b.Run(exitcode.OK, "remote", "list"); warnings != "" {
		t.Errorf("after the remedy, remote list warns %q, want no warning", warnings)
	}
}
