//go:build integration && nightly && linux

package applications

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/gate"
	"github.com/bucketbrigade/brigade/test/servers"
)

// switchFlags sets a deadline that allows for a busy machine, and is below the applications' timeouts.
const switchFlags = ` --switch-with "$SWITCH" --switch-deadline 40s -o migration.html`

func TestSwitchWhileApplicationsRun(t *testing.T) {
	s, g := newSiteWithGate(t, allApplications)
	s.addRemotes()
	s.whileWriting(func() { s.operator.run("brigade migrate old: new: --users --watch" + switchFlags) })
	s.judgeSwitch(g)
}

func TestSwitchByAClusterWhileApplicationsRun(t *testing.T) {
	s, g := newSiteWithGate(t, withVersionedRestic())
	s.startCluster()
	s.whileWriting(func() {
		s.operator.run(submitMigration + " --watch")
		s.operator.run("brigade ctl cutover server --yes" + switchFlags)
	})
	s.judgeSwitch(g)
}

// newSiteWithGate returns a site whose applications reach MinIO through nginx and then the gate.
func newSiteWithGate(t *testing.T, apps []application) (*site, *gate.Gate) {
	s := newSite(t, singleMinIO(t), servers.StartMinIO(t))
	g := gate.Start(t, gate.Options{Old: s.old.URL, New: s.new.URL})
	s.operator = s.operator.with("SWITCH=" + g.Program)
	s.install(s.behindNginx(g.URL), apps...)
	return s, g
}

// judgeSwitch checks the applications, which were neither stopped nor reconfigured for the switch.
func (s *site) judgeSwitch(g *gate.Gate) {
	if upstream, hold := g.Status(s.t); upstream != "new" || hold != "none" {
		s.t.Fatalf("the gate has the upstream %s and holds %s, want new and none", upstream, hold)
	}
	r := s.readReport()
	if r.Answer != "yes" {
		s.t.Errorf("the report has the answer %q and the concerns %v, want yes", r.Answer, r.Concerns)
	}
	s.checkIsolation()
	s.checkApplications()
	s.checkPublicURLs("MinIO", r)
}
