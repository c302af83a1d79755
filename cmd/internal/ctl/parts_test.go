//go:build integration

package ctl_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	fake "github.com/bucketbrigade/brigade/test/fakes/oss"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestPartsOfOldJobFiles: what ossimport sends in one request and in which parts, Brigade does too, as the ETags show.
func TestPartsOfOldJobFiles(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	server, account, at := fake.Start(t)
	bucket := server.NewBucket("old-bucket")
	b.App.Stores["oss"] = job.Providers()["oss"]
	b.Write("below", strings.Repeat("b", 299<<10))
	b.Write("above", strings.Repeat("a", 301<<10))
	file := filepath.Join(b.Dir, "job.cfg")
	text := fmt.Sprintf("jobName=parts\nsrcType=local\nsrcPrefix=%s/\ndestDomain=%s\ndestBucket=old-bucket\ndestAccessKey=%s\ndestSecretKey=%s\n"+
		"multipartUploadThreshold=300k\nmultipartUploadPartSize=150k\n", b.Src, at, account.AccessKey, account.SecretKey)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.OK, "import", file, "--yes")
	for key, parts := range map[string]string{"below": "", "above": "3"} {
		o := bucket.Get(key)
		if o == nil {
			t.Errorf("%s is not there", key)
			continue
		}
		if _, told, _ := strings.Cut(strings.Trim(o.ETag, `"`), "-"); told != parts {
			t.Errorf("%s has the ETag %s", key, o.ETag)
		}
	}
}

// TestPartsThatTheDestinationLacks are refused when the job is submitted, by import and by a cluster; a folder has none, so that any will do.
func TestPartsThatTheDestinationLacks(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	_, _, at := fake.Start(t) // no request comes to it
	n.App.Stores["uss"] = job.Providers()["uss"]
	n.Env["BRIGADE_DST_ACCESS_KEY"], n.Env["BRIGADE_DST_SECRET_KEY"] = "key", "secret"
	to := "uss://service/?endpoint=" + url.QueryEscape(at)
	_, errs := n.Run(exitcode.Usage, "import", n.Src, to, "--set", "multipart.part_size=1500KiB")
	output.Contains(t, "import", errs, "multipart.part_size: the destination does not support a part size of 1500KiB; allowed: 1MiB to 50MiB, in multiples of 1MiB")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "multipart: {threshold: 150MiB, part_size: 1500KiB}"))
	n.Reaches("photos", fsm.Succeeded)
	out, _ := n.Run(exitcode.OK, "ctl", "look", "photos")
	output.Contains(t, "look", out, "threshold", "part_size")
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "multipart.part_size=0")
}
