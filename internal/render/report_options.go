package render

import (
	"cmp"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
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
	skipped := links > 0 || r.Job.SkippedEmptyDirs
	if r.Type != fsm.TypeCopy || !skipped {
		return
	}
	p.Line("")
	if r.Runner == Cluster {
		r.printSourceOptions(p, links)
	} else {
		PrintSkippedKinds(p, links, r.Job.SkippedEmptyDirs)
	}
}

// printSourceOptions is PrintSkippedKinds for a cluster's job. Such a job takes no flags, and its source
// can be changed only before a first pass.
func (r *Report) printSourceOptions(p *Printer, links int64) {
	if links > 0 {
		p.Line("%s not copied; add ?links=keep to source.url to copy links, or ?links=follow to copy their targets",
			display.Plural(links, "symlink is", "symlinks are"))
	}
	if r.Job.SkippedEmptyDirs {
		p.Line("empty directories are not copied; add ?empty_dirs=true to source.url to copy them")
	}
	id := cmp.Or(r.Job.Parent, r.Job.ID)
	p.Line("  to change source.url, run %s, then %s, then %s",
		cmdline.New("ctl redo", id).With("--paused"), cmdline.New("ctl edit", id), cmdline.New("ctl continue", id))
	p.Line("  (join the options of a URL with &, as in ?links=keep&empty_dirs=true)")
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
