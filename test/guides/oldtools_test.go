//go:build integration && linux

package guides_test

import (
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestFromOssimportAndOsstransfer(t *testing.T) {
	const needsSSH = "TestOssimportGuide in the package deploy_test runs it over SSH"
	jobFiles := map[string]func(server *servers.S3Server) string{
		"ossimport": func(*servers.S3Server) string {
			return "jobName=photos\nsrcType=local\nsrcPrefix=/data/photos/\ndestType=nas\ndestMountDir=/backup/photos/\n"
		},
		"osstransfer": func(server *servers.S3Server) string {
			return fmt.Sprintf("job-ID=photos\njob-type=transfer\nsrc-filetype=diskfile\nsrc-absolutepath=/data/photos\n"+
				"des-endpoint=%s\ndes-bucketName=archive\ndes-accesskey=%s\ndes-secretkey=%s\n", server.URL, server.AccessKey, server.SecretKey)
		},
	}
	for tool, jobFile := range jobFiles {
		t.Run(tool, func(t *testing.T) {
			r := newReader(t, "from-ossimport-and-osstransfer.md")
			server := servers.StartVersityGW(t)
			r.createBuckets(server, "archive")
			r.write("/data/photos/a.jpg", "a")
			r.run(r.localize("mkdir -p /backup/photos"))
			r.write("job.cfg", r.localize(jobFile(server)))
			r.follow(
				step{command: "convert", after: r.prints("id: photos")},
				step{command: "import job.cfg", after: r.then("brigade ctl why @last a.jpg | grep copied")},
				step{command: "deploy", skip: needsSSH},
				step{command: "ctl submit", skip: needsSSH},
				step{command: "ctl stat", skip: needsSSH},
			)
		})
	}
}
