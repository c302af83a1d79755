package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// Limits on the outbox.
const (
	MaxNotices      = 500 // pending notices; beyond this, old ones are evicted
	maxNotifiedKeys = 1000
	maxReceivers    = 100 // recipients per notice
	maxReceiver     = 256 // length of a recipient's name, in bytes
	MaxNoticeJobs   = 100 // length of Notice.Jobs
)

// Notice is a notification that stays in the outbox until it has been delivered to all recipients.
// Its recipients and wording are decided outside this package. A Notice is immutable.
type Notice struct {
	ID     uint64   `json:"id"` // sequence number, starting at 1
	Kind   string   `json:"kind"`
	At     int64    `json:"at"`
	Job    string   `json:"job,omitempty"`
	Nonce  []byte   `json:"nonce,omitempty"` // the job's nonce, which distinguishes jobs with the same ID
	Pass   uint64   `json:"pass,omitempty"`
	State  JobState `json:"state,omitempty"` // the job's state when the notice was created
	Reason string   `json:"reason,omitempty"`
	Node   string   `json:"node,omitempty"`
	Counts Counts   `json:"counts,omitzero"`
	Next   int64    `json:"next,omitempty" level:"1"` // start time of the job's next pass
	// Told lists the recipients that have received the notice or rejected it permanently.
	Told []string `json:"told,omitempty"`

	Alert *Alert `json:"alert,omitempty" level:"4"` // set if the leader derived the notice from a Health
	// Closes is set if the job, node or disk has recovered. It holds the kinds of the notices about the problem.
	Closes []string `json:"closes,omitempty" level:"4"`
	Jobs   []string `json:"jobs,omitempty" level:"4"` // IDs of the jobs that cannot continue without Node
}

// Alert is the condition that a notice reports about its job, node or disk.
type Alert struct {
	Condition Condition `json:"condition,omitempty" level:"4"`
	Cause     Cause     `json:"cause,omitzero" level:"4"`
	Since     int64     `json:"since,omitempty" level:"4"`    // start of the problem; 0 if unknown
	Reminder  bool      `json:"reminder,omitempty" level:"4"` // whether the problem was reported before
}

// The kinds of notices that Apply itself creates.
const (
	NoticeJobDone    = "job-done"
	NoticeJobFailed  = "job-failed"
	NoticeJobPaused  = "job-paused" // paused automatically, not by an operator
	NoticeMismatch   = "mismatch"
	NoticeCredential = "credential-refused"
)

// OperatorClass is the class of a pause that an operator requested. Such a pause triggers no
// notification.
const OperatorClass = "operator"

// PostNotice adds a notice to the outbox about an event that the leader detected.
//
// Key and Value suppress duplicates. Key names the subject, such as a node, and Value is its
// current status. If the status is unchanged, the notice is repeated only after the interval Again,
// in nanoseconds. In two cases the status is recorded but no notice is added: if Kind is empty, and
// if the key is new and First is false.
//
// A notice with an Alert needs no Key. It opens the alert in the Health of its job, or closes it if
// the condition is ConditionOK. It is dropped unless Follows equals OpenAlert.Latest. From
// ClusterHealthLevel, it may have a Key in place of a job, and then changes LastNotified.Health.
type PostNotice struct {
	Kind   string `json:"kind,omitempty"`
	Key    string `json:"key,omitempty"`
	Value  string `json:"value,omitempty"`
	Again  int64  `json:"again,omitempty"` // 0 means never repeat
	First  bool   `json:"first,omitempty"`
	Job    string `json:"job,omitempty"`
	Node   string `json:"node,omitempty"`
	Reason string `json:"reason,omitempty"`
	At     int64  `json:"at"`

	Alert   *Alert    `json:"alert,omitempty" level:"4"`
	Follows int64     `json:"follows,omitempty" level:"4"`
	Jobs    *[]string `json:"jobs,omitempty" level:"4"` // see Notice; the pointer keeps the command comparable
}

