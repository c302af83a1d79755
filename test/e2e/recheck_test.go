//go:build integration

package e2e_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/busy"
)

// TestRecheck checks a bucket against the reports of a pass that copied and of one that skipped, without the source.
func TestRecheck(t *testing.T) {
	busy.Parallel(t)
	src, dst := newBucket(t), newBucket(t)
	text := bytes.Repeat([]byte("content "), 400)
	for _, key := range []string{"expired", "flipped", "parts", "rotten", "same", "touched"} {
		src.store(t, key, stored{data: text})
	}
	read, back := src.counted(t), dst.counted(t)
	run := command{state: t.TempDir(), env: append(src.env("SRC"), dst.env("DST")...)}
	reports := []string{filepath.Join(t.TempDir(), "copied.jsonl"), filepath.Join(t.TempDir(), "skipped.jsonl")}
	for _, file := range reports {
		run.run(t, "import", src.location(""), dst.location(""), "--id", "photos").want(t, 0)
		run.run(t, "ctl", "report", "photos", "--state-dir", run.state, "-o", file).want(t, 0)
		run.run(t, "verify-report", file, "--against", dst.location("")).want(t, 0)
	}
	if read.bytes.Load() != int64(6*len(text)) || back.bytes.Load() != 0 {
		t.Errorf("a second read: %d bytes at the source, %d at the destination", read.bytes.Load(), back.bytes.Load())
	}

	if _, err := dst.client.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &dst.name, Key: aws.String("expired")}); err != nil {
		t.Fatal(err)
	}
	dst.store(t, "flipped", stored{data: bytes.Replace(text, []byte("c"), []byte("b"), 1)})
	dst.store(t, "parts", stored{data: text, part: 5 * mib})
	dst.store(t, "touched", stored{data: text, mtime: "1700000000"})
	dst.store(t, "new", stored{data: text})
	dst.rot(t, "rotten")
	run.env = dst.env("DST")
	for _, file := range reports {
		for flag, want := range map[string]map[string]string{
			"--reread=false": {"expired": "missing", "flipped": "differs", "new": "extra"},
			"--reread":       {"expired": "missing", "flipped": "differs", "new": "extra", "rotten": "differs"},
		} {
			var verdict struct {
				Destination struct {
					Findings map[string]struct{ First []struct{ Key string } }
				}
			}
			out := run.run(t, "verify-report", file, "--against", dst.location(""), flag, "--json").want(t, 4).Stdout
			if err := json.Unmarshal([]byte(out), &verdict); err != nil {
				t.Fatal(err)
			}
			got := map[string]string{}
			for finding, group := range verdict.Destination.Findings {
				for _, k := range group.First {
					got[k.Key] = finding
				}
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s %s: -want +got:\n%s", filepath.Base(file), flag, diff)
			}
		}
	}

	run.env = append(src.env("SRC"), dst.env("DST")...)
	run.run(t, "import", src.location(""), dst.location(""), "--id", "photos").want(t, 0)
	if _, err := dst.read(t, "expired"); err != nil {
		t.Errorf("the next pass did not bring back what the bucket had removed: %v", err)
	}
}

// TestRecheckOfLinks: a link has no size to go by, and in a bucket another one than on a disk.
func TestRecheckOfLinks(t *testing.T) {
	busy.Parallel(t)
	b := newBucket(t)
	for _, dst := range []string{t.TempDir(), b.location("")} {
		src, file := t.TempDir(), filepath.Join(t.TempDir(), "report.csv")
		run := command{env: b.env("DST")}
		pass := func(target string) {
			link := filepath.Join(src, "link")
			if err := errors.Join(os.RemoveAll(link), os.Symlink(target, link)); err != nil {
				t.Fatal(err)
			}
			run.run(t, "import", "file://"+src+"?links=keep", dst, "--id", "links").want(t, 0)
		}
		for range 2 { // copied, then skipped
			pass("here")
			run.run(t, "ctl", "report", "links", "--state-dir", run.state, "-o", file).want(t, 0)
			run.run(t, "verify-report", file, "--against", dst, "--reread").want(t, 0)
		}
		verify := command{env: run.env}
		verify.run(t, "import", "file://"+src+"?links=keep", dst, "--id", "verified", "--type", "verify").want(t, 0)
		verify.run(t, "ctl", "report", "verified", "--state-dir", verify.state, "-o", file+".jsonl").want(t, 0)
		verify.run(t, "verify-report", file+".jsonl", "--against", dst).want(t, 0)
		pass("away")
		run.run(t, "verify-report", file, "--against", dst).want(t, 4)
	}
}

// TestChecksThatProveNothing must not read like a proof.
func TestChecksThatProveNothing(t *testing.T) {
	busy.Parallel(t)
	src, dst, file := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "report.csv")
	run := command{state: t.TempDir()}
	says := func(code int, want string, args ...string) {
		t.Helper()
		if r := run.run(t, args...).want(t, code); !strings.Contains(r.Stdout+r.Stderr, want) {
			t.Errorf("%q is not in\n%s%s", want, r.Stdout, r.Stderr)
		}
	}
	if err := os.Symlink("target", filepath.Join(src, "link")); err != nil {
		t.Fatal(err)
	}
	run.run(t, "import", "file://"+src+"?links=keep", dst, "--id", "copy").want(t, 0)
	run.run(t, "ctl", "report", "copy", "--state-dir", run.state, "-o", file).want(t, 0)
	link := filepath.Join(dst, "link")
	if err := errors.Join(os.Remove(link), os.WriteFile(link, []byte("target"), 0o600)); err != nil {
		t.Fatal(err)
	}
	says(4, "not a symbolic link", "verify-report", file, "--against", dst)
	says(2, "no such directory or job file", "verify-report", file, "--against", dst+"-gone")

	says(0, "nothing was verified", "import", dst, t.TempDir(), "--id", "check", "--type", "verify", "--set", "verify_until=1970-01-01")
	run.run(t, "ctl", "report", "check", "--state-dir", run.state, "-o", file).want(t, 0)
	says(3, "no objects to check", "verify-report", file, "--against", dst)
}
