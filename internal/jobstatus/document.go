package jobstatus

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/schedule"
	"github.com/bucketbrigade/brigade/scheduler"
)

// NewJob converts a job to its API document, using only committed counts. The caller adds the rate,
// the ETA and the unfinished tasks.
func NewJob(job *fsm.Job) client.Job {
	state, reason := job.State, fsm.DisplayReason(job.Reason)
	// Below feature level 1, a job that found none of its listed objects is stored as succeeded.
	if state == fsm.Succeeded && job.FoundNothing() {
		state, reason = fsm.Failed, job.NothingReason()
	}
	if reason == "" {
		reason = onlyExtraReason(job)
	}
	d := client.Job{
		ID: job.ID, State: state, Reason: reason, Class: job.Class, Pass: job.Pass,
		ListingDone: job.Pass > 0 && job.Listing == 0,
		Objects:     objectsOf(job.Counts), Bytes: bytesOf(job.Counts),
		Tasks:     client.Tasks{Failed: job.TasksLost, Done: job.TasksDone},
		Errors:    []client.KeyError{},
		StartedAt: TimeOf(job.Started), FinishedAt: TimeOf(job.Finished),
		Relisted: job.Relisted, Retries: job.Retries, NextRetryAt: TimeOf(job.RetryAt), NextPassAt: TimeOf(job.NextAt),
		Settled: job.Settled, Clocks: clocksOf(job), LeftBehind: job.LeftBehind, List: NewListLines(job.Counts),
		SkippedEmptyDirs: job.Type == fsm.TypeCopy && job.Counts.EmptyDirs > 0, Snapshots: job.Snapshots,
	}
	d.Parent, d.Buckets, d.Bucket = job.Parent, countBuckets(job), NewBucket(job)
	d.Protected, d.Verdict = job.Cutover().Ready != 0 || job.Guard.ProtectedSince() != 0, Verdict(job)
	d.ReasonCodes, d.ReasonSide = reasonCodesOf(job), cmp.Or(job.Diagnosis, &fsm.Diagnosis{}).Side
	d.Versions = versionsOf(job.Counts)
	if job.RepairedBy != "" {
		d.Repair = &client.Repair{Job: job.RepairedBy, Complete: job.IsRepaired()}
	}
	if !job.IsParent() { // A parent's list needs its children; see AddBuckets.
		d.Leftovers = Leftovers(job, nil)
	}
	d.Unordered, d.Reordered = job.Unordered.Sides(), job.Unordered.Restarted
	if d.Reordered {
		d.Relisted = 0
	}
	if job.Type != fsm.TypeCopy {
		d.Type = job.Type
	}
	addWindow(&d, job, time.Now())
	d.Watch = NewWatch(job, time.Now())
	if job.Limits.Watch.Enabled() || job.ProtectSince != 0 {
		// One pass does not show whether such a job is in sync, and the forecast assumes that passes copy
		// all changes.
		return d
	}
	if job.InStep() {
		d.InStepSince = d.StartedAt
	}
	if next, ok := schedule.Forecast(job, time.Now()); ok {
		d.NextPassSeconds = new(secondsOf(next))
	}
	return d
}

// reasonCodesOf returns the codes of a job's reason. They do not depend on fsm.DisplayReason.
func reasonCodesOf(job *fsm.Job) string {
	switch {
	case job.Diagnosis != nil:
		return job.Diagnosis.Codes
	case job.State != fsm.Failed: // The reason may be a user's text.
		return ""
	}
	return reasoncode.Join(reasoncode.OfJob("", job.Reason)...)
}

// onlyExtraReason describes a verify job whose only differences are objects that exist only at the
// destination, which do not fail the job. It returns "" for any other job.
func onlyExtraReason(job *fsm.Job) string {
	if job.Type != fsm.TypeVerify || job.Counts.Extra == 0 || job.State != fsm.Succeeded && job.State != fsm.Waiting {
		return ""
	}
	lead, objects := "succeeded with differences: ", fmt.Sprintf("%d objects exist", job.Counts.Extra)
	if job.State == fsm.Waiting {
		lead = "the last pass found differences: "
	}
	if job.Counts.Extra == 1 {
		objects = "1 object exists"
	}
	return lead + objects + " only at the destination"
}

// versionsOf returns the counts of versions, or nil if no history has been processed.
func versionsOf(c fsm.Counts) *client.Versions {
	if c.Versions+c.Markers+c.Omitted == 0 {
		return nil
	}
	return &client.Versions{
		Versions: c.Versions, Markers: c.Markers, Locked: c.Locked, Surplus: c.Surplus, Omitted: c.Omitted,
		VersionsCopied: c.VersionsCopied, MarkersCopied: c.MarkersCopied,
	}
}