// AckNotices records that notices were delivered to the given recipients. If Final is set, no
// recipients remain, and the notices are removed from the outbox. Unknown IDs are ignored.
type AckNotices struct {
	IDs       []uint64 `json:"ids"`
	Receivers []string `json:"receivers,omitempty"`
	Final     bool     `json:"final,omitempty"`
}

// Notices returns the notices awaiting delivery, oldest first. The caller must not modify the
// slice.
func (s *State) Notices() []*Notice { return s.notices }

// NoticesDropped returns the number of notices that were dropped because the outbox was full.
func (s *State) NoticesDropped() uint64 { return s.droppedNotices }

// notify adds a notice about a job to the outbox. A child has no notices of its own.
func (s *State) notify(kind string, j *Job, at int64, closes ...string) {
	if j.Parent != "" {
		return
	}
	s.addNotice(&Notice{
		Kind: kind, At: at, Job: j.ID, Nonce: j.Nonce, Pass: j.Pass, State: j.State, Reason: j.Reason, Counts: j.Counts, Next: j.NextAt,
		Closes: closes,
	})
}

// notifyProblem is like notify, and opens the job's alert. The caller must own j.
func (s *State) notifyProblem(kind string, j *Job, at int64) {
	if h := s.ownHealth(j, j); h != nil {
		h.raiseAlert(kind, at)
	}
	s.notify(kind, j, at)
}

// notifyFailure is like notifyProblem, but does not repeat a notice unless an operator has retried
// the job since.
func (s *State) notifyFailure(kind string, j *Job, at int64) {
	if h := j.Health; h == nil || !h.Alert.Has(kind) || h.Resumed > h.Alert.At {
		s.notifyProblem(kind, j, at)
	}
}

// notifySuccess adds a notice about a successful pass, unless it was routine. If that pass ends a
// problem, the same notice reports the recovery. The caller must own j and j.Health.
func (s *State) notifySuccess(j *Job) {
	h, endsFailure := j.Health, j.PrevFailed
	var closes []string
	if h != nil {
		// One pass shows neither that a job keeps up with changes, nor that it has stopped relapsing.
		endsFailure = h.Alert != nil && !j.Following() && (!h.Alert.Relapse || j.State == Succeeded)
		if endsFailure {
			closes = h.closeAlert(j.Finished)
		}
	}
	hasNews := j.announceExcludes()
	if hasNews || !j.isRoutinePass(endsFailure) {
		s.notify(NoticeJobDone, j, j.Finished, closes...)
	}
}

func (s *State) addNotice(n *Notice) {
	s.lastNotice++
	n.ID = s.lastNotice
	all := append(slices.Clip(s.notices), n) // a snapshot may share the old slice
	for len(all) > MaxNotices {
		drop := 0
		if s.level >= 2 {
			drop = oldestOfCommonestKind(all)
		}
		all = slices.Delete(all, drop, drop+1)
		s.droppedNotices++
	}
	s.notices = all
}

// oldestOfCommonestKind returns the index of the notice to drop from a full outbox. A flood of one
// kind of notice therefore evicts only that kind, and not, for example, a single alert about a dead
// node.
func oldestOfCommonestKind(notices []*Notice) int {
	counts, largest := map[string]int{}, 0
	for _, n := range notices {
		counts[n.Kind]++
		largest = max(largest, counts[n.Kind])
	}
	return slices.IndexFunc(notices, func(n *Notice) bool { return counts[n.Kind] == largest })
}

