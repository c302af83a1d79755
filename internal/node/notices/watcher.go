package notices

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/replica"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	checkEvery = time.Second
	// sweepEvery is the interval between checks of the jobs that are paused or finished, which need only
	// reminders.
	sweepEvery       = time.Minute
	minForErrorShare = 50 // minimum number of settled objects for a failure ratio alert
	readyTimeout     = 10 * time.Second
	keyLeader        = "leader"
	keyJob           = "job/"
	keyCutover       = "cutover/"
)

// Sources holds everything that a watcher depends on. All fields are required.
type Sources struct {
	Self    string       // this node's ID
	Machine *fsm.Machine // supplies the jobs and the settings
	Now     func() time.Time
	Leader  func() string                   // returns the leader's ID, or "" if none is known
	Ready   func(ctx context.Context) error // see scheduler.Leader.Ready
	Nodes   func() []peers.Node
	Status  func(job string) (scheduler.Status, bool)         // see scheduler.Leader.Status
	Post    func(ctx context.Context, n fsm.PostNotice) error // sets the time in n, and commits it
	Logger  *slog.Logger
}

// watcher detects events that need a notification but are not caused by a command. It runs on every
// node, and posts only while its node is the leader.
type watcher struct {
	Sources

	leads       bool
	firstLeader bool // no earlier leader has been recorded, so existing nodes are not announced
	leadsSince  time.Time
	sweptAt     time.Time
	aloneSince  time.Time            // since when clean stops have left only this node; zero otherwise
	members     map[string]member    // by node ID
	clearSince  map[string]time.Time // by key, for the subjects that are about to recover
}

// Watch runs a watcher for a node until ctx ends.
func Watch(ctx context.Context, r *replica.Replica, members peers.Members) {
	WatchWith(ctx, Sources{
		Self: r.ID, Machine: r.Machine, Now: time.Now, Leader: r.LeaderID, Ready: r.Leader.Ready,
		Nodes: members.Nodes, Status: r.Leader.Status, Logger: r.Logger,
		Post: func(ctx context.Context, p fsm.PostNotice) error { return r.Propose(ctx, p) },
	})
}

// WatchWith runs a watcher until ctx ends. It does no I/O apart from calling its sources.
func WatchWith(ctx context.Context, sources Sources) {
	w := &watcher{Sources: sources}
	for range tick.Every(ctx, checkEvery) {
		w.check(ctx)
	}
}

// check checks for new events once.
func (w *watcher) check(ctx context.Context) {
	if w.Leader() != w.Self {
		w.leads = false
		return
	}
	if err := w.lead(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, protocol.ErrNotLeader) {
		w.Logger.Warn("cannot queue a notification, will retry", "error", err)
	}
}

// lead posts notifications for new events. It is called only on the leader.
func (w *watcher) lead(ctx context.Context) error {
	if !w.leads {
		if err := w.takeOver(ctx); err != nil {
			return err
		}
	}
	return errors.Join(w.watchNodes(ctx), w.watchJobs(ctx), w.watchEndedCutovers(ctx))
}

// takeOver prepares the watcher after this node becomes the leader. It relies on the state for the
// notifications that earlier leaders posted, and for the health of jobs.
func (w *watcher) takeOver(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	if err := w.Ready(ctx); err != nil {
		return fmt.Errorf("%w: %w", protocol.ErrNotLeader, err)
	}
	_, known := w.lastNotified(keyLeader)
	w.firstLeader, w.leadsSince = !known, w.Now()
	w.members, w.clearSince, w.aloneSince = nil, map[string]time.Time{}, time.Time{}
	err := w.Post(ctx, fsm.PostNotice{Kind: string(notify.LeaderChanged), Key: keyLeader, Value: w.Self, Node: w.nodeName(w.Self), Reason: w.addressOf(w.Self)})
	w.leads = err == nil
	return err
}

// nodeName returns a node's display name.
func (w *watcher) nodeName(id string) string { return w.names().Display(id) }

// names returns the current names of the members and former members.
func (w *watcher) names() *peers.Names {
	names := &peers.Names{}
	names.SetMembers(w.Nodes())
	w.Machine.Read(func(s *fsm.State) { names.SetRecorded(s.NodeNames()) })
	return names
}

func (w *watcher) addressOf(id string) string {
	for _, n := range w.Nodes() {
		if n.ID == id {
			return n.Address
		}
	}
	return ""
}

func (w *watcher) lastNotified(key string) (t fsm.LastNotified, known bool) {
	w.Machine.Read(func(s *fsm.State) { t, known = s.LastNotified(key) })
	return t, known
}

// watchJobs checks the health of jobs, and the failure ratios of those that are running.
func (w *watcher) watchJobs(ctx context.Context) error {
	now := w.Now()
	var jobs []jobHealth
	var recordAfter time.Duration
	var maxShare float64
	w.Machine.Read(func(s *fsm.State) {
		recordAfter, maxShare = scheduler.RecordAfter(s), errorShareOf(s.Settings())
		all := s.Active
		if now.Sub(w.sweptAt).Abs() >= sweepEvery {
			all, w.sweptAt = s.Jobs, now
			maps.DeleteFunc(w.clearSince, func(key string, _ time.Time) bool {
				id, isJob := strings.CutPrefix(key, keyJob)
				return isJob && s.Job(id) == nil
			})
		}
		for _, j := range all() {
			if j.Parent == "" {
				jobs = append(jobs, jobHealth{scheduler.HealthOf(s, j, now), j})
			}
		}
	})
	// The waits that an earlier leader recorded may have ended while the cluster had none.
	informed := now.Sub(w.leadsSince).Abs() >= recordAfter/2
	var errs []error
	for _, h := range jobs {
		errs = append(errs, w.watchCutover(ctx, h.job))
		if h.job.State == fsm.Running {
			st, ok := w.Status(h.job.ID)
			if !ok {
				continue
			}
			if h.job.HealthRecord().Alert == nil {
				errs = append(errs, w.watchErrors(ctx, h.job, st.Counts, maxShare))
			}
		}
		if informed {
			errs = append(errs, w.watchHealth(ctx, h, 2*recordAfter))
		}
	}
	return errors.Join(errs...)
}

// watchErrors posts a notification, at most once per pass, if a job's failure ratio exceeds
// maxShare.
func (w *watcher) watchErrors(ctx context.Context, job *fsm.Job, c fsm.Counts, maxShare float64) error {
	found := c.Found()
	if maxShare <= 0 || found < minForErrorShare || float64(c.Failed) <= maxShare*float64(found) {
		return nil
	}
	key, pass := jobstatus.ErrorShareKey(job), fmt.Sprintf("%d.%d", job.Incarnation, job.Pass)
	if t, _ := w.lastNotified(key); t.Value == pass {
		return nil
	}
	return w.Post(ctx, fsm.PostNotice{
		Kind: string(notify.ErrorShare), Key: key, Value: pass, First: true, Job: job.ID,
		Reason: fmt.Sprintf("%s of %s objects processed so far have failed (%.1f%%; the threshold is %.4g%%)", humanize.Comma(c.Failed), humanize.Comma(found),
			100*float64(c.Failed)/float64(found), 100*maxShare),
	})
}
