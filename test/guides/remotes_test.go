//go:build integration && linux

package guides_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestRemotes(t *testing.T) {
	r := newReader(t, "remotes.md")
	nas, other := servers.StartVersityGW(t), servers.StartVersityGW(t)
	r.put(r.useS3(nas, "archive", "old-photos", "source", "destination"),
		"old-photos/a.jpg", "source/p/report.pdf", "source/p/listed.txt")
	r.writeOld("photos/a.jpg", "data/b.txt", "/srv/photos/c.jpg")
	r.write("keys.txt", "listed.txt\n")
	for name, sample := range map[string]string{
		".config/rclone/rclone.conf": "rclone.conf", ".mc/config.json": "mc.json",
		".ossutilconfig": "ossutil1.conf", ".cos.yaml": "cos.yaml",
	} {
		text, err := os.ReadFile("../../internal/remote/foreign/testdata/" + sample)
		must(t, err)
		r.write(name, string(text))
	}

	second := nas.NewUser(t)
	r.replace("https://nas.example.com:9000", nas.URL)
	r.replace("--access-key backup2", "--access-key "+second.AccessKey)
	r.replace("--access-key backup", "--access-key "+nas.AccessKey)
	r.replace("old --region eu-west-1", "old --endpoint "+nas.URL)
	r.replace("new --region eu-west-1", "new --endpoint "+other.URL)
	r.exportKeys("OLD", nas)
	r.exportKeys("NEW", other)
	r.run(fmt.Sprintf("export OSS_ID=id OSS_SECRET=secret NAS_KEY=%s NAS_SECRET=%s NEW_KEY=%s NEW_SECRET=%s",
		nas.AccessKey, nas.SecretKey, second.AccessKey, second.SecretKey))
	r.startNode()

	r.replace("SOURCE-BUCKET", "source")
	r.replace("DESTINATION-BUCKET", "destination")
	r.replace("PREFIX", "p")
	restricted := nas.NewRestrictedUser(t)
	// restrict gives the reader only the page's nth policy.
	restrict := func(n int, bucket string) func() {
		return func() {
			var policies []string
			for _, b := range readBlocks(t, englishGuides, r.page) {
				if b.language == "json" {
					policies = append(policies, r.localize(b.text))
				}
			}
			nas.Attach(t, restricted, bucket, policies[n])
			r.export("AWS_ACCESS_KEY_ID", restricted.AccessKey)
			r.export("AWS_SECRET_ACCESS_KEY", restricted.SecretKey)
		}
	}
	r.follow(
		step{command: "remote add nas", answers: []answer{{"ecret key", nas.SecretKey}}},
		step{command: "copy photos/", after: r.holds("nas:archive/photos", "a.jpg")},
		step{command: "backup2", answers: []answer{{"ecret key", second.SecretKey}}},
		step{command: "--coscli", after: r.then("echo r2 ceph minio hz media | xargs -n 1 brigade remote show")},
		step{command: "./data/", before: restrict(0, "destination"), after: r.holds("nas:destination/p", "b.txt")},
		step{command: "--compare always", before: restrict(1, "destination")},
		step{command: "./one/", before: restrict(2, "source"), after: r.holds("one", "report.pdf")},
		step{command: "./some/", after: r.holds("some", "listed.txt")},
		step{command: "brigade migrate", answers: confirms(1), after: r.holds("new:new-photos", "a.jpg")},
		step{command: "--final", answers: confirms(1), after: r.then("brigade verify-report photos.csv")},
		step{command: "ctl add", after: r.then("brigade ctl status photos --watch && brigade cat nas:archive/shared/c.jpg")},
	)
}
