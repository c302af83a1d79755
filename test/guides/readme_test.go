//go:build integration && linux

package guides_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/fakes/sites"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestReadme(t *testing.T) {
	r := newReader(t, "../../README.md")
	r.translation = "../README.md"
	mail := servers.StartMailAs(t, "brigade@example.com")
	r.replace("smtp.example.com mail.port=587", fmt.Sprintf("localhost mail.port=%d mail.ca_file=%s", mail.StartTLS, mail.CAFile))
	oldServer, newServer := servers.StartMinIO(t), servers.StartMinIO(t)
	for host, server := range map[string]*servers.S3Server{"minio": oldServer, "backup": oldServer, "old": oldServer, "new": newServer} {
		for _, key := range []string{"ACCESS_KEY", "OLD_ACCESS_KEY", "NEW_ACCESS_KEY"} {
			r.replace("https://"+host+".example.com:9000 --access-key "+key, server.URL+" --access-key "+server.AccessKey)
		}
	}
	r.writeOld("/srv/photos/a.jpg", "docs/a.txt", "/mnt/old/a.txt")
	r.run(r.localize("mkdir /mnt/new"))
	site := sites.Start(t, 0)
	r.write("urls.txt", site.Line(1))
	r.createCluster("node1")
	secretOf := func(server *servers.S3Server) []answer { return []answer{{"ecret key", server.SecretKey}} }
	const needsMachines = "TestSetupGuide runs it on several machines"

	r.follow(
		step{command: "make demo", skip: "it builds the program"},
		step{command: "make test", skip: "it runs the main suite"},
		step{command: "--bind", skip: needsMachines},
		step{command: "node invite", skip: needsMachines},
		step{command: "--join", skip: needsMachines},
		step{command: "mail.password", answers: []answer{{"mail.password", mail.Password}}},
		step{command: "ctl remote add", answers: secretOf(oldServer)},
		step{command: "--machine", after: func(output string) {
			r.checkColumns(output)
			r.waitFor("the email about the job", func() bool {
				return slices.ContainsFunc(mail.Kept(t), func(e servers.Envelope) bool {
					return strings.Contains(string(e.Message), "Subject: Job photos succeeded: 1 copied")
				})
			})
		}},
		step{command: "remote add backup", answers: secretOf(oldServer)},
		step{command: "brigade check", after: r.holds("backup:files/docs", "a.txt")},
		step{command: "./images", after: r.then("test -s images/000001")},
		step{command: "ctl add urllist:", after: func(string) {
			r.waitFor("the cluster's download", func() bool { return site.Downloads() == 2 })
		}},
		step{command: "migrate /mnt/old", answers: confirms(1)},
		step{command: "nas.html", answers: confirms(1), after: r.then("diff -r /mnt/old /mnt/new")},
		step{command: "remote add old", answers: secretOf(oldServer)},
		step{command: "remote add new", answers: secretOf(newServer)},
		step{command: "migrate old:", answers: confirms(1)},
		step{command: "migration.html", answers: confirms(1), after: r.prints("safe to switch")},
	)
	if keys, err := account.New(newServer).List(t.Context(), "archive"); err != nil || keys["photos/a.jpg"] == nil {
		t.Errorf("the new server's bucket has %v (error: %v), want the photo that the cluster copied", keys, err)
	}
}

// checkColumns checks that the page's sample of ctl status --machine has the columns of the output.
func (r *reader) checkColumns(output string) {
	r.t.Helper()
	header := func(table string) []string {
		line, _, _ := strings.Cut(table, "\n")
		return strings.Fields(line)
	}
	matches := func(b block) bool { return slices.Equal(header(b.text), header(output)) }
	if !slices.ContainsFunc(readBlocks(r.t, englishGuides, r.page), matches) {
		r.t.Errorf("%s has no sample with the columns %q", r.page, header(output))
	}
}
