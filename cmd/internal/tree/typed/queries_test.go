//go:build integration

package typed_test

import (
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/output"
)

// queries runs the lines whose output or exit code scripts read.
func (w *world) queries() {
	src := "nas/" + w.bucket(account.Unversioned, "d/a.txt", "d/b.log", "d/e/c.txt")
	for line, want := range map[string]string{
		"find %s/d --name *.txt":          src + "/d/a.txt\n" + src + "/d/e/c.txt\n",
		"find %s --name e --print {base}": "c.txt\n",
		"find %s/d/b.log --newer-than 1d": src + "/d/b.log\n",
		"find %s/d/ --older-than 1d":      "",
		"stat %s/d":                       "Name      : d/\nType      : folder \n\n",
	} {
		if got, _ := w.Run(exitcode.OK, strings.Fields(fmt.Sprintf(line, src))...); got != want {
			w.T.Errorf("%s printed %q, want %q", line, got, want)
		}
	}
	output.Contains(w.T, "stat", w.run("stat %s/d/a.txt", src), "Name      : a.txt\n", "Size      : 0 B", "Content-Type")
	output.Contains(w.T, "stat", w.run("--json stat %s/d/a.txt", src), `"etag":"d41d8cd98f00b204e9800998ecf8427e"`)
	for _, missing := range []string{src + "/d/a", "nas/missing"} {
		w.Run(exitcode.Fatal, "stat", missing)
		w.Run(exitcode.Fatal, "find", missing)
	}
	created := w.name()
	output.Contains(w.T, "s3 mb", w.run("s3 mb nas:%s", created), "make_bucket: "+created+"\n")
	w.run("stat nas/%s", created)
}

// refusals checks the reasons that are given for lines that cannot run.
func (w *world) refusals() {
	for line, want := range map[string]string{
		"s3 cp - nas:bkt/o --no-overwrite":     "always replaces",
		"copyto - nas:bkt/o --ignore-existing": "always replaces",
		"copy nas:bkt/o -":                     "cp and copyto",
		"find nas/bkt --exec x":                "not supported in find",
		"find nas/bkt --print {url}":           "only the fields",
		"find nas/bkt --name=":                 "empty",
		"stat nas/bkt --recursive":             "not supported in stat",
		"stat nas/bkt/*":                       "without wildcards",
		"stat photos":                          "ctl status",
		"s3 presign nas:bkt/o":                 "keep aws-cli",
		"anonymous set download nas/bkt":       "keep mc",
	} {
		_, errs := w.Run(exitcode.Usage, strings.Fields(line)...)
		output.Contains(w.T, line, errs, want)
	}
}

// saidOnce checks the messages that several steps or buckets have in common.
func (w *world) saidOnce(url string) {
	one, two, dst := w.bucket(account.Unversioned, "a"), w.bucket(account.Unversioned, "b"), w.name()
	out := w.run("copy nas: nas:%s --all-buckets --set buckets.include=%s,%s --dry-run", dst, one, two)
	if strings.Count(out, "would be created") != 1 || !strings.Contains(out, "bucket "+dst+" would be created") {
		w.T.Errorf("the dry run printed %q, want only %s to be created", out, dst)
	}
	environ := w.App.Environ
	defer func() { w.App.Environ = environ }()
	w.App.Environ = func() []string { return []string{"MC_HOST_nas=" + url} }
	if out := w.run("migrate nas:%s nas:%s --final --yes", one, dst); strings.Count(out, "MC_HOST_nas") != 1 {
		w.T.Errorf("migrate printed %q, want one warning about MC_HOST_nas", out)
	}
}

// schemeIsNoSecret checks that the secret in a SAS URL does not hide the scheme of other URLs.
func (w *world) schemeIsNoSecret() {
	env := *w.App
	env.NoteSecrets([]string{":azureblob,sas_url='https://host/c?sig=TopSecret':c"})
	if got := env.Hide("https://host TopSecret"); got != "https://host ***" {
		w.T.Errorf("Hide returned %q, want only the signature hidden", got)
	}
}
