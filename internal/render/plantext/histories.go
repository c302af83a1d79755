package plantext

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/history"
)

// printHistories prints the versions and locks that a job of the given type selects.
func printHistories(out *render.Printer, p *plan.BucketPlan, kind string) {
	s := p.Histories
	if s == nil {
		return
	}
	out.Detail("histories at the source: %s and %s", display.Plural(s.Versions, "version", "versions"),
		display.Plural(s.Markers, "delete marker", "delete markers"))
	if s.Markers > 0 {
		out.Detail("  the numbers of objects include keys whose latest version is a delete marker")
	}
	if kind == fsm.TypeCopy && p.MarkersToCopy > 0 {
		out.Line("%s would be copied; the deletion limits do not apply", display.Plural(p.MarkersToCopy, "delete marker", "delete markers"))
		out.Detail("  a delete marker hides its object at the destination, but the object's versions stay")
	}
	if kind != fsm.TypeCopy || s.Compliance.Versions+s.Governance.Versions+s.LegalHold.Versions == 0 {
		return
	}
	out.Line("would be locked at the destination:")
	row := func(name string, l history.Locked, note string) {
		if l.Versions == 0 {
			return
		}
		until := "the hold is removed"
		if !l.Until.IsZero() {
			until = l.Until.UTC().Format(time.RFC3339) + " at the latest"
		}
		out.Line("  %s  %s, %s, until %s%s", name, display.Plural(l.Versions, "version", "versions"),
			display.Bytes(l.Bytes), until, note)
	}
	row("compliance", s.Compliance, "; this cannot be undone")
	row("governance", s.Governance, "")
	row("legal hold", s.LegalHold, "")
}
