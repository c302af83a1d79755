//go:build integration && linux

package guides_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestCopying(t *testing.T) {
	r := newReader(t, "copying.md")
	server := servers.StartVersityGW(t)
	r.put(r.useS3(server, "archive", "photos"), "photos/2019/b.jpg", "photos/2019/notes.txt", "photos/2019/tmp/c.jpg")
	r.writeOld("/data/photos/a.jpg")
	r.export("SRC_ACCESS_KEY", server.AccessKey)
	r.write("/run/secrets/src", server.SecretKey)
	r.replace("region=eu-west-1", "endpoint="+server.URL)
	r.replace("https://s3.example.com", server.URL)
	r.replace("pg_dump shop", "echo the dump")
	r.replace("psql shop", "cat")
	r.follow(
		step{command: "copy /data/photos", after: r.holds("s3://archive/photos", "a.jpg")},
		step{
			command: "copy photos.yaml",
			before:  func() { r.saveBlock("photos.yaml", "id: photos") },
			after:   r.holds("s3://archive/photos", "a.jpg", "b.jpg"),
		},
		step{command: "brigade cat", after: r.prints("the dump")},
	)
}

func TestFilters(t *testing.T) {
	r := newReader(t, "filters.md")
	client := r.useS3(servers.StartVersityGW(t), "archive", "backup", "photos")
	r.put(client, "photos/2019/a.jpg", "photos/2019/b.jpg", "photos/2019/unlisted.jpg")
	r.writeOld("/data/old.txt", "/data/old.tmp", "/data/node_modules/old.js")
	r.write("/data/new.txt", "new")
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "The quick brown fox jumps over the lazy dog") // The page has the MD5 of this text.
	}))
	t.Cleanup(site.Close)
	r.replace("https://www.example.com", site.URL)
	r.replace("\t48211\t", "\t43\t")
	r.follow(
		step{command: "--dry-run", after: r.holds("s3://backup")},
		step{command: "--since", after: r.holds("s3://backup/data", "new.txt")},
		step{
			command: "--files-from",
			before:  func() { r.saveBlock("keys.txt", "2019/b.jpg") },
			after:   r.holds("/mnt/photos", "2019/a.jpg", "2019/b.jpg"),
		},
		step{
			command: "urllist:",
			before:  func() { r.saveBlock("urls.txt", "a%20b.jpg") },
			after:   r.holds("s3://archive/web", "2019/c.jpg", "photos/2019/a b.jpg"),
		},
		step{command: "?cut=", after: r.then("brigade cat 's3://archive/web/2019/a b.jpg'")},
		step{command: "host_connections", after: r.holds("s3://backup/web", "2019/c.jpg", "photos/2019/a b.jpg")},
	)
}

func TestPlanning(t *testing.T) {
	r := newReader(t, "planning.md")
	r.put(r.useS3(servers.StartVersityGW(t), "archive", "photos"), "photos/a.jpg")
	r.writeOld("/data/photos/b.jpg")
	r.replace("minio.example.com", "127.0.0.1")
	r.startNode()
	r.follow(
		step{command: "brigade plan", after: r.then("test ! -e /mnt/archive")},
		step{command: "--prices", before: func() { r.saveBlock("prices.yaml", "currency:") }, after: r.prints("CNY")},
		step{command: "brigade copy", after: r.holds("s3://archive/data", "photos/b.jpg")},
		step{command: "ctl edit", after: r.then("brigade ctl look photos | grep 'bandwidth: 50M'")},
	)
}

func TestVerifyAndAudit(t *testing.T) {
	r := newReader(t, "verify-and-audit.md")
	client := r.useS3(servers.StartVersityGW(t), "archive")
	r.writeOld("/data/photos/2019/a.jpg", "/data/photos/2019/b.jpg")
	r.put(client, "archive/photos/2019/a.jpg", "archive/photos/2019/b.jpg")
	r.follow(
		step{
			command: "--repair",
			before:  func() { r.run("echo damage | brigade rcat s3://archive/photos/2019/b.jpg") },
			after:   r.then("brigade cat s3://archive/photos/2019/b.jpg | cmp - /data/photos/2019/b.jpg"),
		},
		step{command: "-o photos.csv", after: func(output string) {
			r.replace("79b940456be538d9ae267b187ad6a23f", regexp.MustCompile(`\b[0-9a-f]{32}\b`).FindString(output))
		}},
		step{command: "ctl why", after: r.prints("2019/a.jpg")},
	)
}
