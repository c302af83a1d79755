//go:build integration

// Package typed_test checks the rules that hold for every command line, whatever its verb and dialect.
package typed_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
)

// Each way to type a secret is tried in each place of a line. Only file stores exist, so no request is sent.
func TestNoOutputContainsATypedSecret(t *testing.T) {
	b := treetest.NewBench(t)
	t.Chdir(b.Dir)
	b.Env["BRIGADE_DATA"] = filepath.Join(b.Dir, "no-node")
	delete(b.App.Stores, "s3")
	delete(b.App.Stores, "azblob")
	for _, form := range []string{
		":s3,secret_access_key=%,endpoint='http://127.0.0.1:1':bkt", `nas,env_auth,secret_access_key="%":bkt`,
		":azureblob,account=a,key=%:bkt", "nas:bkt/?secret_key=%", "s3://key:%@bkt/p", "s3://bkt/?a=1&a=2&session_token=%",
		"https://key:%@127.0.0.1:1/bkt", "s3://bkt/?endpoint=http://key:%@127.0.0.1:1", "azblob://c/?sv=1&sig=%",
		"AccountName=a;AccountKey=%", "secret_key=%", "--s3-secret-access-key=%", "--secret-key %", "-secret-key=%",
		"--set source.secret_key=%", "--sse-c-key %", "--dst-sse-c-key %", "--b2-key %", "--azureblob-key=%",
		"https://127.0.0.1:1/a/c?sv=1&sig=%",
	} {
		for i, line := range []string{
			"copy src/none @", "copy @ dst --json", "import @ dst --log-file log", "import @", "ls @", "cat @", "rm @", "s3 cp @ dst",
			"mirror @ dst", "@ copy", "copy src dst dst @", "copy src dst --files-from @", "copy src dst --compare @",
			"ctl add src @", "ctl @", "remote show @", "plan @ dst", "lsf @", "alias set @", "config create xx s3 @",
		} {
			secret := []string{"Hunter2Hunter2", "9Hunter2/Hunter2+Hunter2Hunter2Hunter2=="}[i%2]
			args := strings.Fields(strings.ReplaceAll(line, "@", strings.ReplaceAll(form, "%", secret)))
			b.Stdout.Reset()
			b.Stderr.Reset()
			tree.Run(t.Context(), b.App, args)
			log, _ := os.ReadFile("log")
			os.Remove("log")
			if out := b.Stdout.String() + b.Stderr.String() + string(log); strings.Contains(strings.ToLower(out), "hunter2") {
				t.Errorf("brigade %q printed %q, want no secret", args, out)
			}
		}
	}
}
