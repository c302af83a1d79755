//go:build integration

package watch_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestCutoverAfterLostEvents(t *testing.T)       { migrateByWebhook(t, false) }
func TestStrictCutoverAfterLostEvents(t *testing.T) { migrateByWebhook(t, true) }

// migrateByWebhook follows the events that versitygw sends through a faulty relay.
func migrateByWebhook(t *testing.T, strict bool) {
	t.Parallel()
	s := newScenario(t)
	relay := startRelay(t, s.faults)
	src := servers.StartVersityGWWith(t, servers.S3Options{Webhook: relay.url})
	s.start(src, servers.StartVersityGW(t), src.URL, map[string]any{"source": "webhook"})
	relay.connect(s.cluster)
	s.followEvents("webhook")

	s.faults.enabled.Store(true)
	must(t, s.src.changeDuring(t.Context(), s.killLeader))
	s.closeGap(s.startNodes)
	s.cutOver(strict)
}
