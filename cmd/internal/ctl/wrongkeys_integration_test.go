//go:build integration

package ctl_test

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestRemoteAddTriesTheConnectionOnATerminal(t *testing.T) {
	t.Parallel()
	b := newRemoteBench(t)
	denier := startRecorder(t)
	for _, group := range []string{"remote", "ctl remote"} {
		add := func(endpoint string, flags ...string) string {
			args := append(strings.Fields(group), "add", "far", "--replace", "--endpoint", endpoint)
			_, stderr := b.withKey(exitcode.OK, firstKey, append(args, flags...)...)
			return stderr
		}
		b.App.Terminals.Out, b.App.Terminals.Err = false, false
		printed := add(denier.url)
		b.App.Terminals.Out, b.App.Terminals.Err = true, true
		printed += add(denier.url, "--json")
		if sent := denier.take(); printed+sent != "" {
			t.Errorf("%s add in a script printed %q and sent %q, want neither", group, printed, sent)
		}
		if got := add(denier.url); !strings.HasPrefix(got, "connected;") {
			t.Errorf("%s add without the permission to list buckets printed %q, want no warning", group, got)
		}
		if sent := denier.take(); !strings.HasPrefix(sent, "GET /") || strings.Count(sent, "HTTP/1.1") != 1 {
			t.Errorf("%s add sent %q, want one GET", group, sent)
		}
		output.Contains(t, group+" add", add("http://"+treetest.ClosedPort(t)), "warning: remote far: ", "check that the server is running")
	}
}
