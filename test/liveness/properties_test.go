//go:build integration

package liveness

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/notify"
)

// The documented limits.
const (
	// A healthy job starts within startWithin, and takes at most slowdown times as long as alone,
	// plus startWithin.
	startWithin = 10 * time.Second
	slowdown    = 1.5

	resumeWithin = 2 * time.Minute  // after an outage, and between two objects of a job
	taskStall    = 5 * time.Minute  // the default of task_stall
	longestRetry = 15 * time.Minute // the longest delay of an automatic retry

	reportAfter     = 30 * time.Minute // the default of notify.stalled
	remindEvery     = day
	recoverAfter    = 2 * time.Minute // of health, before a recovery is reported
	relapseWithin   = time.Hour       // an alert this soon after a recovery needs that long instead
	deliverWithin   = time.Minute     // after a notification is due
	maxAlertsPerDay = 3               // for one job: the first, and two for changes of its condition
)

type property int

const (
	isolation property = iota
	progress
	reporting
	alarms
	properties // the number of properties
)

func (p property) String() string {
	return [...]string{"property 1 (isolation)", "property 2 (progress)", "property 3 (reporting)", "property 4 (alarms)"}[p]
}

// checkIsolation ticks until a probe job has succeeded or is late. A second in which another job
// uses the capacity does not count toward the probe's start if that job is more urgent, nor toward
// its duration if that job is at least as urgent.
func (w *world) checkIsolation(probe *job) {
	submitted := time.Unix(0, probe.state.Submitted)
	startLimit, endLimit := startWithin, time.Duration(slowdown*float64(w.probeAlone))+startWithin
	busy := func(minPriority int) bool {
		return slices.ContainsFunc(w.jobs, func(j *job) bool {
			return j != probe && j.priority >= minPriority && j.usesCapacity()
		})
	}
	for probe.state.State != fsm.Succeeded {
		w.tick()
		if busy(probe.priority + 1) {
			startLimit += time.Second
		}
		if busy(probe.priority) {
			endLimit += time.Second
		}
		started, ended := w.clock.Now(), w.clock.Now()
		if at := probe.firstRead.Load(); at != 0 {
			started = time.Unix(0, at)
		}
		if probe.state.State == fsm.Succeeded {
			ended = time.Unix(0, probe.state.Finished)
		}
		if started.Sub(submitted) > startLimit {
			w.violate(isolation, probe, "it has not started to copy within %v", startLimit)
			return
		}
		if ended.Sub(submitted) > endLimit {
			w.violate(isolation, probe, "it has not finished within %v; alone, it takes %v", endLimit, w.probeAlone)
			return
		}
	}
}

// usesCapacity reports whether a job has worked at full speed since the last tick. The requests of a
// job with faults count only if they get objects copied.
func (j *job) usesCapacity() bool {
	throttled := slices.ContainsFunc(j.faults, func(f *fault) bool { return f.effect == throttles })
	return (j.copying || j.active && len(j.faults) == 0) && !j.limited && !throttled
}

// checkProgress checks that a job with work that it can do copies an object, or succeeds, in time.
func (w *world) checkProgress(j *job) {
	limit := resumeWithin
	if slices.ContainsFunc(j.faults, func(f *fault) bool { return f.store == mount && f.node != "" }) {
		limit += taskStall // Only time tells a hung call from a slow one.
	}
	switch {
	case !j.owes || w.clock.Monotonic()-j.idleSince <= limit:
		return
	case j.doable > 0:
		w.violate(progress, j, "it has copied nothing for %v, although a node can copy %d of its %d missing objects",
			limit, j.doable, len(j.missing))
	default:
		w.violate(progress, j, "it has not succeeded within %v, although nothing prevents that", limit)
	}
}

// alertDue returns when the next alert about a job that is not current is due.
func (j *job) alertDue() time.Time {
	due := j.stuckSince.Add(reportAfter)
	if j.alerted {
		return later(due, j.alertedAt.Add(remindEvery))
	}
	return due
}

// recoveryDue returns when the recovery of a job that is current again has to be reported.
func (j *job) recoveryDue() time.Time {
	if j.relapsed {
		return j.recoveredAt.Add(relapseWithin)
	}
	return j.recoveredAt.Add(recoverAfter)
}

// checkReports checks that the notifications about a job arrive in time.
func (w *world) checkReports(j *job) {
	now := w.clock.Now()
	switch {
	case j.alerted && !j.recoveredAt.IsZero() && now.Sub(j.recoveryDue()) > deliverWithin:
		w.violate(reporting, j, "it recovered on %s, and no notification says so", stamp(j.recoveredAt))
	case j.current || now.Sub(j.alertDue()) <= deliverWithin:
	case j.alerted:
		w.violate(reporting, j, "it still lacks its success, and there has been no reminder since %s", stamp(j.alertedAt))
	default:
		w.violate(reporting, j, "it has had neither its due success nor progress since %s, and there has been no alert",
			stamp(j.stuckSince))
	}
}