// NewLiveJob converts a job's status to its API document, including the progress of running tasks.
func NewLiveJob(st scheduler.Status) client.Job {
	d := NewJob(st.Job)
	addPlacement(&d, &st)
	d.Lifetime = newLifetime(&st)
	d.ListingDone, d.Versions = st.ListingDone, versionsOf(st.Counts)
	d.Objects, d.Bytes, d.List = objectsOf(st.Counts), bytesOf(st.Counts), NewListLines(st.Counts)
	if st.Job.Type == fsm.TypeCopy {
		d.Bytes.InFlight = st.InFlight
	}
	done := client.Done{Objects: st.Done.Objects, Bytes: st.Done.Bytes, OfBytes: st.All.Bytes, Guessed: st.Guessed}
	if done != d.WorkDone() {
		d.Done = &done
	}
	d.Tasks = client.Tasks{Pending: st.Tasks.Pending, Running: st.Tasks.Running, Failed: st.Tasks.Failed, Done: st.Tasks.Done}
	rate := st.Rate
	if st.Job.State != fsm.Running {
		rate = st.Overall
	}
	d.Rate = client.Rate{BytesPerSecond: rate.Bytes, ObjectsPerSecond: rate.Objects, ReadBytesPerSecond: rate.Read}
	if st.Bandwidth > 0 || st.Requests > 0 {
		d.Limits = &client.Limits{
			Bandwidth: st.Bandwidth, BandwidthOf: st.BandwidthOf, Requests: st.Requests, RequestsOf: st.RequestsOf,
		}
	}
	d.Bottleneck, d.Failing, d.Health = NewBottleneck(st.Bottleneck), NewFailing(st.Failing), NewHealth(st.Health)
	for _, o := range st.Outages {
		d.Outages = append(d.Outages, client.Outage{
			Side: o.Side, Endpoint: o.Endpoint, Since: o.Since.UTC(), Reason: o.Reason, Nodes: o.Nodes, Buckets: o.Buckets,
		})
	}
	if st.ETA != nil {
		d.ETASeconds = new(secondsOf(*st.ETA))
	}
	return d
}

// NewNodes reports, for each node, whether it can work on the job.
func NewNodes(st scheduler.Status) (nodes []client.Node) {
	for _, n := range st.Nodes {
		nodes = append(nodes, client.Node{ID: n.Node, Name: n.Name, Ready: n.Ready, Side: n.Side, Class: n.Class, Reason: n.Reason, Message: n.Message})
	}
	return nodes
}

func objectsOf(c fsm.Counts) client.Objects {
	return client.Objects{
		Listed: c.Listed, Found: c.Found(), Copied: c.Copied, Skipped: c.Skipped, Filtered: c.Filtered, Vanished: c.Vanished,
		Changed: c.Changed, Failed: c.Failed, Recovered: c.Recovered, Verified: c.Verified, Extra: c.Extra, Deleted: c.Deleted,
		Lossy: c.Lossy, Conflicts: c.Conflicts, Moved: c.Moved, Unmoved: c.Unmoved, DeadLinks: c.DeadLinks,
	}
}

func bytesOf(c fsm.Counts) client.Bytes {
	return client.Bytes{
		Listed: c.BytesListed, Found: c.BytesFound, Copied: c.BytesCopied, Skipped: c.BytesSkipped, Moved: c.BytesMoved,
		Freed: c.BytesFreed,
	}
}

// TimeOf converts a stored time, which is 0 if it is unset.
func TimeOf(unixNano int64) *time.Time {
	if unixNano == 0 {
		return nil
	}
	return new(time.Unix(0, unixNano).UTC())
}

func secondsOf(d time.Duration) int64 { return int64(d.Round(time.Second) / time.Second) }

// addWindow applies the job's time window to d. It postpones the next pass and retry until the
// window opens, and reports when a waiting job can run.
func addWindow(d *client.Job, job *fsm.Job, now time.Time) {
	w := schedule.WindowOf(job)
	for _, planned := range []*time.Time{d.NextPassAt, d.NextRetryAt} {
		if planned == nil {
			continue
		}
		due := *planned
		if due.Before(now) {
			due = now
		}
		if opens := w.Opens(due); opens.After(due) {
			*planned = opens.UTC()
		}
	}
	if job.Suspended() {
		// If the window is open, a suspended job waits for its turn like a pending job.
		d.State, d.Reason, d.Class = job.ShownState(), "", ""
	}
	// A watching job has work to do between passes too.
	wantsToRun := d.State == fsm.Pending || d.State == fsm.Running || d.State == fsm.Waiting && job.Watching()
	if !wantsToRun || w.Open(now) {
		return
	}
	d.Reason, d.Class = "outside its time window", fsm.WindowClass
	if opens := w.Opens(now); !opens.IsZero() {
		d.Reason += " until " + opens.Format("Mon 2006-01-02 15:04 ") + opens.Location().String()
		d.WaitsUntil = TimeOf(opens.UnixNano())
	}
}

