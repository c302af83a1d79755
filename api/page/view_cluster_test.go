package page

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
)

func TestCertificateKeepsItsLines(t *testing.T) {
	const pem = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"
	for _, value := range []string{pem, strings.ReplaceAll(pem, "\n", "\r\n")} {
		d := &settingsView{Groups: groupSettings([]client.Setting{{Name: settings.MailCA, Value: value}})}
		wantVisible(t, rendered(t, "settings.html", d), pem)
	}
}

func TestSettingDescriptionsAreTranslated(t *testing.T) {
	s := newStand(t)
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	b.lang = chinese
	text := b.get("/settings").text
	for _, h := range settings.Helps() {
		if translate(chinese, h.Meaning) == h.Meaning || strings.Contains(text, h.Meaning) {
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
	b := s.browser().in(s.token("ann", fsm.Admin, 0))
	text := b.get("/machines").text
	wantVisible(t, text, "99 / 100", "4 / 5", "Failure tolerance1", "non-voter", "site=east")
	if rows := strings.Count(text, "<tr"); rows != 101 {
		t.Errorf("GET /machines has %d rows, want a header and 100 nodes", rows)
	}
}

func TestNodesShowFiguresAndProblems(t *testing.T) {
	s := newStand(t)
	at := time.Date(2026, 3, 4, 5, 6, 0, 0, time.UTC)
	const markup = "<script>alert(1)</script>\u202e"
	s.respond("/v1/machines", client.Machines{Nodes: []client.Machine{
		{ID: "dead", State: client.Dead, LastSeen: at, BytesPerSecond: 77},
		{ID: "busy", State: client.Alive, Usage: &client.MachineUsage{
			CPUPercent: 12, MachineCPUPercent: 80, MemoryBytes: 50e6, MemoryLimitBytes: 8e9, DiskFreeBytes: 30e9, DiskTotalBytes: 90e9,
		}, Activity: &client.MachineActivity{
			Jobs:        []string{"photos"},
			Unreachable: []client.UnreachableStore{{Jobs: []string{"videos"}, Side: "source", Endpoint: markup, Reason: markup, LeftOut: true}},
			Warnings:    []client.MachineWarning{{At: at.Add(time.Hour), Count: 3, Message: "slow" + markup, Job: markup, Details: markup}},
		}},
	}})
	text := s.browser().in(s.token("ann", fsm.Admin, 0)).get("/machines").text
	wantVisible(t, text, "2026-03-04 05:06 UTC", "12% machine: 80%", "50 MB / 8.0 GB", "30 GB / 90 GB", "photos",
		"Cannot reach the source", "videos", "gets no tasks", "1 recent warning", "× 3")
	for _, bad := range []string{"<script>", "\u202e", "77 B/s", "0001-01-01"} {
		if strings.Contains(text, bad) {
			t.Errorf("GET /machines contains %q, want it absent", bad)
		}
	}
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
