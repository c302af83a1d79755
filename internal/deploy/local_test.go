package deploy

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestStartWithoutQuorum(t *testing.T) {
	const status = `{"nodes":[{"address":"a:7461","state":"alive"},{"address":"b:7461","state":"dead"}]}`
	synctest.Test(t, func(t *testing.T) {
		var notes strings.Builder
		h := &host{shell: answers(status), onNoLeader: Local{Warnings: &notes}.watchNoLeader()}
		if err := h.awaitReady(t.Context(), time.Minute); err == nil {
			t.Error("awaitReady() without a leader = nil, want an error")
		}
		if strings.Count(notes.String(), "start b:7461,") != 1 {
			t.Errorf("notes = %q, want one that names the dead node", notes.String())
		}
	})
}

func TestIsDeployed(t *testing.T) {
	const packaged = "# A comment.\n\n  #bind: 0.0.0.0"
	for name, c := range map[string]struct {
		config  string
		systemd bool
		unit    answers // the output of the command "used"
		want    bool
	}{
		"no configuration":                {"", true, "yes", false},
		"deployed":                        {"data: /var/lib/brigade", false, "", true},
		"edited package":                  {packaged + "\nbind: 10.0.0.1", true, "", true},
		"package without systemd":         {packaged, false, "yes", false},
		"package whose service is unused": {packaged, true, "", false},
		"package whose service is in use": {packaged, true, "yes", true},
	} {
		h := &host{shell: c.unit, layout: layout{service: c.systemd}}
		if got, err := h.isDeployed(t.Context(), c.config); err != nil || got != c.want {
			t.Errorf("isDeployed(%s) = %v, %v; want %v", name, got, err, c.want)
		}
	}
}
