//go:build integration

package typed_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/output"
)

// ownMarker copies a folder that has a marker to the top of a bucket, and back.
func (w *world) ownMarker() {
	const move = "move --yes --move-min-age=0s"
	for kind, verbs := range map[account.Kind][]string{
		account.Unversioned: {"copy", "sync", "migrate --final --yes", "ctl add", move},
		account.Enabled:     {"copy --set versions=all", "migrate --final --yes"},
	} {
		for _, verb := range verbs {
			src, dst := w.bucket(kind, "dir/", "dir/f"), w.bucket(kind)
			w.run("%s nas:%s/dir/ nas:%s", verb, src, dst)
			w.wantKeys(verb, dst, "f")
			if verb != move {
				w.run("check nas:%s/dir nas:%s", src, dst)
			}
			back := w.bucket(kind, "dir/")
			w.run("%s nas:%s nas:%s/dir/", verb, dst, back)
			w.wantKeys(verb, back, "dir/ dir/f")
			if verb == "copy" {
				w.run("check nas:%s nas:%s/dir", dst, back)
			}
		}
	}
}

// quiet runs each verb in each direction.
func (w *world) quiet() {
	for _, verb := range []string{
		"copy", "ctl add", "copy --patterns rclone", "sync --patterns rclone", "copy --patterns rclone --include none",
		"move --yes --patterns rclone --move-min-age=0s", "s3 sync", "mirror",
	} {
		dir := w.name()
		w.Write(dir+"/f", "text")
		places := []string{w.Src + "/" + dir, "nas:" + w.bucket(account.Enabled), "nas:" + w.bucket(account.Unversioned), w.Dir + "/" + dir}
		for i, dst := range places[1:] {
			if out := w.run("%s --quiet %s %s", verb, places[i], dst); out != "" {
				w.T.Errorf("%s --quiet %s %s printed %q, want nothing", verb, places[i], dst, out)
			}
		}
	}
}

// options appends every option of every store to a destination.
func (w *world) options() {
	bucket := w.bucket(account.Unversioned)
	names := map[string]bool{}
	for _, provider := range job.Providers() {
		for name := range provider.Options {
			names[name] = true
		}
	}
	for _, verb := range [][]string{{"copy"}, {"ctl", "add"}} {
		run := func(code int, dst string) string {
			_, errs := w.Run(code, slices.Concat(verb, []string{"--quiet", "--dry-run", w.Src + "/d", dst})...)
			return errs
		}
		for name := range names {
			output.Contains(w.T, name, run(exitcode.Usage, "nas:"+bucket+"/p/?"+name+"=x"), "cannot have options")
		}
		for _, place := range []string{"nas:" + bucket + "/p", w.Dst} {
			for _, odd := range []string{"?encrypt=1", "&sse=AES256", ",acl=private", " --delete"} {
				output.Contains(w.T, place+odd, run(exitcode.OK, place+odd), "part of the name")
			}
			for _, ordinary := range []string{"/region=eu", "/year=1,acl=2", "/why?", "/a--b"} {
				if errs := run(exitcode.OK, place+ordinary); errs != "" {
					w.T.Errorf("%s to %s printed %q, want nothing", verb, place+ordinary, errs)
				}
			}
		}
	}
	for _, flag := range []string{"--backup-dir", "--trash"} {
		output.Contains(w.T, flag, w.run("sync --dry-run %s nas:%s %s old?sse=AES256", w.Src, bucket, flag), "part of the name")
	}
	w.run("ls nas:%s/page?acl=1/", w.bucket(account.Unversioned, "page?acl=1/f"))
}

var advisedPattern = regexp.MustCompile(`; write "([^"]*)"(?: and, .*"(.*)")?`)

