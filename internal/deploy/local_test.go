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
