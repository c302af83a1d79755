package render

import (
	"slices"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// PrintNoSpaceFreed prints a notice for a move, if leftBehind shows that its source keeps versions.
func PrintNoSpaceFreed(p *Printer, leftBehind []string) {
	if slices.Contains(leftBehind, store.FeatureVersions.Names()[0]) {
		p.Line("the source keeps versions, so moving frees no space until a lifecycle rule removes them")
	}
}

// printMoves prints how many objects a move has deleted from the source, and why others were
// not moved.
func (r *Report) printMoves(p *Printer) {
	o := r.Job.Objects
	if o.Moved > 0 {
		p.Line("")
		p.Line("%s (%s) deleted from the source", display.Plural(o.Moved, "object", "objects"), display.Bytes(r.Job.Bytes.Freed))
		PrintNoSpaceFreed(p, r.Job.LeftBehind)
	}
	if o.Unmoved > 0 && r.Summary != nil {
		printReasons(p, "reasons why objects were not moved:", r.Summary.UnmovedFor, r.Summary.Unmoved.Count)
	}
}
