package render

import (
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// SavedReplaced reports whether the pass of a move has saved objects in its default backup directory,
// which grows without the user having asked for it.
func (r *Report) SavedReplaced() bool {
	if !r.moves || r.overwrites || r.Summary == nil {
		return false
	}
	for folder := range r.Summary.Saved {
		if strings.HasPrefix(folder, conf.ReplacedDir) {
			return true
		}
	}
	return false
}

// printReplaced prints how much all runs have kept in the default backup directory, and how to stop that.
func (r *Report) printReplaced(p *Printer) {
	if !r.SavedReplaced() {
		return
	}
	if u := r.Replaced; u != nil && u.Objects > 0 {
		amount := display.Plural(u.Objects, "object", "objects") + " (" + display.Bytes(u.Bytes) + ")"
		if u.Partial {
			amount = "at least " + amount
		}
		p.Line("%s now keeps %s, and Brigade never empties it", conf.ReplacedDir, amount)
	}
	p.Line("to replace objects without saving them, move with --overwrite (job key move.overwrite)")
}
