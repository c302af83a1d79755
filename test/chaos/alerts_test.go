//go:build integration && linux

package chaos_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

const (
	// alertDelay is the value of notify.node_dead and notify.no_leader.
	alertDelay = 5 * time.Second
	// alertMargin is how long a leader may take to put a due alert into its outbox.
	alertMargin = 15 * time.Second
)

// alert is a critical notice that the cluster owes its receiver.
type alert struct {
	kind    notify.Kind
	about   string // the job or machine that the mail must name; "" for any
	earlier int    // how many mails had arrived before the cause, and so do not count
}

func (p *post) owe(a alert) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.alerts = append(p.alerts, a)
}

// expect waits until mail is set up, and returns an alert that must arrive from now on, or be open.
func (p *post) expect(t *testing.T, kind notify.Kind, about string) alert {
	t.Helper()
	p.awaitEach(t, "the mail settings have arrived", func(ctx context.Context, _ *node, c *caller) error {
		status, err := c.Notices(ctx)
		if err == nil && len(status.Receivers) == 0 {
			return errors.New("it has no receiver")
		}
		return err
	})
	all := p.server.Kept(t)
	a := alert{kind, about, len(all)}
	// After a relapse, the all-clear is held back, and the open alert covers further relapses.
	if allClear, ok := allClears[kind]; ok {
		for a.earlier > 0 && !reports(t, all[a.earlier-1], allClear, about) {
			a.earlier--
		}
	}
	p.owe(a)
	return a
}

// allClears maps the alerts about a machine to the notices that end them.
var allClears = map[notify.Kind]notify.Kind{notify.NodeDead: notify.NodeBack, notify.DiskLow: notify.DiskOK}

// reports returns whether a mail has the given kind, and names a job or machine.
func reports(t *testing.T, e servers.Envelope, kind notify.Kind, about string) bool {
	t.Helper()
	text := bytes.ReplaceAll(e.Message, []byte("=\r\n"), nil) // Quoted-printable text breaks lines anywhere.
	kinds := strings.Split(e.Header(t, "X-Brigade-Kind"), ", ")
	return slices.Contains(kinds, string(kind)) && bytes.Contains(text, []byte(about))
}

// checkArrived returns an error unless the mail server has received the alert.
func (p *post) checkArrived(t *testing.T, a alert) error {
	t.Helper()
	all := p.server.Kept(t)
	for _, e := range all[a.earlier:] {
		if reports(t, e, a.kind, a.about) {
			return nil
		}
	}
	return fmt.Errorf("it is not among the %d mails so far", len(all))
}

// judgeAlerts requires a mail for each cause that occurred. In a long run, every critical kind
// must have had a cause.
func (p *post) judgeAlerts(t *testing.T) {
	t.Helper()
	var kinds []notify.Kind
	for _, a := range p.alerts {
		what := fmt.Sprintf("the alert %s %s has arrived", a.kind, a.about)
		p.await(t, what, func(context.Context) error { return p.checkArrived(t, a) })
		kinds = append(kinds, a.kind)
	}
	t.Logf("alerts caused and received: %v", kinds)
	for _, kind := range notify.Kinds() {
		if notify.SeverityOf(kind) == notify.Critical && p.lasts >= allAlertsFrom && !slices.Contains(kinds, kind) {
			t.Errorf("the run caused no %s, want every critical alert; add a cause for it", kind)
		}
	}
}

// causeNodeDead kills the first node, and leaves it dead until the alert is due.
func (w *world) causeNodeDead(t *testing.T, order []*node) {
	t.Helper()
	dead := order[0]
	a := w.mail.expect(t, notify.NodeDead, dead.machineName())
	dead.kill(t)
	w.setNodes(order[1:])
	w.awaitDue(t, a, alertDelay, func(m client.Machine) bool { return m.ID == dead.id && m.State == client.Dead })
}

// causeDiskLow fills the disk of a node until the alert is due.
func (w *world) causeDiskLow(t *testing.T, n *node) {
	t.Helper()
	a := w.mail.expect(t, notify.DiskLow, n.machineName())
	n.disk.Fill(t)
	w.awaitDue(t, a, 0, func(m client.Machine) bool { return m.ID == n.id && m.Disk != "" })
	n.disk.Free(t)
}

