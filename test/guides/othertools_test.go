//go:build integration && linux

package guides_test

import (
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

// Package test/rclone runs the command lines in the page's tables.
func TestFromRclone(t *testing.T) {
	r := newReader(t, "from-rclone.md")
	server := servers.StartVersityGW(t)
	r.put(r.createBuckets(server, "photos"), "photos/a.jpg")
	settings := fmt.Sprintf("type = s3\nprovider = Other\nendpoint = %s\naccess_key_id = %s\nsecret_access_key = %s\n",
		server.URL, server.AccessKey, server.SecretKey)
	r.write(".config/rclone/rclone.conf", "[aws]\n"+settings+"[r2]\n"+settings)
	r.follow(step{command: "export", after: r.holds("r2:photos", "a.jpg")})
}

func TestFromAWSCLIAndMC(t *testing.T) {
	r := newReader(t, "from-aws-cli-and-mc.md")
	server := servers.StartMinIO(t)
	r.useS3(server, "www", "backup")
	r.writeOld("site/index.html", "site/.git/HEAD", "dump.sql.gz", "photos/a.jpg", "photos/b.tmp")
	r.write(".aws/config", fmt.Sprintf(
		"[profile web]\nendpoint_url = %s\naws_access_key_id = %s\naws_secret_access_key = %s\n",
		server.URL, server.AccessKey, server.SecretKey))
	r.export("AWS_CONFIG_FILE", r.path(".aws/config"))
	r.write(".mc/config.json", fmt.Sprintf(
		`{"version": "10", "aliases": {"nas": {"url": %q, "accessKey": %q, "secretKey": %q}}}`,
		server.URL, server.AccessKey, server.SecretKey))
	r.replace("STANDARD_IA", "REDUCED_REDUNDANCY") // MinIO has no other class besides STANDARD.
	r.follow(
		step{command: "s3 sync", after: r.holds("s3://www", "index.html")},
		step{command: "mirror", after: r.holds("nas:backup", "db/2026-01-31.sql.gz", "photos/a.jpg")},
	)
}