// notifyPassEnd adds a notice about a finished pass, unless the pass was routine or will be retried
// automatically. The caller must own j.
func (s *State) notifyPassEnd(j *Job) {
	switch {
	case s.level >= 2 && j.Type == TypeVerify && j.Counts.Extra > 0 && j.State != Failed:
		// No object failed, but an object that exists only at the destination is a difference.
		s.notify(NoticeMismatch, j, j.Finished)
	case j.State == Succeeded, j.State == Waiting:
		s.notifySuccess(j)
	case j.State == Failed && j.RetryAt == 0 && !j.FoundNothing() && (j.Type == TypeVerify || j.Classes["mismatch"] > 0):
		s.notifyFailure(NoticeMismatch, j, j.Finished)
	case j.State == Failed && j.RetryAt == 0:
		s.notifyFailure(NoticeJobFailed, j, j.Finished)
	}
}

// notifyPause adds a notice about a pause, unless it was caused by an operator or by the job's time
// window. Each such pause lasts until an operator ends it, so each is reported. The caller must own j.
func (s *State) notifyPause(j *Job, at int64) {
	if j.PausedItself() {
		s.notifyProblem(j.PauseKind(), j, at)
	}
}

// PausedItself reports whether the job is paused by an error or a limit, until an operator resumes it.
func (j *Job) PausedItself() bool {
	return j.State == Paused && j.Class != OperatorClass && !j.Suspended()
}

// PauseKind returns the kind of the notices about a job for which PausedItself is true.
func (j *Job) PauseKind() string {
	if j.Class == "auth" {
		return NoticeCredential
	}
	return NoticeJobPaused
}

func (s *State) postNotice(c PostNotice) error {
	switch {
	case c.Kind != "" && !validSetting(c.Kind), c.Kind == "" && c.Key == "":
		return invalid("invalid notification kind %q", truncate(c.Kind))
	case len(c.Key) > maxKey || len(c.Value) > maxName || len(c.Node) > maxName:
		return invalid("notification key, value or node name is too long (lengths %d, %d and %d)", len(c.Key), len(c.Value), len(c.Node))
	case c.Again < 0:
		return invalid("notification repeat interval is negative (%d ns)", c.Again)
	case c.Alert != nil && !s.hasAlertSubject(c):
		return invalid("an alert needs a job and a kind, and no key")
	}
	n := &Notice{Kind: c.Kind, Node: strings.ToValidUTF8(c.Node, "\uFFFD"), Reason: truncate(c.Reason), At: c.At}
	if c.Jobs != nil {
		n.Jobs = clipNames(*c.Jobs, MaxNoticeJobs)
	}
	if c.Job != "" {
		j := s.jobs[c.Job]
		if j == nil {
			return ErrNoJob
		}
		n.Job, n.Nonce, n.Pass, n.State, n.Counts = j.ID, j.Nonce, j.Pass, j.State, j.Counts
		if c.Alert != nil {
			return s.postAlert(j, n, c)
		}
	}
	quiet := c.Kind == ""
	if c.Key != "" {
		key, value := strings.ToValidUTF8(c.Key, "\uFFFD"), strings.ToValidUTF8(c.Value, "\uFFFD")
		last, known := s.lastNotified[key]
		if known && last.Value == value && (c.Again == 0 || c.At-last.At < c.Again) {
			return nil
		}
		quiet = quiet || !known && !c.First
		now := LastNotified{Value: value, At: c.At}
		if c.Alert != nil {
			now.Health = clone(cmp.Or(last.Health, &Health{}))
			now.Health.recordAlert(n, c.Alert)
		}
		if known && s.level >= journalLevel {
			now.Changes = last.changesUpTo(now)
		}
		s.setLastNotified(key, now)
	}
	if !quiet {
		s.addNotice(n)
	}
	return nil
}

// hasAlertSubject reports whether an alert has a kind, and names exactly one record.
func (s *State) hasAlertSubject(c PostNotice) bool {
	switch {
	case c.Kind == "":
		return false
	case c.Job != "":
		return c.Key == ""
	}
	return c.Key != "" && s.level >= ClusterHealthLevel
}