// awaitDue waits until an alert has arrived, or one leader has seen its cause for so long that it
// must be in the outbox. The mail server may be down.
func (w *world) awaitDue(t *testing.T, a alert, delay time.Duration, isCause func(client.Machine) bool) {
	t.Helper()
	leader, since := w.nodes[0], time.Now()
	w.await(t, fmt.Sprintf("the alert %s is due", a.kind), func(ctx context.Context) error {
		if w.mail.checkArrived(t, a) == nil {
			return nil
		}
		err := w.call(ctx, leader, func(ctx context.Context, c *caller) error {
			m, err := c.Machines(ctx)
			if err == nil && (m.Leader != leader.id || !slices.ContainsFunc(m.Nodes, isCause)) {
				return fmt.Errorf("it sees %+v", *m)
			}
			return err
		})
		if err != nil {
			leader, since = w.nodes[(slices.Index(w.nodes, leader)+1)%len(w.nodes)], time.Now()
			return err
		}
		if time.Since(since) < delay+alertMargin {
			return errors.New("the cause is too recent")
		}
		return nil
	})
}

// causeNoLeader kills a majority, and leaves it dead until the alert has arrived.
func (w *world) causeNoLeader(t *testing.T, order []*node) {
	t.Helper()
	a := w.mail.expect(t, notify.NoLeader, "")
	majority := len(order)/2 + 1
	killTogether(t, order[:majority]...)
	w.setNodes(order[majority:])
	w.await(t, "the alert no-leader has arrived", func(context.Context) error { return w.mail.checkArrived(t, a) })
}

// jobAlert describes a job that causes an alert.
type jobAlert struct {
	kind    notify.Kind
	spoil   func(description map[string]any) // changes a job that would otherwise succeed
	reached func(*client.Job) bool           // reports whether the alert is due
}

var jobAlerts = []jobAlert{
	{notify.JobFailed, func(map[string]any) {}, hasFailedForGood}, // See refuseOneKey.
	{notify.Mismatch, func(d map[string]any) { d["type"] = "verify" }, hasFailedForGood},
	{
		notify.JobPaused,
		func(d map[string]any) { d["stop_after"] = map[string]any{"objects": 1} },
		isPausedBy("stop_after"),
	},
	{
		notify.CredentialRefused,
		func(d map[string]any) { d["destination"].(map[string]any)["secret_key"] = "not-the-secret-key" },
		isPausedBy("auth"),
	},
}

func alertJobID(kind notify.Kind) string { return "cause-of-" + string(kind) }

// refuseOneKey makes the destination refuse one object of the job that causes job-failed.
var refuseOneKey = faults.Rule{
	Ops: []s3op.Operation{s3op.PutObject}, Key: alertJobID(notify.JobFailed) + "/0",
	Fault: faults.Fault{Status: 400, Code: "InvalidRequest"},
}

func hasFailedForGood(d *client.Job) bool { return d.State == "failed" && d.NextRetryAt == nil }

func isPausedBy(class string) func(*client.Job) bool {
	return func(d *client.Job) bool { return d.State == "paused" && d.Class == class }
}

// causeJobAlert adds the job at a random time in the first half of the run, and drives it past
// whatever else stops it until its alert is due.
func (w *world) causeJobAlert(ctx context.Context, a jobAlert) error {
	id := alertJobID(a.kind)
	r := w.random(id)
	tick.Sleep(ctx, time.Duration(r.Int64N(int64(w.lasts/2))))
	select {
	case <-w.mail.ready:
	case <-ctx.Done():
		return ctx.Err()
	}
	description := w.sampleJob(id)
	a.spoil(description)
	if err := w.add(ctx, r, encode(description)); err != nil {
		return err
	}
	return w.ask(ctx, r, id+" has caused its alert", func(ctx context.Context, c *caller) (bool, error) {
		d, err := c.Job(ctx, id)
		switch {
		case err != nil || d.Stale:
			return false, err
		case a.reached(d):
			w.mail.owe(alert{kind: a.kind, about: id})
			return true, nil
		case d.State == "paused":
			_, err = c.Continue(ctx, id)
		case d.State == "failed":
			_, err = c.Retry(ctx, id)
		}
		return false, errors.Join(fmt.Errorf("the job is %+v", *d), err)
	})
}
