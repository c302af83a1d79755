//go:build integration

package ctl_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/tlstest"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// withoutMachineCredentials makes S3 stores behave as on a machine that has no credentials.
func withoutMachineCredentials(stores store.Registry) {
	s3 := stores["s3"]
	open := s3.Open
	s3.Open = func(ctx context.Context, cfg store.Config) (store.Destination, error) {
		if cfg.Credentials.AccessKey == "" && !cfg.Location.Options.Has("anonymous") {
			return nil, wire.NoCredentials()
		}
		return open(ctx, cfg)
	}
	stores["s3"] = s3
}

func TestPausedJobSaysWhoseCredentialsAreMissing(t *testing.T) {
	t.Parallel()
	b, elsewhere := newRemoteBench(t, withoutMachineCredentials), startRecorder(t)
	b.copyIn()
	list := "s3://lists/keys.txt?endpoint=" + elsewhere.url
	for id, test := range map[string]struct{ list, want string }{
		"missing":  {list, "no credentials for the list "},
		"rejected": {list + "&anonymous=true", "list "},
	} {
		b.Run(exitcode.OK, "ctl", "add", "nas:bucket/in/", filepath.Join(b.Dst, id), "--id", id, "--set", "filter.keys_from="+test.list)
		b.Reaches(id, fsm.Paused)
		output.Contains(t, id, b.Status(id).Reason, test.want+"s3://lists/keys.txt at "+elsewhere.url, "credentials of remote nas are not used")
	}

	// The job goes straight to the API, because ctl add would refuse to submit it.
	text := fmt.Appendf(nil, `{"id":"own","source":{"url":%q},"destination":{"url":"s3://bucket/own/?endpoint=%s"}}`, b.Src, b.endpoint)
	if _, err := b.api().Submit(t.Context(), text, make([]byte, 16)); err != nil {
		t.Fatal(err)
	}
	b.Reaches("own", fsm.Paused)
	const edit = "ctl edit own --set destination.access_key=env:AK --set destination.secret_key=env:SK"
	output.Contains(t, "the reason", b.Status("own").Reason, edit)
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(firstKey), 0o600); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.OK, strings.Fields(strings.NewReplacer("env:AK", "file:"+key, "env:SK", "file:"+key).Replace(edit))...)
	b.Run(exitcode.OK, "ctl", "continue", "own")
	b.Reaches("own", fsm.Succeeded)
}

func TestNewKeySuggestsRetryingAFailedJob(t *testing.T) {
	t.Parallel()
	b := newRemoteBench(t)
	// A denial pauses the job if it precedes the first successful write.
	held, release := context.WithCancel(t.Context())
	defer release()
	deny := func(w http.ResponseWriter, r *http.Request) bool {
		denied := r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/d/3") && strings.Contains(r.Header.Get("Authorization"), firstKey)
		if denied {
			<-held.Done()
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
		}
		return denied
	}
	b.intercept.Store(&deny)
	b.Run(exitcode.OK, "ctl", "add", b.Src, "nas:bucket/in/", "--id", "in")
	b.Eventually("an object is copied", func() bool { return b.Status("in").Objects.Copied > 0 })
	release()
	b.Reaches("in", fsm.Failed)
	b.accepted.Store(secondKey)
	_, errs := b.withKey(exitcode.OK, secondKey, "ctl", "remote", "edit", "nas")
	output.Contains(t, "ctl remote edit", errs, "brigade ctl retry in")
	b.Run(exitcode.OK, "ctl", "retry", "in")
	b.Reaches("in", fsm.Succeeded)
}

func TestAddWarnsOfAPathThatLooksLikeARemote(t *testing.T) {
	t.Parallel()
	b := newRemoteBench(t)
	_, errs := b.Run(exitcode.OK, "ctl", "add", b.Src, "my ceph:bucket/x/", "--dry-run", "--quiet")
	output.Contains(t, "ctl add --quiet", errs, "warning: destination.url: my ceph:bucket/x/ looks like a remote")
}

func TestClusterImportsAnRcloneRemote(t *testing.T) {
	t.Parallel()
	b := newRemoteBench(t)
	file := filepath.Join(t.TempDir(), "rclone.conf")
	text := "[my ceph]\ntype = s3\nprovider = Ceph\naccess_key_id = " + firstKey + "\nsecret_access_key = " + secondKey + "\nendpoint = " + b.endpoint + "\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs := b.Run(exitcode.Fatal, "ctl", "remote", "import", "--rclone", file, "my ceph=ceph", "my ceph=nas")
	output.Contains(t, "a name that is taken", errs, "nothing was imported")
	out, errs := b.Run(exitcode.OK, "ctl", "remote", "import", "--rclone", file, "my ceph=ceph", "--json")
	if !strings.Contains(out, b.endpoint) || strings.Contains(out+errs, remoteSecret) {
		t.Errorf("ctl remote import printed %q and %q, want the endpoint and no secret", out, errs)
	}
	b.Run(exitcode.OK, "ctl", "add", b.Src, "ceph:bucket/in/", "--id", "in")
	b.Reaches("in", fsm.Succeeded)
}

func TestNodeUsesTheCertificatesOfARemote(t *testing.T) {
	t.Parallel()
	b, ca := newRemoteBench(t), tlstest.SelfSigned(t)
	endpoint := ca.Issue(t).Serve(t, b.server, ca)
	caFile, _ := ca.Files(t)
	certFile, keyFile := ca.Issue(t).Files(t)
	b.withKey(exitcode.OK, firstKey, "ctl", "remote", "add", "tls", "--endpoint", endpoint, "--ca-file", caFile)
	b.Run(exitcode.Fatal, "ctl", "remote", "test", "tls:bucket") // The server requires a client certificate.
	b.Run(exitcode.OK, "ctl", "remote", "edit", "tls", "--client-cert", certFile, "--client-key", keyFile)
	for _, file := range []string{caFile, certFile, keyFile} { // The node must use the stored copies.
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	b.Run(exitcode.OK, "ctl", "remote", "test", "tls:bucket")
	b.Run(exitcode.OK, "ctl", "add", b.Src, "tls:bucket/in/", "--id", "in")
	b.Reaches("in", fsm.Succeeded)
	b.Run(exitcode.OK, "ctl", "add", "tls:bucket/in/", b.Dst, "--id", "out")
	b.Reaches("out", fsm.Succeeded)
	b.CheckCopied()
}

func TestLookalikeWarningPointsToTheClustersRemotes(t *testing.T) {
	t.Parallel()
	b := newRemoteBench(t)
	_, added := b.Run(exitcode.OK, "ctl", "add", b.Src, "new:x", "--dry-run")
	b.Run(exitcode.OK, "ctl", "add", b.Src, b.Dst, "--id", "j")
	b.Run(exitcode.OK, "ctl", "redo", "j", "--paused", "--yes")
	_, edited := b.Run(exitcode.OK, "ctl", "edit", "j", "--set", "destination.url=other:x")
	for command, errs := range map[string]string{"ctl add": added, "ctl edit": edited} {
		if !strings.Contains(errs, "see brigade ctl remote list") || strings.Contains(errs, "brigade remote list") {
			t.Errorf("%s warned %q, want only a pointer to brigade ctl remote list", command, errs)
		}
	}
}
