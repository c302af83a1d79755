package page

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/placement"
)

func TestCertificateKeepsItsLines(t *testing.T) {
	const pem = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"
	for _, value := range []string{pem, strings.ReplaceAll(pem, "\n", "\r\n")} {
		d := &settingList{Rest: []client.Setting{{Name: settings.MailCA, Value: value}}}
		wantVisible(t, rendered(t, "settings.html", d), pem)
	}
}

func TestSettingDescriptionsAreTranslated(t *testing.T) {
	s := newStand(t)
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	b.lang = chinese
	text := b.get("/settings").text
	for _, h := range settings.Helps() {
		if s.page.translations.translate(chinese, h.Meaning) == h.Meaning || strings.Contains(text, h.Meaning) {
			t.Errorf("the description of %s is in English, want Chinese", h.Name)
		}
	}
}

func TestHundredNodesTakeOneRowEach(t *testing.T) {
	s := newStand(t)
	all := client.Machines{Leader: "n0", Voters: 5, HealthyVoters: 4, FailureTolerance: new(1)}
	for i := range 100 {
		all.Nodes = append(all.Nodes, client.Machine{
			ID: fmt.Sprint("n", i), State: client.Alive, Role: "nonvoter", Busy: 1, Labels: &placement.Labels{"site": "east"},
		})
	}
	all.Nodes[1].State = client.Dead
	s.respond("/v1/machines", all)
	s.respond("/v1/machines/n7/tasks", client.MachineTasks{Tasks: []client.HeldTask{{Job: "photos"}}})
	b := s.browser().in(s.token("ann", fsm.Admin, 0))
	text := b.get("/machines").text
	wantVisible(t, text, "99 / 100", "4 / 5", "Failure tolerance1", "non-voter", "site=east")
	if rows := strings.Count(text, "<tr"); rows != 101 {
		t.Errorf("GET /machines has %d rows, want a header and 100 nodes", rows)
	}
	wantVisible(t, b.get("/machines?expand=n7").text, "photos 1")
}

func TestEverySettingHasAGroupAndALabel(t *testing.T) {
	all := []client.Setting{{Name: "from.a.later.release"}}
	for _, h := range settings.Helps() {
		all = append(all, client.Setting{Name: strings.Replace(h.Name, "NAME", "nas", 1)})
	}
	shown := 0
	for _, g := range groupSettings(all) {
		for _, s := range g.Settings {
			shown++
			if (s.Label == "") != (s.Name == all[0].Name) || strings.Contains(s.Name, ".nas.") != (s.Of == "nas") {
				t.Errorf("groupSettings() labels %s as %q of %q; add it to settingNames", s.Name, s.Label, s.Of)
			}
		}
	}
	if shown != len(all) {
		t.Errorf("groupSettings() has %d settings, want %d", shown, len(all))
	}
}