// exclusions names one folder by each longer path, in each dialect.
func (w *world) exclusions() {
	keys := []string{"top/a", "top/skip/b"}
	for _, key := range keys {
		w.Write(key, "")
	}
	bucket := w.bucket(account.Unversioned, keys...)
	for src, leads := range map[string][]string{
		w.Src + "/top":           {w.Src + "/top", "file://" + w.Src + "/top", "."},
		"nas:" + bucket + "/top": {bucket + "/top", "/" + bucket + "/top", "s3://" + bucket + "/top", "nas:" + bucket + "/top", "nas/" + bucket + "/top"},
	} {
		for _, lead := range leads {
			pattern := lead + "/skip/**"
			for _, dialect := range []string{"brigade", "rclone", "aws", "mc"} {
				lists := func(flags ...string) string {
					out, errs := w.Run(exitcode.OK, append([]string{"ls", src, "--patterns", dialect}, flags...)...)
					if !strings.HasSuffix(out, "a\n") {
						w.T.Errorf("ls %s %q in the dialect %s = %q, want only a", src, flags, dialect, out)
					}
					return errs
				}
				lists("--exclude-from", w.List(pattern))
				if dialect == "rclone" {
					lists("--filter", "- "+pattern)
				}
				if m := advisedPattern.FindStringSubmatch(lists("--exclude", pattern)); m != nil && lists("--exclude", m[1]) != "" {
					w.T.Errorf("the advised pattern %s causes a warning, want none", m[1])
				}
			}
		}
		for _, verb := range []string{"copy", "sync", "s3 sync", "mirror", "migrate --yes", "ctl add", "move --yes --move-min-age=0s"} {
			dst := w.bucket(account.Unversioned)
			w.wantMatched(w.run("%s %s nas:%s --exclude %s/skip/*", verb, src, dst, leads[0]))
			w.wantKeys(verb, dst, "a")
		}
	}
	w.wantKeys("move", bucket, "top/skip/b")

	// A pattern keeps its meaning if the source has that path, or if nothing would be left.
	nested := w.bucket(account.Unversioned, "top/skip/b", "top/top/skip/c")
	for _, line := range []string{nested + "/top --exclude top/skip/*", bucket + "/top --exclude " + bucket + "/top/**"} {
		output.Contains(w.T, line, w.run("ls nas:%s", line), "skip/b\n")
	}
}

// protection checks that a misplaced exclusion and the patterns that replace it keep the same keys.
func (w *world) protection() {
	for _, dialect := range []string{"brigade", "rclone", "aws", "mc"} {
		for _, folder := range []string{"keep", "keep/", "keep/*", "keep/*.db"} {
			bucket := w.bucket(account.Unversioned, "d/a", "d/keep/k.db", "d/keep/sub/k.db")
			rm := "rm -r --yes nas:" + bucket + "/d/ --set delete.max_share=100% --patterns " + dialect
			out := w.run("%s --exclude nas/%s/d/%s", rm, bucket, folder)
			advice := advisedPattern.FindStringSubmatch(out)
			if advice == nil {
				w.T.Fatalf("%s printed %q, want advice for %s", rm, out, folder)
			}
			w.run("%s --exclude %s --exclude %s", rm, advice[1], cmp.Or(advice[2], advice[1]))
			w.wantKeys(rm+advice[0], bucket, "d/keep/k.db d/keep/sub/k.db")
		}
	}
}

// wildcards copies with a wildcard that matches a folder.
func (w *world) wildcards() {
	src := w.bucket(account.Unversioned, "2024-01/a", "2024-01/d/e/f", "2024.txt", "old/2024-01/b")
	for _, verb := range []string{"copy", "copy --patterns rclone", "s3 cp --recursive", "s3 sync", "ctl add"} {
		for pattern, want := range map[string]string{"2024*": "2024-01/a 2024-01/d/e/f 2024.txt", "*-01": "2024-01/a 2024-01/d/e/f"} {
			dst := w.bucket(account.Unversioned)
			w.wantMatched(w.run("%s nas:%s/%s nas:%s", verb, src, pattern, dst))
			w.wantKeys(verb+" "+pattern, dst, want)
		}
	}
}

func (w *world) wantMatched(out string) {
	w.T.Helper()
	if strings.Contains(out, "matched no keys") {
		w.T.Errorf("the command printed %q, want no unmatched pattern", out)
	}
}

// export copies buckets to a directory and back, each time without a folder that is named as BUCKET/KEY.
func (w *world) export() {
	keys := []string{"a", "one/b", "two/c"}
	some, whole, empty := w.bucket(account.Unversioned, keys...), w.bucket(account.Unversioned, keys...), w.bucket(account.Unversioned)
	for _, verb := range []string{"copy", "sync --patterns rclone", "migrate --final --yes", "ctl add"} {
		to := w.name()
		dir := filepath.Join(w.Dir, to)
		w.run("%s nas: %s --all-buckets --set buckets.include=%s,%s,%s --exclude /%[3]s/one/**", verb, dir, some, whole, empty)
		w.must(os.WriteFile(filepath.Join(dir, "README"), nil, 0o600))
		back := fmt.Sprintf("%s nas: --all-buckets --set buckets.rename=%[3]s=%[2]sa,%[4]s=%[2]sb,%[5]s=%[2]sc --exclude %[3]s/two/**",
			dir, to, some, whole, empty)
		output.Contains(w.T, "a dry run", w.run("copy --dry-run %s", back), "README")
		w.wantMatched(w.run("%s %s", verb, back))
		if verb == "copy" {
			output.Contains(w.T, "a quiet run", w.run("copy --quiet %s", back), "README")
		}
		w.wantKeys(verb, to+"a", "a")
		w.wantKeys(verb, to+"b", "a one/b two/c")
		w.wantKeys(verb, to+"c", "")
		output.Contains(w.T, "check", w.run("check %s", back), "README")
	}
}
