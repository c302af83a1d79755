package notices

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/replica"
	"github.com/bucketbrigade/brigade/internal/tick"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	checkEvery       = time.Second
	stallReminder    = 24 * time.Hour
	minForErrorShare = 50 // minimum number of settled objects for a failure ratio alert
	readyTimeout     = 10 * time.Second
	keyLeader        = "leader"
	keyNode          = "node/"
	keyDisk          = "disk/"
	keyStalled       = "stalled/"
	keyErrors        = "errors/"
)

// Values that record the last notified condition of a disk or a job.
const (
	valueLow     = "low"
	valueEnough  = "enough"
	valueStalled = "stalled"
	valueMoving  = "moving"
)

// watcher detects events that need a notification but are not caused by a command. It runs on every
// node, and posts only while its node is the leader.
type watcher struct {
	self          string
	machine       *fsm.Machine
	currentConfig func() *config
	now           func() time.Time
	leader        func() string // returns the leader's ID, or "" if none is known
	ready         func(ctx context.Context) error
	nodes         func() []peers.Node
	status        func(job string) (scheduler.Status, bool)
	post          func(ctx context.Context, n fsm.PostNotice) error
	logger        *slog.Logger

	leads       bool
	firstLeader bool                // no earlier leader has been recorded, so existing nodes are not announced
	progress    map[string]progress // by job nonce, incarnation and pass; running jobs only
	deadSince   map[string]time.Time
}

// progress holds a job's counters and the time at which they last changed.
type progress struct {
	counts fsm.Counts
	moved  int64
	since  time.Time
}

// Sources holds the dependencies of a watcher.
type Sources struct {
	Self    string // this node's ID
	Machine *fsm.Machine
	Now     func() time.Time
	Leader  func() string // returns the leader's ID, or "" if none is known
	Ready   func(ctx context.Context) error
	Nodes   func() []peers.Node
	Status  func(job string) (scheduler.Status, bool)
	Post    func(ctx context.Context, n fsm.PostNotice) error
	Logger  *slog.Logger
}

// Watch runs a watcher for a node until ctx ends.
func Watch(ctx context.Context, r *replica.Replica, members peers.Members, sender *Sender) {
	watch(ctx, sender.currentConfig, Sources{
		Self: r.ID, Machine: r.Machine, Now: time.Now, Leader: r.LeaderID, Ready: r.Leader.Ready,
		Nodes: members.Nodes, Status: r.Leader.Status, Logger: r.Logger,
		Post: func(ctx context.Context, p fsm.PostNotice) error { return r.Propose(ctx, p) },
	})
}

// WatchWith is like Watch, for a cluster without a replica. It reads the settings from s.Machine,
// which must not hold sealed ones.
func WatchWith(ctx context.Context, s Sources) {
	settings := &configCache{machine: s.Machine, node: s.Self, now: s.Now}
	watch(ctx, settings.currentConfig, s)
}

func watch(ctx context.Context, currentConfig func() *config, s Sources) {
	w := &watcher{
		self: s.Self, machine: s.Machine, currentConfig: currentConfig, now: s.Now, leader: s.Leader, ready: s.Ready,
		nodes: s.Nodes, status: s.Status, post: s.Post, logger: s.Logger,
	}
	for range tick.Every(ctx, checkEvery) {
		w.check(ctx)
	}
}

// check checks for new events once.
func (w *watcher) check(ctx context.Context) {
	if w.leader() != w.self {
		w.leads = false
		return
	}
	if err := w.lead(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, protocol.ErrNotLeader) {
		w.logger.Warn("cannot queue a notification, will retry", "error", err)
	}
}

// lead posts notifications for new events. It is called only on the leader.
func (w *watcher) lead(ctx context.Context) error {
	if !w.leads {
		if err := w.takeOver(ctx); err != nil {
			return err
		}
	}
	return errors.Join(w.watchNodes(ctx), w.watchJobs(ctx))
}

// takeOver prepares the watcher after this node becomes the leader. It relies on the state for the
// notifications that earlier leaders posted, but restarts all timers.
func (w *watcher) takeOver(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	if err := w.ready(ctx); err != nil {
		return fmt.Errorf("%w: %w", protocol.ErrNotLeader, err)
	}
	_, known := w.lastNotified(keyLeader)
	w.firstLeader, w.progress, w.deadSince = !known, map[string]progress{}, map[string]time.Time{}
	err := w.post(ctx, fsm.PostNotice{Kind: string(notify.LeaderChanged), Key: keyLeader, Value: w.self, Node: w.nodeName(w.self), Reason: w.addressOf(w.self)})
	w.leads = err == nil
	return err
}

// nodeName returns a node's display name.
func (w *watcher) nodeName(id string) string {
	var names peers.Names
	names.SetMembers(w.nodes())
	return names.Display(id)
}

func (w *watcher) addressOf(id string) string {
	for _, n := range w.nodes() {
		if n.ID == id {
			return n.Address
		}
	}
	return ""
}

func (w *watcher) lastNotified(key string) (t fsm.LastNotified, known bool) {
	w.machine.Read(func(s *fsm.State) { t, known = s.LastNotified(key) })
	return t, known
}

// watchNodes posts a notification for each node whose condition has changed since the last one.
func (w *watcher) watchNodes(ctx context.Context) error {
	var errs []error
	nodes, timeout := w.nodes(), w.currentConfig().nodeDead
	for _, n := range nodes {
		errs = append(errs, w.watchNode(ctx, n, timeout), w.watchDisk(ctx, n))
	}
	w.firstLeader = false
	return errors.Join(errs...)
}

