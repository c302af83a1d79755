//go:build integration

package api

import (
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/fsm"
)

// TestRoleMatrix tries every route with every role, with none, and with tokens that are worth nothing: at a node that leads, and
// at one that passes on what is asked.
func TestRoleMatrix(t *testing.T) {
	t.Run("leader", func(t *testing.T) {
		b := newBench(t, calmly)
		b.bring(fsm.Running)
		checkRoles(t, b, b)
	})
	t.Run("follower", func(t *testing.T) {
		follower, leader, _ := pair(t, calmly)
		leader.bring(fsm.Running)
		checkRoles(t, follower, leader)
	})
}

// holder is somebody with or without a token.
type holder struct {
	name   string
	header string // Authorization
	role   fsm.Role
	status int // of what it may not do
}

func (b *bench) holders() []holder {
	bearer := func(t client.Token) string { return "Bearer " + auth.Bearer(t) }
	removed := b.hold("removed", fsm.Admin, 0)
	b.must(fsm.RemoveToken{ID: auth.ID(removed)})
	admin := b.hold("a", fsm.Admin, 0)
	return []holder{
		{"no token", "", "", 401},
		{"garbage", "Bearer brigade1.\xff/../%00." + strings.Repeat("\xfe", 60), "", 401},
		{"a token too long", bearer(admin) + strings.Repeat("x", 16<<10), "", 401},
		{"another scheme", "Basic " + auth.Bearer(admin), "", 401},
		{"wrong secret", bearer(rawToken(auth.ID(b.hold("wrong", fsm.Admin, 0)), strings.Repeat("x", 43))), "", 401},
		{"expired", bearer(b.hold("expired", fsm.Admin, 1)), "", 401},
		{"removed", bearer(removed), "", 401},
		{"viewer", bearer(b.hold("v", fsm.Viewer, 0)), fsm.Viewer, 403},
		{"operator", bearer(b.hold("o", fsm.Operator, 0)), fsm.Operator, 403},
		{"admin", bearer(admin), fsm.Admin, 403},
		{"local", bearer(b.token), fsm.Admin, 403},
	}
}

// checkRoles asks at a node for everything; what is allowed changes the state of the leader.
func checkRoles(t *testing.T, at, leader *bench) {
	t.Helper()
	want, holders := wantedRoles(), at.holders()
	effects := func() string { return at.effects() + leader.effects() }
	routes := slices.Clone(at.server.router.routes)
	last := slices.IndexFunc(routes, func(r route) bool { return r.pattern == "DELETE /v1/token" }) // it leaves nobody a token
	routes = append(slices.Delete(slices.Clone(routes), last, last+1), routes[last])
	for _, r := range routes {
		least, known := want[r.pattern]
		if !known {
			t.Errorf("%s: who may use it is not written down in this test", r.pattern)
			continue
		}
		delete(want, r.pattern)
		if least == fsm.EventSender {
			least = fsm.Operator // the lowest ranked role that includes it
		}
		method, path, _ := strings.Cut(r.pattern, " ")
		path = strings.NewReplacer("{id}", "nothing", "{name}", "nothing").Replace(path)
		for _, h := range holders {
			before := effects()
			resp, body := at.request(method, path, "{}", map[string]string{"Authorization": h.header})
			may := least == roleAnyone || rank(h.role) > 0 && rank(least) > 0 && rank(h.role) >= rank(least)
			denied := resp.StatusCode == 401 || resp.StatusCode == 403 || resp.StatusCode == 429
			switch {
			case may && denied, !may && resp.StatusCode != h.status:
				t.Errorf("%s by %s = %s: %s; want allowed = %v (status %d if denied)", r.pattern, h.name, resp.Status, body, may, h.status)
			case !may && effects() != before:
				t.Errorf("%s by %s is denied and takes effect", r.pattern, h.name)
			case h.status == 403 && !may && rank(least) > 0 && !strings.Contains(body, `"needed_role":"`+string(least)+`"`):
				t.Errorf("%s by %s: the answer does not name the role %s: %s", r.pattern, h.name, least, body)
			}
			if resp.Header.Get(client.RequestHeader) == "" {
				t.Errorf("%s by %s: no request ID", r.pattern, h.name)
			}
		}
	}
	for pattern := range want {
		t.Errorf("%s is written down in this test, and is no route", pattern)
	}
}