// readNotices records the delivered notifications, and checks that each alert has a reason. An alert
// is a notification above the severity info. One of that severity reports a recovery.
func (w *world) readNotices() {
	now := w.clock.Now()
	for _, n := range w.cluster.mailbox.read() {
		severity := notify.SeverityOf(notify.Kind(n.Kind))
		w.logf(n.Job, "NOTIFICATION %s (%s) %.200s", n.Kind, severity, strings.TrimSpace(n.Node+" "+n.Reason))
		i := slices.IndexFunc(w.jobs, func(j *job) bool { return j.id == n.Job })
		switch {
		case n.Job == "":
			w.readClusterNotice(n)
		case i < 0:
		case severity > notify.Info:
			w.checkAlert(w.jobs[i], n)
		case w.jobs[i].alerted:
			w.jobs[i].alerted, w.jobs[i].stuckSince, w.jobs[i].clearedAt = false, now, now
		}
	}
}

func (w *world) checkAlert(j *job, n *fsm.Notice) {
	now := w.clock.Now()
	if !j.alerted {
		j.relapsed = now.Sub(j.clearedAt) < relapseWithin+deliverWithin
	}
	j.alerted, j.alertedAt = true, now
	j.alerts = slices.DeleteFunc(j.alerts, func(at time.Time) bool { return now.Sub(at) >= remindEvery-deliverWithin })
	j.alerts = append(j.alerts, now)
	switch {
	case j.paused() && n.At > j.pausedAt.UnixNano():
		w.violate(reporting, j, "the operator has paused it, but it caused the alert %s", n.Kind)
	case now.Sub(j.sickAt) > deliverWithin && !j.violated[progress]:
		w.violate(reporting, j, "it is healthy, but it caused the alert %s", n.Kind)
	case len(j.alerts) > maxAlertsPerDay:
		w.violate(reporting, j, "it caused %d alerts within a day, want at most %d", len(j.alerts), maxAlertsPerDay)
	}
}

// violate fails the test, which goes on. Only the first violation of each property has details.
func (w *world) violate(p property, j *job, format string, args ...any) {
	if j.violated[p] {
		return
	}
	j.violated[p] = true
	w.violations[p]++
	text := fmt.Sprintf(format, args...)
	w.logf(j.id, "VIOLATION: %s", text)
	details := ""
	if w.violations[p] == 1 {
		details = "\n" + w.describe(j) + w.timelineOf(j.id)
	}
	w.t.Errorf("seed %d violates %v on %s with %s (%s): %s%s",
		w.seed, p, stamp(w.clock.Now()), j.id, j.kind, text, details)
}

// describe returns a job's plan, state and status, and the tasks that the nodes hold.
func (w *world) describe(j *job) string {
	var b strings.Builder
	fmt.Fprintf(&b, "plan: %+v\nstate: %s\n", j.plan, summary(j.state))
	if watch := j.state.Watch; watch != nil {
		fmt.Fprintf(&b, "watch: feed %+v, gap %+v, queue %+v\n", watch.Feed, watch.Gap, watch.Queue)
	}
	if len(j.missing) > 0 {
		fmt.Fprintf(&b, "missing: %d objects, such as %s/%s\n", len(j.missing), j.missing[0].bucket.name, j.missing[0].key)
	}
	held := map[string]int{}
	w.cluster.machine.Read(func(s *fsm.State) {
		for t := range s.Leased() {
			root := s.Job(t.Job).Root()
			held[t.Node+"/"+root]++
			if root == j.id {
				fmt.Fprintf(&b, "task %d (%v) of %s is on %s, and has been granted %d times\n",
					t.ID, t.Kind, t.Job, t.Node, t.Grants)
			}
		}
		for _, child := range slices.Concat(s.Children(j.id), s.Followers(j.state)) {
			if child.State == fsm.Paused || child.State == fsm.Failed {
				fmt.Fprintf(&b, "first stopped child: %s: %s\n", child.ID, summary(child))
				break
			}
		}
	})
	fmt.Fprintf(&b, "leased tasks: %v\n", held)
	status, _ := w.cluster.term.Load().leader.Status(j.id)
	for field, value := range reflect.ValueOf(status).Fields() {
		if field.IsExported() && field.Name != "Job" && field.Name != "Counts" && !value.IsZero() {
			fmt.Fprintf(&b, "status.%s: %+v\n", field.Name, value)
		}
	}
	return b.String()
}
