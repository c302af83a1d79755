package fsm

import (
	"cmp"
	"slices"
	"strings"
)

const (
	journalLevel = 7 // the feature level of the facts in this file
	// MaxMilestones is the maximum length of Journal.Milestones.
	MaxMilestones = 32
	// maxStatusChanges is the maximum length of LastNotified.Changes.
	maxStatusChanges = 8
)

// Journal records what a job that a user submitted has done by itself. The actions of users are in the
// cluster's history. A Journal is immutable, and a later one repeats its milestones unchanged.
type Journal struct {
	Milestones []Milestone `json:"milestones,omitempty" level:"7"` // oldest first
	Dropped    int         `json:"dropped,omitempty" level:"7"`    // number of older milestones
}

// MilestoneKind identifies a Milestone. The values appear in the API.
type MilestoneKind string

// The kinds of milestones.
const (
	MilestonePassStarted   MilestoneKind = "pass_started"
	MilestonePassSucceeded MilestoneKind = "pass_succeeded"
	MilestonePassFailed    MilestoneKind = "pass_failed"
	MilestonePassRepeated  MilestoneKind = "pass_repeated" // the next pass has replaced it at once
	MilestonePassEnded     MilestoneKind = "pass_ended"    // below level 7, with a result that is no longer known
	MilestonePausedItself  MilestoneKind = "paused_itself"
	MilestoneWindowClosed  MilestoneKind = "window_closed"
	MilestoneAlert         MilestoneKind = "alert"
	MilestoneRecovered     MilestoneKind = "recovered"
	MilestoneCutOver       MilestoneKind = "cut_over"
)

// Milestone is one entry of a Journal.
type Milestone struct {
	Kind   MilestoneKind `json:"kind,omitempty" level:"7"`
	At     int64         `json:"at,omitempty" level:"7"`
	Reason string        `json:"reason,omitempty" level:"7"` // of a failure, a repetition or a pause
	Alerts []string      `json:"alerts,omitempty" level:"7"` // see OpenAlert.Kinds
	Pass   uint64        `json:"pass,omitempty" level:"7"`   // 0 if the number is unknown

	// The other fields are set only for the end of a pass.
	Lasted int64 `json:"lasted,omitempty" level:"7"` // nanoseconds since the pass started
	Copied int64 `json:"copied,omitempty" level:"7"`
	Bytes  int64 `json:"bytes,omitempty" level:"7"`
	// DeadLinks is set only for a pass that has succeeded or failed.
	DeadLinks int64 `json:"dead_links,omitempty" level:"7"`
	// Final is set if the job was not going to run again unless a user asked for it.
	Final bool `json:"final,omitempty" level:"7"`
}

// JournalRecord returns the job's Journal. If none is stored, because the job has not changed at
// level 7, it derives one from what the job remembers.
func (j *Job) JournalRecord() Journal {
	if j.Journal != nil {
		return *j.Journal
	}
	all := j.earlierPasses()
	if j.Started != 0 {
		all = append(all, j.passStart())
	}
	if _, ok := j.LastPass(); ok {
		all = append(all, j.passEnd())
	}
	all = append(all, j.conditionsSince(&Job{})...)
	slices.SortStableFunc(all, func(a, b Milestone) int { return cmp.Compare(a.At, b.At) })
	return Journal{Milestones: all}
}

// earlierPasses returns the start of the first pass and the ends of those in Past.
func (j *Job) earlierPasses() (all []Milestone) {
	// An abandoned pass may be both the current one and the last of the earlier ones.
	earlier := slices.DeleteFunc(slices.Clone(j.Past), func(p PastPass) bool { return p.Started == j.Started })
	// Earlier passes have no stored number, and abandoned ones are missing from the list.
	numbered := uint64(len(earlier))+1 == j.Pass
	first := int64(0)
	if j.Totals != nil && !j.Totals.Partial {
		first = j.Totals.Began
	} else if numbered && len(earlier) > 0 {
		first = earlier[0].Started
	}
	if first != 0 && first != j.Started {
		all = append(all, Milestone{Kind: MilestonePassStarted, At: first, Pass: 1})
	}
	for i, p := range earlier {
		m := p.end()
		if numbered {
			m.Pass = uint64(i) + 1
		}
		all = append(all, m)
	}
	return all
}

func (p PastPass) end() Milestone {
	return Milestone{Kind: MilestonePassEnded, At: p.Ended, Lasted: max(0, p.Ended-p.Started), Copied: p.Copied, Bytes: p.Bytes}
}

func (j *Job) passStart() Milestone {
	return Milestone{Kind: MilestonePassStarted, At: j.Started, Pass: j.Pass}
}

