//go:build integration && linux

package applications

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

// exitIncomplete is the exit code of a pass whose listings disagreed because a bucket was busy.
const exitIncomplete = 3

func TestResticAndS3FSBetweenMinIOServers(t *testing.T) {
	s := newSite(t, singleMinIO(t), servers.StartMinIO(t))
	s.install(s.oldURL, restic, s3fs)
	s.migrate()
	s.judge("MinIO")
}

func singleMinIO(t testing.TB) []*servers.S3Server { return []*servers.S3Server{servers.StartMinIO(t)} }

// addRemotes saves the remotes old and new, as the guide does.
func (s *site) addRemotes() { s.operator.run(shellBlocks(s.t, englishGuide, "1. Copy")[0]) }

// migrate follows the guide up to "safe to switch".
func (s *site) migrate() {
	s.addRemotes()
	s.whileWriting(func() { s.operator.run(shellBlocks(s.t, englishGuide, "1. Copy")[1], exitIncomplete) })
	s.operator.run(shellBlocks(s.t, englishGuide, "2. Stop writes and finish")[0])
}

// judge checks a migration that Brigade has called safe to switch. product is the new server's
// heading in the guide.
func (s *site) judge(product string) {
	r := s.readReport()
	s.compareDumps(r)
	if product != "MinIO" { // There, only the address changes.
		s.grantAccess(product)
	}
	must(s.t, s.each(func(app *session) error {
		return app.connect(s.newURL, s.new.Region, "PRODUCT="+product, "LEFTOVERS="+strings.Join(r.codes(app.name), ","))
	}))
	s.checkIsolation()
	s.checkApplications()
	s.checkPublicURLs(product, r)
}
