package importjob

import (
	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/cmd/internal/job"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
)

// Deletions are what a survey found to delete.
type Deletions struct {
	Portion
	First   []api.ObjectKey `json:"first"`             // at most maxPlanned
	Refused string          `json:"refused,omitempty"` // why the pass would delete none of them

	counts fsm.Counts // as far as the bounds go by them
	trash  string     // the folder that would get them; "" for none
}

// IsZero reports whether there is nothing to delete, which JSON leaves out.
func (d *Deletions) IsZero() bool { return d.Objects == 0 }

// visit counts one key of either side.
func (d *Deletions) visit(k transfer.Preview) {
	switch {
	case k.ToDelete:
		d.add(k.Size)
		d.counts.ToDelete++
		d.trash = k.SavedIn
		if len(d.First) < maxPlanned {
			d.First = append(d.First, api.NewKey(k.Key))
		}
	case k.Action == "copy" || k.Action == "skip":
		d.counts.Copied++
		if k.Present {
			d.counts.Held++
		}
	}
}

// decide applies the rule by which a pass deletes all or nothing.
func (d *Deletions) decide(spec fsm.DeleteSpec) {
	mode := spec.Mode
	spec.Mode = conf.DeleteApply // a plan is held against the same bounds
	pass := fsm.Job{Counts: d.counts, Limits: job.LimitsOf(fsm.Spec{Delete: spec})}
	if d.Refused = pass.SparesAll(); d.Refused == "" && mode == conf.DeletePlan {
		d.Refused = "delete.mode is plan"
	}
}

// saved is how many objects would go to the trash.
func (d *Deletions) saved() int64 {
	if d.trash == "" || d.Refused != "" {
		return 0
	}
	return d.Objects
}

func (d *Deletions) write(out *term.Printer) {
	if d.IsZero() {
		return
	}
	verdict := "would be deleted"
	if d.Refused != "" {
		verdict = "to delete, but the pass would delete nothing (" + d.Refused + ")"
	}
	out.Line("%s, %s %s:", term.Count(d.Objects, "object", "objects"), term.Bytes(d.Bytes), verdict)
	for _, k := range d.First {
		out.Line("  %s", term.Printable(k.Key))
	}
	term.PrintMore(out, d.Objects-int64(len(d.First)))
}
