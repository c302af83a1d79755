//go:build integration

package api

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestWritesOnce sends every request that changes something twice.
func TestWritesOnce(t *testing.T) {
	seen := map[string]bool{"POST /v1/preview": true, "PUT /v1/segments": true, "POST /v1/links": true, // these change nothing in the state
		"POST /v1/jobs/{id}/gate/inspection": true,
		"POST /v1/convert":                   true, "POST /v1/browse": true, "POST /v1/plan": true, // nor do these
		"POST /v1/plans": true, "DELETE /v1/plans/{id}": true, "POST /v1/remote-test": true,
		"POST /v1/jobs/{id}/changes": true, eventsPattern: true, // repeating a change is harmless
		"DELETE /v1/token": true} // and whoever asked for this has no token to ask again
	// What the first answer says besides the job, nobody keeps: which keys changed, which uploads are left.
	madeAnew := map[string]bool{"DELETE /v1/jobs/{id}": true, "PUT /v1/jobs/{id}/spec": true, "POST /v1/notices/test": true}
	for _, test := range []struct {
		pattern, path, body string
		from                fsm.JobState
	}{
		{"POST /v1/jobs", "/v1/jobs", `{"id":"photos"}`, ""},
		{"DELETE /v1/jobs/{id}", "/v1/jobs/j", "", fsm.Succeeded},
		{"PUT /v1/jobs/{id}/spec", "/v1/jobs/j/spec", `{"id":"j","rest":"x"}`, fsm.Succeeded},
		{"POST /v1/invitations", "/v1/invitations", `{"uses":2}`, ""},
		{"DELETE /v1/invitations/{id}", "/v1/invitations/", "", ""},
		{"POST /v1/key/new", "/v1/key/new", "", ""},
		{"POST /v1/key/switch", "/v1/key/switch", "", ""},
		{"POST /v1/key/back", "/v1/key/back", "", ""},
		{"POST /v1/key/finish", "/v1/key/finish", "", ""},
		{"POST /v1/jobs/{id}/pause", "/v1/jobs/j/pause", `{"reason":"lunch"}`, fsm.Running},
		{"POST /v1/jobs/{id}/continue", "/v1/jobs/j/continue", "", fsm.Paused},
		{"POST /v1/jobs/{id}/redo", "/v1/jobs/j/redo", "", fsm.Succeeded},
		{"POST /v1/jobs/{id}/retry", "/v1/jobs/j/retry", "", fsm.Failed},
		{"POST /v1/jobs/{id}/cancel", "/v1/jobs/j/cancel", "", fsm.Paused},
		{"POST /v1/jobs/{id}/derive", "/v1/jobs/j/derive", `{"id":"check","verify":"size"}`, fsm.Succeeded},
		{"POST /v1/jobs/{id}/deletions", "/v1/jobs/d/deletions", "", ""},
		{"POST /v1/jobs/{id}/run", "/v1/jobs/j/run", "", fsm.Succeeded},
		{"POST /v1/jobs/{id}/cutover", "/v1/jobs/w/cutover", `{"step":"stopped"}`, ""},
		{"POST /v1/jobs/{id}/gate", "/v1/jobs/w/gate", `{"step":"compare"}`, ""},
		{"DELETE /v1/destinations/{id}", "/v1/destinations/ID", "", ""},
		{"DELETE /v1/destinations/{id}/part", "/v1/destinations/ID/part?path=a/", "", ""},
		{"DELETE /v1/destinations/{id}/jobs/{name}", "/v1/destinations/ID/jobs/j", "", ""},
		{"POST /v1/machines/{id}/drain", "/v1/machines/node-2/drain", "", ""},
		{"POST /v1/machines/{id}/undrain", "/v1/machines/node-2/undrain", "", ""},
		{"DELETE /v1/machines/{id}", "/v1/machines/node-2", "", ""},
		{"PUT /v1/settings", "/v1/settings", `{"settings":{"max-worker-num":"3"}}`, ""},
		{"POST /v1/notices/test", "/v1/notices/test", `{"to":"ops@example.com"}`, ""},
		{"POST /v1/tokens", "/v1/tokens", `{"name":"ann","role":"viewer"}`, ""},
		{"DELETE /v1/tokens/{name}", "/v1/tokens/held", "", ""},
		{"POST /v1/remotes", "/v1/remotes", `{"name":"new","provider":"s3"}`, ""},
		{"PUT /v1/remotes/{name}", "/v1/remotes/held", `{"name":"held","provider":"s3","region":"r"}`, ""},
		{"POST /v1/remotes/{name}/test", "/v1/remotes/held/test", `{"bucket":"b","write":true}`, ""},
		{"DELETE /v1/remotes/{name}", "/v1/remotes/held", "", ""},
		{"POST /v1/node/stop", "/v1/node/stop", "", ""},
		{"POST /v1/node/leave", "/v1/node/leave", "", ""},
	} {
		seen[test.pattern] = true
		t.Run(test.pattern, func(t *testing.T) {
			room := &keyRoom{}
			b := newBench(t, func(c *Config) { c.Keys, c.Notices = room, &tongue{} })
			b.must(fsm.RaiseLevel{Level: 1})
			b.hold("held", fsm.Viewer, 0)
			if strings.HasPrefix(test.path, remotesPath) {
				b.holdRemote("held")
			}
			room.say(keyNode(benchNode, oldKey, nextKey))
			if strings.HasSuffix(test.path, "/back") || strings.HasSuffix(test.path, "/finish") {
				b.must(fsm.SwitchKey{From: oldKey, To: nextKey, At: 1})
				room.say(keyNode(benchNode, nextKey, oldKey))
			}
			if strings.HasSuffix(test.path, "/cutover") {
				b.addWatching(testNonce)
			}
			if strings.HasSuffix(test.path, "/gate") {
				b.addWatching(testNonce)
				b.must(fsm.RaiseLevel{Level: 5})
			}
			if strings.HasPrefix(test.path, invitationsPath) {
				if id := b.invite("").ID; strings.HasSuffix(test.path, "/") {
					test.path += id
				}
			}
			if strings.HasPrefix(test.path, "/v1/destinations/") {
				test.path = strings.Replace(test.path, "ID", b.addDestination(), 1)
			}
			if strings.HasSuffix(test.path, "/deletions") {
				test.body = `{"review":"` + b.planDeletions() + `"}`
			}
			if test.from != "" {
				b.bring(test.from)
			}
			method, _, _ := strings.Cut(test.pattern, " ")
			first, second := b.again(method, test.path, test.body)
			if first != second && !madeAnew[test.pattern] {
				t.Errorf("the answers differ:\n%s\n%s", first, second)
			}
			var snapshot bytes.Buffer
			if err := b.machine.Snapshot()(&snapshot); err != nil || bytes.Contains(snapshot.Bytes(), []byte(testKey)) {
				t.Errorf("the state holds the key, or %v", err)
			}
		})
	}
	for _, rt := range newBench(t).server.router.routes {
		if !strings.HasPrefix(rt.pattern, http.MethodGet) && rt.role != rolePeer && !seen[rt.pattern] {
			t.Errorf("%s is not tried", rt.pattern)
		}
	}
}