// addPlacement adds the nodes that worked on a job and, if no node can run it, the reason.
func addPlacement(d *client.Job, st *scheduler.Status) {
	for _, w := range st.Workers {
		d.WorkedBy = append(d.WorkedBy, client.Worker(w))
	}
	if st.Waits != "" && d.WaitsUntil == nil {
		d.Reason, d.Class = st.Waits, client.PlacementClass
	}
}

// minClockSkew is the smallest clock offset that is reported. Stores report their time in whole
// seconds, and responses take time to arrive.
const minClockSkew = 10 * time.Second

// clocksOf returns the stores' clock offsets, or nil if both are small or unknown.
func clocksOf(job *fsm.Job) *client.Clocks {
	if job.PassClock == 0 || job.Started == 0 {
		return nil
	}
	source := time.Duration(job.PassClock - job.Started)
	destination := source + time.Duration(job.SkewNanos)
	if source.Abs() < minClockSkew && destination.Abs() < minClockSkew {
		return nil
	}
	seconds := func(d time.Duration) int64 {
		if d.Abs() < minClockSkew {
			return 0
		}
		return secondsOf(d)
	}
	return &client.Clocks{SourceSeconds: seconds(source), DestinationSeconds: seconds(destination)}
}

// NewBottleneck converts a bottleneck to its API document. It returns nil if the cause is unknown.
func NewBottleneck(b scheduler.Bottleneck) *client.Bottleneck {
	if b.Cause == "" {
		return nil
	}
	return (*client.Bottleneck)(&b)
}

// NewFailing converts the failures in a job's status.
func NewFailing(all []scheduler.Failing) (out []client.Failing) {
	for _, f := range all {
		out = append(out, client.Failing{
			Side: f.Side, Class: f.Class, Reason: f.Reason, Since: f.Since.UTC(), Objects: f.Objects,
			Nodes: f.Nodes, Names: f.Names,
		})
	}
	return out
}

// NewListLines returns the line counts in c. It returns nil if the job has no list, or if part of
// the list was read at a feature level that does not store these counts.
func NewListLines(c fsm.Counts) *client.ListLines {
	if c.Lines == 0 || c.Lines != c.Listed+c.Comments+c.Blanks+c.Headers+c.Continued {
		return nil
	}
	return &client.ListLines{
		Lines: c.Lines, Keys: c.Listed, Comments: c.Comments, Blanks: c.Blanks, Headers: c.Headers,
		Continued: c.Continued,
	}
}

// NewKeyTask describes task t, which is responsible for key, including any open upload of that key.
func NewKeyTask(t *fsm.Task, key string) *client.KeyTask {
	k := &client.KeyTask{HeldTask: NewHeldTask(t), Node: t.Node, Retry: t.Retry}
	for _, u := range t.Uploads {
		if string(u.Key) == key && u.ID != "" {
			k.Upload = &client.KeyUpload{ID: u.ID, Version: u.Version, PartSize: u.Part, PlannedAt: time.Unix(0, u.Planned).UTC()}
		}
	}
	return k
}

// NewHeldTask describes a task.
func NewHeldTask(t *fsm.Task) client.HeldTask {
	from, to := client.NewKey(string(t.From)), client.NewKey(string(t.To))
	return client.HeldTask{
		ID: t.ID, Job: t.Job, Kind: t.Kind, From: from.Key, FromBase64: from.KeyBase64, To: to.Key, ToBase64: to.KeyBase64,
		Objects: t.Objects, Bytes: t.Bytes, Attempt: t.Attempt,
	}
}

// IdleGroup is a set of nodes that get no tasks from a job for the same reason.
type IdleGroup struct {
	Reason  string
	Message *client.Message // Reason as a code; may be nil
	Names   []string
}

// IdleNodes groups the nodes that get no tasks from a job. Reasons that differ only in request IDs
// count as the same.
func IdleNodes(nodes []client.Node) (groups []IdleGroup) {
	for _, n := range nodes {
		if n.Ready {
			continue
		}
		i := slices.IndexFunc(groups, func(g IdleGroup) bool { return scheduler.SameReason(g.Reason, n.Reason) })
		if i < 0 {
			i, groups = len(groups), append(groups, IdleGroup{Reason: n.Reason, Message: n.Message})
		}
		groups[i].Names = append(groups[i].Names, cmp.Or(n.Name, display.ShortID(n.ID)))
	}
	return groups
}
