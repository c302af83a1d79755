//go:build integration

package ctl_test

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// TestMistypedSecretsAreNotRepeated: errors go into logs and tickets.
func TestMistypedSecretsAreNotRepeated(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	file := n.JobFile("photos")
	n.Run(exitcode.OK, "ctl", "add", file)
	for _, c := range []struct {
		code int
		args []string
	}{
		{exitcode.Usage, []string{"set", "mail.password:hunter2"}},
		{exitcode.Usage, []string{"set", "mail.password:hunter2=="}},
		{exitcode.Usage, []string{"set", "mail.password＝hunter2"}},
		{exitcode.Usage, []string{"set", "mail.password", "hunter2"}},
		{exitcode.Usage, []string{"set", "mail.password", "Xhunter2=="}},
		{exitcode.Usage, []string{"edit", "photos", "--set", "source.secret_key", "--set", "hunter2"}},
		{exitcode.Usage, []string{"edit", "photos", "--set", "source.secret_key", "--set", "Xhunter2="}},
		{exitcode.Fatal, []string{"set", "endpoint.a.url=s3://key:hunter2@host"}},
		{exitcode.Fatal, []string{"set", "mail.from=ann@example.com:hunter2"}},
		{exitcode.Usage, []string{"edit", "photos", "--set", "source.secret_key:hunter2"}},
		{exitcode.Usage, []string{"edit", "photos", "--set", "source.secret_key:hunter2="}},
		{exitcode.Usage, []string{"edit", "photos", "--set", "destination.url=s3://AKIAIOSFODNN7EXAMPLE:hunter2/x@bucket/?endpoint=http://" + treetest.ClosedPort(t)}},
		{exitcode.Usage, []string{"add", file, "--set", "source.secret_key:hunter2=="}},
	} {
		if out, errs := n.Run(c.code, append([]string{"ctl"}, c.args...)...); strings.Contains(out+errs, "hunter2") {
			t.Errorf("ctl %q printed the secret: %s%s", c.args, out, errs)
		}
	}
}
