//go:build integration

package typed_test

import (
	"strings"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/output"
)

// wrongKeys checks that wrong keys stop each command on a terminal with one line, and that scripts still
// get the store's error. Exit codes must not depend on the terminal.
// secret is the file with the correct secret key.
func (w *world) wrongKeys(endpoint, accessKey, secret string) {
	bucket := w.bucket(account.Unversioned, "a")
	src := w.T.TempDir()
	w.run("copy nas:%s %s/%[1]s", bucket, src)
	expand := strings.NewReplacer("SRC", src, "DST", w.T.TempDir(), "BUCKET", bucket, "URL", endpoint)
	run := func(code int, line string) string {
		stdout, stderr := w.Run(code, strings.Fields(expand.Replace(line))...)
		return stdout + stderr
	}
	defer func() { w.App.Terminals = term.Terminals{} }()
	w.App.Terminals = term.Terminals{In: true, Out: true, Err: true}
	for problem, keys := range map[string]string{
		"remote bad: wrong secret key; ":   "--access-key " + accessKey + " --secret-key file:" + w.List("mistyped"),
		"remote bad: unknown access key; ": "--access-key nobody --secret-key file:" + secret,
	} {
		for _, group := range []string{"remote", "ctl remote"} {
			if got := run(exitcode.OK, group+" add bad --replace --endpoint URL "+keys); strings.Contains(got, "use it as") {
				w.T.Errorf("%s add with a wrong key printed %q, want no invitation to use it", group, got)
			}
			got := run(exitcode.OK, group+" add bad --replace --endpoint URL --access-key "+accessKey+" --secret-key file:"+secret)
			output.Contains(w.T, group+" add", got, "connected: ", "use it as bad:")
			output.Contains(w.T, group+" edit", run(exitcode.OK, group+" edit bad "+keys), "warning: "+problem)
		}
		lines := []string{
			"ls bad:", "ls bad:BUCKET", "size bad:BUCKET", "cat bad:BUCKET/a", "rm -r bad:BUCKET",
			"sync SRC bad:BUCKET", "sync SRC bad:BUCKET --watch",
		}
		for _, verb := range []string{"migrate", "plan", "copy", "sync --yes", "check", "move", "ctl add"} {
			lines = append(lines, verb+" SRC bad:BUCKET")
			if verb != "move" { // It asks its question first.
				lines = append(lines, verb+" bad: DST --all-buckets")
			}
			if verb != "ctl add" {
				lines = append(lines, verb+" bad:BUCKET DST")
			}
		}
		for _, line := range lines {
			if got := run(exitcode.Fatal, line); !strings.HasPrefix(got, "brigade: "+problem) || strings.Count(got, "\n") != 1 {
				w.T.Errorf("%s printed %q, want one line with %q", line, got, problem)
			}
		}
	}
	output.Contains(w.T, "copy --json", run(exitcode.Fatal, "copy SRC bad:BUCKET --json"), `"class":"auth"`, "destination s3://")
	for _, terminals := range []term.Terminals{{}, w.App.Terminals} {
		w.App.Terminals = terminals
		for verb, code := range map[string]int{
			"copy": exitcode.Failed, "sync --yes": exitcode.Failed, "move --yes": exitcode.Failed, "check": exitcode.Failed,
			"migrate --yes": exitcode.Failed, "migrate --dry-run": exitcode.Failed, "plan": exitcode.Fatal, "ctl add": exitcode.Fatal,
		} {
			output.Contains(w.T, verb, run(code, verb+" SRC bad: --all-buckets"), " key")
		}
		for _, verb := range []string{"copy", "move", "sync --watch"} {
			run(exitcode.Fatal, verb+" --yes SRC bad:BUCKET")
		}
	}
	w.App.Terminals = term.Terminals{}
	output.Contains(w.T, "copy in a script", run(exitcode.Failed, "copy SRC bad: --all-buckets"), "destination s3://")
}
