package localrun

import (
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// topLevelWarner returns the job's conf.TopLevelWarner, which may be nil.
func (rn *Runner) topLevelWarner() func(key string) {
	return conf.TopLevelWarner(rn.want.Filter, rn.want.Delete.Excluded, func(text string) { rn.env.Warnf("%s", text) })
}

// warnOfSettled adds the warning to next, which may be nil. A sync thus warns before it asks or deletes.
func (rn *Runner) warnOfSettled(next func(transfer.Settled)) func(transfer.Settled) {
	if rn.topLevelWarner() == nil {
		return next
	}
	warner := sync.OnceValue(rn.topLevelWarner) // The stored job may yet turn out to have chosen a dialect.
	return func(s transfer.Settled) {
		if warn := warner(); warn != nil && isDeletion(s) {
			warn(s.Key)
		}
		if next != nil {
			next(s)
		}
	}
}

// isDeletion reports whether an object has been deleted from either side, or selected for that.
func isDeletion(s transfer.Settled) bool {
	r := record.Record{Outcome: s.Outcome, Reason: s.Reason}
	return s.Outcome == record.Deleted || s.Outcome == record.Moved || r.ToDelete()
}

// warnOfPlanned is like warnOfSettled, for a dry run.
func (rn *Runner) warnOfPlanned(next func(transfer.Preview) error) func(transfer.Preview) error {
	warn := rn.topLevelWarner()
	if warn == nil {
		return next
	}
	return func(k transfer.Preview) error {
		key := k.Key
		if rn.want.Buckets.All {
			_, key, _ = strings.Cut(key, "/")
		}
		if k.ToDelete || k.ToMove && k.Kept == "" {
			warn(key)
		}
		if next == nil {
			return nil
		}
		return next(k)
	}
}
