//go:build integration

package e2e_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestUndisturbedRunsReportNoFailedAttempts(t *testing.T) {
	parallelInCI(t)
	minio, gateway, dir := servers.StartMinIO(t), servers.StartVersityGW(t), t.TempDir()
	files := filepath.Join(dir, "files")
	for _, err := range []error{
		os.Mkdir(files, 0o755),
		os.WriteFile(filepath.Join(files, "a"), []byte("content"), 0o644),
		os.Symlink("a", filepath.Join(files, "link")),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(from, to *servers.S3Server, args ...string) {
		t.Helper()
		cmd := command{env: slices.Concat([]string{"XDG_STATE_HOME=" + dir, "XDG_CONFIG_HOME=" + dir},
			driver.Credentials(from.AccessKey, from.SecretKey, "SRC"),
			driver.Credentials(to.AccessKey, to.SecretKey, "DST"))}
		res := cmd.run(t, append(args, "--log-level", "debug")...).want(t, 0)
		for line := range strings.Lines(res.Stdout + res.Stderr) {
			if strings.Contains(line, "attempt failed") || strings.Contains(line, "repeated attempts") {
				t.Errorf("brigade %q printed %s", args, line)
			}
		}
	}
	at := func(s *servers.S3Server, path string) string {
		return "s3://" + path + "?endpoint=" + s.URL + "&region=" + s.Region
	}
	report := filepath.Join(dir, "report.html")
	run(minio, gateway, "copy", files, at(gateway, "files"), "--links", "--create-bucket")
	run(gateway, minio, "sync", at(gateway, "files"), at(minio, "synced"), "--create-bucket", "--yes")
	run(gateway, minio, "check", at(gateway, "files"), at(minio, "synced"))
	run(minio, minio, "move", at(minio, "synced"), at(minio, "moved"), "--create-bucket", "--set", "move.min_age=0s")
	run(gateway, minio, "migrate", at(gateway, ""), at(minio, ""), "--yes")
	run(gateway, minio, "migrate", at(gateway, ""), at(minio, ""), "--yes", "--final", "-o", report)
	run(minio, minio, "migrate", files, filepath.Join(dir, "nas"), "--yes", "--final", "-o", report+"2.html")
}
