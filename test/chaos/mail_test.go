//go:build integration && linux

package chaos_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/test/servers"
)

// post is a mail server that is down at times. Each time a job is added, whose owner has to hear of it all the same.
type post struct {
	*world
	server  *servers.Mail
	address string
	owed    []string      // jobs, each named as its owner is
	ready   chan struct{} // closed when the cluster has its mail settings

	mu     sync.Mutex
	alerts []alert // the alerts whose causes have occurred
}

func newPost(t *testing.T, w *world) *post {
	t.Helper()
	door := w.storeHost.Listen(t, 0)
	p := &post{world: w, server: servers.StartMail(t), address: door.Addr().String(), ready: make(chan struct{})}
	forward(t, door, func() (net.Conn, error) {
		if w.mailDown.Load() > 0 {
			return nil, errors.New("down")
		}
		return net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", p.server.Plain))
	})
	return p
}

// order tells the cluster of the server, and adds the jobs.
func (p *post) order(ctx context.Context) error {
	if err := p.awaitUpgrade(ctx); err != nil {
		return err
	}
	r := p.random("mail")
	host, port, _ := net.SplitHostPort(p.address) // a listener's address has both
	err := p.ask(ctx, r, "mail is set up", func(ctx context.Context, c *caller) (bool, error) {
		_, err := c.Set(ctx, map[string]string{
			"mail.from": "brigade@test.local", "mail.host": host, "mail.port": port, "mail.security": "none",
			"mail.to": "ops@test.local", "notify.node_dead": alertDelay.String(), "notify.no_leader": alertDelay.String(),
		})
		return err == nil, err
	})
	close(p.ready)
	for err == nil && !p.healed() && tick.Sleep(ctx, time.Second) {
		if int64(len(p.owed)) < p.mailOutages.Load() {
			id := fmt.Sprint("owner", len(p.owed))
			p.owed = append(p.owed, id)
			err = p.add(ctx, r, p.emptyJob(id, "notify", map[string]any{"mail": []string{id + "@test.local"}}))
		}
	}
	return err
}

func (p *post) judge(t *testing.T) {
	t.Helper()
	for _, id := range p.owed {
		p.awaitEach(t, id+" has mail", func(ctx context.Context, _ *node, c *caller) error {
			if slices.ContainsFunc(p.server.Kept(t), func(e servers.Envelope) bool { return slices.Contains(e.To, id+"@test.local") }) {
				return nil
			}
			_, err := c.Retry(ctx, id)                       // of a failed job nobody is told while a retry is planned
			if d, _ := c.Job(ctx, id); d.State == "paused" { // by a restore
				_, err = c.Continue(ctx, id)
			}
			return errors.Join(errors.New("none has come"), err)
		})
	}
}
