//go:build integration

package typed_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

// world is a machine with a node, and with a MinIO server as the remote nas.
type world struct {
	*treetest.Node
	client *account.Client
	count  int // the number of names handed out
}

// The rules share one server, which is slow to start.
func TestRulesOnMinIO(t *testing.T) {
	server := servers.StartMinIO(t)
	w := &world{Node: treetest.StartNode(t), client: account.New(server)}
	t.Chdir(w.Dir) // migrate writes its report there.
	secret := w.List(server.SecretKey)
	w.App.Stores = job.Providers()
	w.run("remote add nas --endpoint %s --access-key %s --secret-key file:%s", server.URL, server.AccessKey, secret)
	for name, rule := range map[string]func(){
		"marker": w.ownMarker, "quiet": w.quiet, "options": w.options, "exclusions": w.exclusions, "export": w.export,
		"protection": w.protection, "wildcards": w.wildcards, "keys": func() { w.wrongKeys(server.URL, server.AccessKey, secret) },
		"remotes": func() { w.typedRemotes(server) }, "star": w.literalStar, "listed": w.listedByName,
		"queries": w.queries, "refusals": w.refusals, "once": func() { w.saidOnce(server.URL) }, "scheme": w.schemeIsNoSecret,
		"shared": func() { w.sharedBucket(server.URL, server.AccessKey, secret) },
	} {
		t.Run(name, func(sub *testing.T) {
			w.T = sub
			defer func() { w.T = t }()
			rule()
		})
	}
}

func (w *world) must(err error) {
	w.T.Helper()
	if err != nil {
		w.T.Fatal(err)
	}
}

func (w *world) name() string {
	w.count++
	return fmt.Sprint("name", w.count)
}

// bucket creates a bucket with empty objects.
func (w *world) bucket(kind account.Kind, keys ...string) string {
	name := w.name()
	w.must(w.client.CreateBucket(w.T.Context(), name, kind))
	for _, key := range keys {
		_, err := w.client.Put(w.T.Context(), name, key, account.Object{})
		w.must(err)
	}
	return name
}

// run runs a command that must succeed, waits for the job of "ctl add", and returns all output.
func (w *world) run(format string, args ...any) string {
	w.T.Helper()
	line := strings.Fields(fmt.Sprintf(format, args...))
	if line[0] != "ctl" {
		out, errs := w.Run(exitcode.OK, line...)
		return out + errs
	}
	id := w.name()
	out, errs := w.Run(exitcode.OK, append(line, "--yes", "--id", id)...)
	var state fsm.JobState
	w.Eventually("the job ends", func() bool {
		state = w.Status(id).State
		return state != fsm.Pending && state != fsm.Running
	})
	if state != fsm.Succeeded {
		w.T.Fatalf("the job of %q is %s, want it to succeed: %s", line, state, w.Status(id).Reason)
	}
	return out + errs
}

func (w *world) wantKeys(what, bucket, want string) {
	w.T.Helper()
	keys, err := w.client.List(w.T.Context(), bucket)
	w.must(err)
	if got := strings.Join(slices.Sorted(maps.Keys(keys)), " "); got != want {
		w.T.Errorf("after %s, %s has %q, want %q", what, bucket, got, want)
	}
}
