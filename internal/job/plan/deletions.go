package plan

import (
	"cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer"
)

// onlyPlanned is the value of Deletions.Refused for deletions that are within their limits, in a
// job that does not apply them.
const onlyPlanned = "delete.mode is plan"

// Deletions describes the objects that a pass would select for deletion.
type Deletions struct {
	Amount
	First []client.ObjectKey `json:"first"` // at most maxExamples
	// why the pass would delete nothing; "" if it would delete
	Refused string `json:"refused,omitempty"`
	// Uncertain is set instead of Refused if the real run would resume an unfinished pass. That
	// pass checks the deletion limits against the keys that it has already listed, so it may delete
	// objects even though a new pass would not.
	Uncertain string `json:"uncertain,omitempty"`
	// Kept is the number of selected objects that would not be deleted, because they fail the
	// safety checks made before each deletion. As in a real pass, they count toward the deletion
	// limits. They are not included in Objects.
	Kept      int64             `json:"kept,omitempty"`
	FirstKept []client.KeyError `json:"first_kept,omitempty"` // at most maxExamples, with the reasons
	// Excess is the number of selected objects if only the limits prevent their deletion, and otherwise
	// 0. For several buckets, it is the largest such number.
	Excess int64 `json:"-"`

	// excessOmitted and refusedOmitted count the objects of the buckets that merge has left out, because
	// of the limits and for other reasons.
	excessOmitted, refusedOmitted int64

	counts fsm.Counts // the counts that the deletion limits depend on
	// blocked is the number of objects that cannot be copied until a conflicting entry at the
	// destination has been deleted.
	blocked int64
	trash   string // the trash directory; "" if there is none
}

// IsZero reports whether there is nothing to delete, in which case the value is omitted from JSON.
func (d *Deletions) IsZero() bool { return d.counts.ToDelete == 0 && d.Objects == 0 }

// visit counts one key from the source or destination.
func (d *Deletions) visit(k transfer.Preview) {
	if k.OwnCopy {
		d.counts.OwnToDelete++
	}
	switch {
	case k.ToDelete && k.Kept != "":
		d.counts.ToDelete++
		d.Kept++
		if len(d.FirstKept) < maxExamples {
			d.FirstKept = append(d.FirstKept, client.NewKeyError(k.Key, k.Action, k.Kept))
		}
	case k.ToDelete:
		d.add(k.Size)
		d.counts.ToDelete++
		d.trash = k.SavedIn
		if len(d.First) < maxExamples {
			d.First = append(d.First, client.NewKey(k.Key))
		}
	case k.Blocked:
		d.counts.Copied++
		d.blocked++
	case k.Refused || k.Fails:
		d.counts.Failed++
	case k.Action == "copy" || k.Action == "skip":
		d.counts.Copied++
		if k.Present {
			d.counts.Held++
		}
	}
}

// decide applies the deletion limits, under which a pass deletes either all selected objects or
// none. stored is the job's state after earlier passes, or nil.
func (d *Deletions) decide(spec fsm.Spec, stored *fsm.Job) {
	mode := spec.Delete.Mode
	spec.Delete.Mode = conf.DeleteApply // delete.mode plan is checked against the same limits
	pass := fsm.Job{Counts: d.counts, Limits: job.LimitsOf(fsm.Spec{Delete: spec.Delete})}
	if stored != nil {
		pass.Limits.Delete = pass.Limits.Delete.After(stored.HeldFor(&spec))
	}
	d.Refused = pass.SparesAll()
	pass.Limits.Delete.Max, pass.Limits.Delete.Percent = d.counts.ToDelete, 100
	if d.Refused != "" && pass.SparesAll() == "" {
		d.Excess = d.counts.ToDelete
	}
	if d.Refused == "" && mode == conf.DeletePlan {
		d.Refused = onlyPlanned
	}
	if d.First == nil {
		d.First = []client.ObjectKey{}
	}
}

// merge adds the deletions of one bucket to d, unless they exceed the limits, which apply to each
// bucket separately.
func (d *Deletions) merge(more *Deletions) {
	d.Excess = max(d.Excess, more.Excess)
	_, excess, refused := more.ByVerdict()
	d.excessOmitted += excess
	d.refusedOmitted += refused
	if more.IsZero() || more.Refused != "" && more.Refused != onlyPlanned {
		return
	}
	if d.First == nil {
		d.First = []client.ObjectKey{}
	}
	d.Amount.merge(more.Amount)
	d.Kept += more.Kept
	d.counts = d.counts.Add(more.counts)
	d.Refused, d.Uncertain = more.Refused, cmp.Or(d.Uncertain, more.Uncertain)
	d.First = appendUpTo(d.First, more.First, maxExamples)
	d.FirstKept = appendUpTo(d.FirstKept, more.FirstKept, maxExamples)
}

// ByVerdict divides the selected objects of all buckets into those that a pass may delete, those that
// only the limits protect, and those that another check protects.
func (d *Deletions) ByVerdict() (allowed, excess, refused int64) {
	switch {
	case d.Refused == "" || d.Refused == onlyPlanned:
		return d.Objects, d.excessOmitted, d.refusedOmitted
	case d.Excess > 0:
		return 0, d.Objects, 0
	}
	return 0, 0, d.Objects
}

// saved returns the number of objects that would be moved to the trash.
func (d *Deletions) saved() int64 {
	if d.trash == "" || d.Refused != "" {
		return 0
	}
	return d.Objects
}

// Blocked returns the number of objects that cannot be copied until a conflicting entry at the
// destination has been deleted.
func (d *Deletions) Blocked() int64 { return d.blocked }
