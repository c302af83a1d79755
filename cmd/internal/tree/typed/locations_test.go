//go:build integration

package typed_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// wantHidden checks that no file of the machine and none of the output contains a secret.
func (w *world) wantHidden(secret, printed string) {
	w.T.Helper()
	if strings.Contains(printed, secret) {
		w.T.Errorf("the commands printed %q, want no secret", printed)
	}
	w.must(filepath.WalkDir(w.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil // The node may have removed it.
		}
		text, _ := os.ReadFile(path)
		if bytes.Contains(text, []byte(secret)) && string(bytes.TrimSpace(text)) != secret { // not the file of the remote nas
			w.T.Errorf("%s contains the secret", path)
		}
		return nil
	}))
}

// typedRemotes uses each way to define a remote on the command line.
func (w *world) typedRemotes(server *servers.S3Server) {
	expand := strings.NewReplacer("URL", server.URL, "KEY", server.AccessKey, "SECRET", server.SecretKey).Replace
	src := w.bucket(account.Unversioned, "a", "b/c")
	printed := w.run("%s", expand("alias set one URL KEY SECRET --api S3v4"))
	printed += w.run("%s", expand("config host add one URL KEY SECRET"))
	printed += w.run("%s", expand("config create two s3 endpoint URL access_key_id=KEY secret_access_key SECRET"))
	for _, form := range []string{
		"one:%s", "two:%s", "nas,secret_access_key=SECRET:%s",
		":s3,endpoint='URL',access_key_id=KEY,secret_access_key=SECRET:%s",
		":s3:%s --s3-provider Minio --s3-endpoint URL --s3-access-key-id KEY --s3-secret-access-key SECRET",
	} {
		for _, verb := range []string{"sync -v --recursive --dump headers --log-file log", "ctl add --size-only --fast-list"} {
			dst := w.name()
			to := fmt.Sprintf(expand(form), dst)
			printed += w.run("mkdir %s", to) + w.run("%s nas:%s %s", verb, src, to)
			w.wantKeys(verb+" "+form, dst, "a b/c")
		}
	}
	inline := expand(":s3,endpoint=URL,access_key_id=KEY,secret_access_key=SECRET:")
	printed += w.run("migrate %s%s %[1]s%[3]s --final --yes", inline, src, w.name())
	_, advice := w.Run(exitcode.Failed, "rm", "-r", inline+src, "--max-delete=1")
	output.Contains(w.T, "rm", advice, "the same command with --max-delete")
	w.wantHidden(server.SecretKey, printed+advice)

	_, errs := w.Run(exitcode.Usage, "ls", "nas:"+src, "--s3-endpoint=http://127.0.0.1:1")
	output.Contains(w.T, "ls", errs, "another server")
}

// sharedBucket copies a server into one of its own buckets, twice.
func (w *world) sharedBucket(url, access, secretFile string) {
	one, two := w.bucket(account.Enabled, "a"), w.bucket(account.Unversioned, "b")
	if one > two { // wantKeys sorts name10 before name9.
		one, two = w.bucket(account.Enabled, "a"), w.bucket(account.Unversioned, "b")
	}
	accessFile := filepath.Join(w.Dir, "access")
	w.must(os.WriteFile(accessFile, []byte(access), 0o600))
	keys := " --set destination.access_key=file:" + accessFile + " --set destination.secret_key=file:" + secretFile
	for _, verb := range []string{"sync", "ctl add"} {
		for form, prefix := range map[string]string{"nas:%s": "", "s3://%s/x?endpoint=" + url + keys: "x/"} {
			dst := w.name()
			rest := fmt.Sprintf("nas: "+form+" --all-buckets --set buckets.include=%s,%s,%[1]s", dst, one, two)
			for _, command := range []string{verb, verb, "check"} {
				w.run("%s %s", command, rest)
			}
			w.wantKeys(verb+" "+rest, dst, prefix+one+"/a "+prefix+two+"/b")
		}
	}
	for _, line := range []string{"migrate nas: nas:all --yes", "copy nas: nas:all --all-buckets --set buckets.settings=policy"} {
		w.Run(exitcode.Usage, strings.Fields(line)...)
	}
}

// literalStar copies a folder and an object whose names contain a *, beside others that would match.
func (w *world) literalStar() {
	src := w.bucket(account.Unversioned, "5*/a", "55/b", "*.txt", "c.txt")
	for name, want := range map[string]string{"5*": "a", "*.txt": "*.txt"} {
		dst := w.bucket(account.Unversioned)
		w.run("copy nas:%s/%s nas:%s", src, name, dst)
		w.wantKeys("a copy of "+name, dst, want)
	}
}

// listedByName lists an object by its whole name, as scripts do to test whether it exists.
func (w *world) listedByName() {
	src := w.bucket(account.Unversioned, "d/a.txt", "d/b.txt", "d/c.txt")
	for _, line := range []string{"ls nas/%s/d/b.txt", "s3 ls nas:%s/d/b.txt", "s3 ls --recursive nas:%s/d/b.txt"} {
		if out := w.run(line, src); !strings.Contains(out, "b.txt") || strings.Count(out, ".txt") != 1 {
			w.T.Errorf("%s printed %q, want only b.txt", line, out)
		}
	}
	w.Run(exitcode.Fatal, "s3", "ls", "nas:"+src+"/d/none")
}
