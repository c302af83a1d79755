package deploy

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestStartWithoutQuorum(t *testing.T) {
	const status = `{"nodes":[{"address":"a:7461","state":"alive"},{"address":"b:7461","state":"dead"}]}`
	for _, require := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var notes strings.Builder
			h := &host{shell: answers(status), onNoLeader: Local{RequireLeader: require, Warnings: &notes}.watchNoLeader()}
			if err := h.awaitReady(t.Context(), time.Minute); (err != nil) != require {
				t.Errorf("awaitReady() with RequireLeader %v = %v, want an error only if it is set", require, err)
			}
			if strings.Count(notes.String(), "start b:7461,") != 1 {
				t.Errorf("notes = %q, want one that names the dead node", notes.String())
			}
		})
	}
}