// recordAlert adds a to the notice n, and opens or closes the record's alert. The caller must own h.
func (h *Health) recordAlert(n *Notice, a *Alert) {
	n.Alert = clone(a)
	n.Alert.Condition, n.Alert.Cause = Condition(truncate(string(a.Condition))), a.Cause.Clipped()
	switch {
	case a.Condition != ConditionOK:
		h.raiseAlert(n.Kind, n.At)
	case h.Alert != nil: // An alert that was opened below ClusterHealthLevel has no record.
		n.Closes = h.closeAlert(n.At)
	}
}

// postAlert adds the notice n about the health of a job, and notes it in the job's record.
func (s *State) postAlert(old *Job, n *Notice, c PostNotice) error {
	job, recovered := clone(old), c.Alert.Condition == ConditionOK
	h := s.ownHealth(job, old)
	switch {
	case h == nil:
		return ErrChildJob
	case c.Follows != h.Alert.Latest(), recovered && h.Alert == nil:
		return nil
	}
	h.recordAlert(n, c.Alert)
	n.Next = job.NextAt
	s.putJob(job)
	s.addNotice(n)
	return nil
}

// LastNotified holds the most recently recorded status for a PostNotice key, and when it was
// recorded.
type LastNotified struct {
	Value string `json:"v,omitempty"`
	At    int64  `json:"at"`
	// Health is nil unless the status was recorded with an Alert.
	Health *Health `json:"health,omitempty" level:"5"`
	// Changes is nil for a key's first status. Read it through StatusChanges.
	Changes []StatusChange `json:"changes,omitempty" level:"7"`
}

// LastNotified returns the most recently recorded status for a key. ok is false if there is none.
func (s *State) LastNotified(key string) (t LastNotified, ok bool) {
	t, ok = s.lastNotified[key]
	return t, ok
}

// NotifiedSubjects returns the recorded keys that have a prefix, sorted and without the prefix.
func (s *State) NotifiedSubjects(prefix string) (subjects []string) {
	for key := range s.lastNotified {
		if subject, ok := strings.CutPrefix(key, prefix); ok {
			subjects = append(subjects, subject)
		}
	}
	slices.Sort(subjects)
	return subjects
}

// setLastNotified records the status for a key. If there are more than maxNotifiedKeys keys, it
// drops the oldest.
func (s *State) setLastNotified(key string, now LastNotified) {
	updated := cloneMap(s.lastNotified)
	updated[key] = now
	if len(updated) > maxNotifiedKeys {
		oldest := key
		for k, t := range updated {
			if t.At < updated[oldest].At || t.At == updated[oldest].At && k < oldest {
				oldest = k
			}
		}
		delete(updated, oldest)
	}
	s.lastNotified = updated
}

func (s *State) ackNotices(c AckNotices) error {
	if len(c.IDs) == 0 || len(c.IDs) > MaxNotices || len(c.Receivers) > maxReceivers {
		return invalid("the number of acknowledged notifications (%d) or recipients (%d) is out of range", len(c.IDs), len(c.Receivers))
	}
	for _, r := range c.Receivers {
		if r == "" || len(r) > maxReceiver {
			return invalid("recipient name is empty or too long (%d bytes)", len(r))
		}
	}
	kept := make([]*Notice, 0, len(s.notices))
	for _, n := range s.notices {
		if slices.Contains(c.IDs, n.ID) {
			if c.Final {
				continue
			}
			n = n.withReceivers(c.Receivers)
		}
		kept = append(kept, n)
	}
	s.notices = kept
	return nil
}

// withReceivers returns a copy of the notice with the given recipients added to Told.
func (n *Notice) withReceivers(receivers []string) *Notice {
	n = clone(n)
	n.Told = slices.Clone(n.Told)
	for _, r := range receivers {
		r = strings.ToValidUTF8(r, "\uFFFD")
		if !slices.Contains(n.Told, r) && len(n.Told) < maxReceivers {
			n.Told = append(n.Told, r)
		}
	}
	return n
}
