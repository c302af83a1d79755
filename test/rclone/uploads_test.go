//go:build integration

package rclone_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	gocmp "github.com/google/go-cmp/cmp"
)

// uploadNames are new files. Their types are the same in all versions of the tools.
var uploadNames = strings.Fields("a.html a.css a.json a.png A.JPG a.css.gz a.unheard-of no-extension")

// TestUploadsHaveTheSameHeaders uploads new files, and files whose content another tool has uploaded
// without a modification time, or with an earlier one.
func TestUploadsHaveTheSameHeaders(t *testing.T) {
	w := newWorld(t)
	env := w.useOtherTools(t)
	w.newTrial(t).succeed("brigade remote import --rclone ~/.config/rclone/rclone.conf r2")
	for tool, line := range map[string]string{"rclone": "copy site r2:%s/site", "aws": "s3 sync site s3://%s/site"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			want := w.newTrial(t).upload(env, tool+" "+line)
			got := w.newTrial(t).upload(env, "brigade "+line+" --patterns "+tool)
			if diff := gocmp.Diff(want, got); diff != "" {
				t.Errorf("headers after %s (-%s +Brigade):\n%s", line, tool, diff)
			}
		})
	}
}

// upload runs a line, in which %s stands for the bucket, and returns the headers of each object.
func (tr *trial) upload(env []string, line string) map[string]string {
	tr.env = env
	client, headers := clientOf(tr.r2), map[string]string{}
	for name, metadata := range map[string]map[string]string{"untimed": {"owner": "x"}, "touched": {"owner": "x", "mtime": "1"}} {
		_, err := client.PutObject(tr.t.Context(), &s3.PutObjectInput{
			Bucket: &tr.bucket, Key: aws.String("site/" + name), Body: strings.NewReader("text"),
			ContentType: aws.String("application/wasm"), CacheControl: aws.String("no-cache"), Metadata: metadata,
		})
		must(tr.t, err)
		headers[name] = ""
	}
	for _, name := range uploadNames {
		headers[name] = ""
	}
	for name := range headers {
		tr.write(tr.t, filepath.Join(tr.dir, "site", name), version{"text", day})
	}
	tr.succeed(fmt.Sprintf(line, tr.bucket))
	for name := range headers {
		head, err := client.HeadObject(tr.t.Context(), &s3.HeadObjectInput{Bucket: &tr.bucket, Key: aws.String("site/" + name)})
		must(tr.t, err)
		headers[name] = fmt.Sprintf("%s, %s, owner %s, outdated time: %v",
			aws.ToString(head.ContentType), aws.ToString(head.CacheControl), head.Metadata["owner"], head.Metadata["mtime"] == "1")
	}
	return headers
}

func TestDifferencesInMetadataAreReported(t *testing.T) {
	w := newWorld(t)
	env := w.useOtherTools(t)
	w.newTrial(t).succeed("brigade remote import --rclone ~/.config/rclone/rclone.conf r2")
	for line, want := range map[string]string{
		"s3 cp photos/cover.jpg s3://backup/":                      "may add the metadata mtime",
		"copy photos r2:backup/photos --patterns rclone":           "without updating its mtime",
		"copy r2:backup/photos r2:backup/second --patterns rclone": "if its checksum differs",
	} {
		tr := w.newTrial(t).fill()
		tr.env = env
		if _, stderr, code := tr.run("brigade " + line); code != 0 || !strings.Contains(stderr, want) {
			t.Errorf("brigade %s exited with code %d and printed %q, want 0 and %q", line, code, stderr, want)
		}
	}
}