// passEnd returns the end of the job's current pass, or of its latest retry.
func (j *Job) passEnd() Milestone {
	last, _ := j.LastPass()
	last.Ended = cmp.Or(j.Finished, last.Ended)
	m, result := last.end(), cmp.Or(j.Held, &Held{State: j.State, Reason: j.Reason, Class: j.Class})
	m.Pass, m.Final = j.Pass, j.HasEnded()
	switch {
	case result.State != Failed:
		m.Kind, m.DeadLinks = MilestonePassSucceeded, j.Counts.DeadLinks
	case result.Class == replacedClass:
		m.Kind, m.Reason, m.Final = MilestonePassRepeated, result.Reason, false
	case result.Class == "": // Otherwise the failure is that of the next pass, which could not begin.
		m.Kind, m.DeadLinks = MilestonePassFailed, j.Counts.DeadLinks
		m.Reason, _, _ = strings.Cut(result.Reason, ", to be retried at ")
	}
	return m
}

// HasEnded reports whether the job runs again only if a user asks for it.
func (j *Job) HasEnded() bool { return j.State.Ended(j.RetryAt != 0) && !j.Scheduled() }

// passesSince returns the start or the end of a pass, if either lies between old and j.
func (j *Job) passesSince(old *Job) []Milestone {
	_, completed := j.LastPass()
	switch {
	case j.Pass > old.Pass && j.Started != 0:
		return []Milestone{j.passStart()}
	case old.State == Running && completed:
		return []Milestone{j.passEnd()}
	}
	return nil
}

// conditionsSince returns the pauses, alerts and cutovers that j has and old lacks.
func (j *Job) conditionsSince(old *Job) (all []Milestone) {
	was, now := cmp.Or(old.Health, &Health{}), cmp.Or(j.Health, &Health{})
	add := func(applies bool, m Milestone) {
		if applies && m.At != 0 {
			all = append(all, m)
		}
	}
	pausedAt := cmp.Or(j.IdleSince, now.Alert.Latest()) // Between passes, only the alert has the time.
	add(j.PausedItself() && !old.PausedItself(), Milestone{Kind: MilestonePausedItself, At: pausedAt, Reason: j.Reason})
	add(j.Suspended() && !old.Suspended(), Milestone{Kind: MilestoneWindowClosed, At: j.IdleSince})
	add(now.Recovered != was.Recovered, Milestone{Kind: MilestoneRecovered, At: now.Recovered})
	if a := now.Alert; a != nil {
		isReminder := was.Alert != nil && slices.Equal(was.Alert.Kinds, a.Kinds)
		add(!isReminder, Milestone{Kind: MilestoneAlert, At: a.At, Alerts: a.Kinds})
	}
	add(j.Cutover().Done != old.Cutover().Done, Milestone{Kind: MilestoneCutOver, At: j.Cutover().Done})
	return all
}

// updateJournal gives job the journal of old, which it replaces, and adds the milestones between the two.
func (s *State) updateJournal(old, job *Job) {
	isNew := old != nil && old != job // A snapshot may share a job that is stored again.
	if s.level < journalLevel || !isNew || job.Parent != "" {
		return
	}
	added := slices.Concat(job.passesSince(old), job.conditionsSince(old))
	if len(added) == 0 && old.Journal != nil {
		job.Journal = old.Journal
		return
	}
	journal := old.JournalRecord()
	all := slices.Concat(journal.Milestones, added)
	excess := max(0, len(all)-MaxMilestones)
	job.Journal = &Journal{Dropped: journal.Dropped + excess}
	if len(all) > 0 {
		job.Journal.Milestones = all[excess:]
	}
}

// StatusChange is a value that a PostNotice key has had.
type StatusChange struct {
	Value     string `json:"v,omitempty" level:"7"`
	At        int64  `json:"at,omitempty" level:"7"`        // when the value was first recorded
	Recovered bool   `json:"recovered,omitempty" level:"7"` // the change closed an alert
}

// StatusChanges returns the latest values of a key, oldest first. Below level 7, only the last is known.
func (l LastNotified) StatusChanges() []StatusChange {
	if l.Changes != nil {
		return l.Changes
	}
	return []StatusChange{{Value: l.Value, At: l.At, Recovered: l.Health != nil && l.Health.Recovered == l.At}}
}

// changesUpTo returns Changes for now, which replaces l.
func (l LastNotified) changesUpTo(now LastNotified) []StatusChange {
	all := l.StatusChanges()
	if l.Value != now.Value { // A reminder is no change.
		all = slices.Concat(all, now.StatusChanges())
	}
	return all[max(0, len(all)-maxStatusChanges):]
}
