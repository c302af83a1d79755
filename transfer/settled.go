package transfer

import (
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Settled is the outcome of one key, for Engine.OnSettled. Most fields are those of its record.
type Settled struct {
	Key     string // the key's exact bytes
	Size    int64
	Outcome record.Outcome
	Class   string // the error class; "" if there was no error
	Reason  string
	Job     string // the ID of the job
}

func settledOf(r *record.Record) Settled {
	return Settled{Key: r.RawKey(), Size: r.Size, Outcome: r.Outcome, Class: r.Class, Reason: r.Reason}
}

// announce passes an outcome to Engine.OnSettled, and logs it at debug level if it is a failure.
func (e *taskEnv) announce(s Settled) {
	if e.engine.OnSettled != nil {
		s.Job = e.job.ID
		e.engine.OnSettled(s)
	}
	failed := s.Class != "" || s.Outcome == record.Failed || s.Outcome == record.Changed
	if failed && store.Debugging(e.engine.Log) {
		e.engine.Log.Debug("object failed", "job", e.job.ID, "task", e.task.ID, "key", store.RedactKey(s.Key),
			"outcome", string(s.Outcome), "class", s.Class, "error", store.RedactURLs(s.Reason))
	}
}