func (w *watcher) watchNode(ctx context.Context, n peers.Node, timeout time.Duration) error {
	if n.State != client.Dead {
		delete(w.deadSince, n.ID)
	} else if w.deadSince[n.ID].IsZero() {
		w.deadSince[n.ID] = w.now()
	}
	t, known := w.lastNotified(keyNode + n.ID)
	kind := notify.Kind("")
	switch {
	case n.State == t.Value, n.State != client.Alive && !known:
		return nil
	case n.State == client.Alive && t.Value == client.Dead:
		kind = notify.NodeBack
	case n.State == client.Alive && !w.firstLeader:
		kind = notify.NodeJoined
	case n.State == client.Left:
		kind = notify.NodeLeft
	case n.State == client.Dead && w.now().Sub(w.deadSince[n.ID]) < timeout:
		return nil
	case n.State == client.Dead:
		kind = notify.NodeDead
	}
	return w.post(ctx, fsm.PostNotice{
		Kind: string(kind), Key: keyNode + n.ID, Value: n.State, First: true, Node: w.nodeName(n.ID), Reason: n.Address,
	})
}

func (w *watcher) watchDisk(ctx context.Context, n peers.Node) error {
	t, _ := w.lastNotified(keyDisk + n.ID)
	switch {
	case n.DiskLow && n.State == client.Alive && t.Value != valueLow:
		return w.post(ctx, fsm.PostNotice{
			Kind: string(notify.DiskLow), Key: keyDisk + n.ID, Value: valueLow, First: true, Node: w.nodeName(n.ID),
			Reason: "free space is below the required minimum (" + n.Address + ")",
		})
	case !n.DiskLow && n.State == client.Alive && t.Value == valueLow:
		return w.post(ctx, fsm.PostNotice{Key: keyDisk + n.ID, Value: valueEnough})
	}
	return nil
}

// watchJobs checks the running jobs for stalls and high failure ratios, and the watching jobs for lag.
func (w *watcher) watchJobs(ctx context.Context) error {
	var errs []error
	var jobs []*fsm.Job
	w.machine.Read(func(s *fsm.State) { jobs = s.Jobs() })
	running := map[string]progress{}
	p := w.currentConfig()
	for _, j := range jobs {
		if j.Following() {
			errs = append(errs, w.watchLag(ctx, j))
		}
		if j.State != fsm.Running {
			continue
		}
		st, ok := w.status(j.ID)
		if !ok {
			continue
		}
		name := hex.EncodeToString(j.Nonce) + "." + strconv.FormatUint(j.Incarnation, 10) + "." + strconv.FormatUint(j.Pass, 10)
		seen, known := w.progress[name]
		// The first observation does not count as progress.
		moved := known && (seen.counts != st.Counts || seen.moved != st.Moved)
		if !known || moved {
			seen = progress{st.Counts, st.Moved, w.now()}
		}
		running[name] = seen
		errs = append(errs, w.watchProgress(ctx, j, moved, w.now().Sub(seen.since), p.stalled, job.OutageText(st.Outages)), w.watchErrors(ctx, j, st.Counts, p.errorShare))
	}
	w.progress = running
	return errors.Join(errs...)
}

// watchProgress posts a notification if a job has stalled. waits describes what the job is waiting
// for, if that is known.
func (w *watcher) watchProgress(ctx context.Context, job *fsm.Job, moved bool, idle, timeout time.Duration, waits string) error {
	key := keyStalled + job.ID + "/" + hex.EncodeToString(job.Nonce)
	t, _ := w.lastNotified(key)
	switch {
	case moved && t.Value == valueStalled:
		return w.post(ctx, fsm.PostNotice{Key: key, Value: valueMoving})
	case idle < timeout, t.Value == valueStalled && w.now().Sub(time.Unix(0, t.At)) < stallReminder:
		return nil
	}
	reason := "no progress for " + idle.Round(time.Second).String()
	if waits != "" {
		reason += ": " + waits
	}
	return w.post(ctx, fsm.PostNotice{
		Kind: string(notify.JobStalled), Key: key, Value: valueStalled, Again: int64(stallReminder), First: true, Job: job.ID,
		Reason: reason,
	})
}

// watchErrors posts a notification, at most once per pass, if a job's failure ratio exceeds
// maxShare.
func (w *watcher) watchErrors(ctx context.Context, job *fsm.Job, c fsm.Counts, maxShare float64) error {
	found := c.Found()
	if maxShare <= 0 || found < minForErrorShare || float64(c.Failed) <= maxShare*float64(found) {
		return nil
	}
	key, pass := keyErrors+job.ID+"/"+hex.EncodeToString(job.Nonce), fmt.Sprintf("%d.%d", job.Incarnation, job.Pass)
	if t, _ := w.lastNotified(key); t.Value == pass {
		return nil
	}
	return w.post(ctx, fsm.PostNotice{
		Kind: string(notify.ErrorShare), Key: key, Value: pass, First: true, Job: job.ID,
		Reason: fmt.Sprintf("%s of %s objects processed so far have failed (%.1f%%; the threshold is %.4g%%)", humanize.Comma(c.Failed), humanize.Comma(found),
			100*float64(c.Failed)/float64(found), 100*maxShare),
	})
}
