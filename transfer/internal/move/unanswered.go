package move

import (
	"context"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// An upload that got no response may still take effect, after a later version has been moved to its
// key. The job's state therefore keeps a record of each such write, and of each key of a task that
// was taken over, whose earlier owner may have been killed during one. The record has these fields:
//
//	Version, ModTime  the source object that the write would store; a later one is threatened
//	Class             Mismatch if the write's condition does not make it harmless on any server
//	At                when the threat ends
//
// A threatened source object stays until then, unless the destination would reject the write.

// lateLimit is the time within which an unanswered request takes effect, if it ever does.
const lateLimit = 15 * time.Minute

// noteUnanswered adds the record of an unanswered write to a result. listed is the source object as
// the task knew it before it read anything.
func (c Copies) noteUnanswered(result *handler.Result, listed *store.Object, unanswered bool) {
	if result == nil || !c.WritesLate {
		return
	}
	if !unanswered && !c.Takeover { // An earlier owner of the task may have been killed during a write.
		return
	}
	late := &record.Record{ModTime: c.Started, At: c.Now().Add(lateLimit)}
	late.SetKey(listed.Key)
	switch {
	case unanswered && result.Class == string(store.Mismatch): // The request may delete a corrupt copy.
		late.ModTime, late.Class = time.Time{}, result.Class
	case listed.ETag != "" && !listed.ModTime.IsZero():
		late.Version = listed.ETag
		if listed.ModTime.After(c.Started) { // Some servers list an earlier time than a Stat shows.
			late.ModTime = record.ValidTime(listed.ModTime)
		}
	default: // A key list has no versions.
		late.Version = result.Record.Version
	}
	result.Unanswered = late
}

// threatens reports whether the write that late describes could still destroy a copy of src.
func (r Rules) threatens(late *record.Record, src *store.Object) bool {
	switch {
	case src.Kind == store.KindDir: // It has no content to lose.
		return false
	case !r.Now().Before(late.At): // The write can no longer take effect.
		return false
	case late.Version != "" && late.Version != src.ETag:
		return true
	}
	return storedAt(src).Truncate(time.Millisecond).After(late.ModTime)
}

// checkUnanswered returns an error if a late write could still destroy the copy of src.
func (m *mover) checkUnanswered(src *store.Object) error {
	var until time.Time
	for _, late := range m.nominee.unanswered {
		if m.threatens(late, src) && late.At.After(until) {
			until = late.At
		}
	}
	if until.IsZero() {
		return nil
	}
	return &refusal{store.Changed, "an earlier request got no response, and could still destroy the copy; run again after " +
		until.Add(time.Minute).UTC().Format("15:04 MST")}
}

// dropRejectedWrites forgets the writes that threaten src if the destination would reject them.
func (m *mover) dropRejectedWrites(ctx context.Context, src *store.Object) error {
	conditional := func(late *record.Record) bool { return late.Class == "" && m.threatens(late, src) }
	if !slices.ContainsFunc(m.nominee.unanswered, conditional) {
		return nil
	}
	honored, err := m.env.Once(ctx, "conditions", func() (bool, error) { return m.testConditions(ctx, m.env, m.key) })
	if honored {
		m.nominee.unanswered = slices.DeleteFunc(m.nominee.unanswered, conditional)
	}
	return err
}
