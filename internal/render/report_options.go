package render

import (
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// printSkippedKinds names the options that copy the symbolic links and empty directories that a copy
// job skipped.
func (r *Report) printSkippedKinds(p *Printer) {
	var links int64
	if r.Summary != nil {
		links = r.Summary.Filtered[store.ReasonSymlink]
	}
	if r.Type == fsm.TypeCopy && (links > 0 || r.Job.SkippedEmptyDirs) {
		p.Line("")
		PrintSkippedKinds(p, links, r.Job.SkippedEmptyDirs)
	}
}

// PrintSkippedKinds names the options that copy symbolic links and empty directories. links is the
// number of skipped links, and emptyDirs reports whether empty directories were skipped.
func PrintSkippedKinds(p *Printer, links int64, emptyDirs bool) {
	if links > 0 {
		p.Line("%s not copied%s", display.Plural(links, "symlink is", "symlinks are"),
			p.FlagAdvice("; use --links to copy links, or --links=follow to copy their targets"))
		p.Line("  (in a job file, add ?links=keep or ?links=follow to source.url)")
	}
	if emptyDirs {
		p.Line("empty directories are not copied%s",
			p.FlagAdvice("; use --empty-dirs to copy them"))
		p.Line("  (in a job file, add ?empty_dirs=true to source.url)")
	}
}
