package render

import (
	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// printChecks prints how many of the copied objects passed each kind of verification. A check that
// applied to no object gets the reason instead of a count of zero, which would read like a failure.
func (r *Report) printChecks(p *Printer) {
	defer r.printDenied(p) // also if nothing was copied
	e := r.Summary
	if e == nil || e.Copied == 0 {
		return
	}
	of := display.Plural(e.Copied, "copied object", "copied objects")
	row := func(name string, n int64, meaning, whyNone string) {
		if n == 0 {
			p.Line("  %-16s not applicable: %s", name, whyNone)
			return
		}
		p.Line("  %-16s %s of %s: %s", name, humanize.Comma(n), of, meaning)
	}
	p.Line("")
	p.Line("verification:")
	const matches = "the data read matches the source's checksum"
	if e.SourceChecked == 0 && e.ETagMismatch.Count > 0 {
		p.Line("  %-16s 0 of %s: %s", "source checksum", of, matches)
	} else {
		row("source checksum", e.SourceChecked, matches,
			r.whyNoChecksums("the source reported none that could be compared with the data read"))
	}
	markers := r.Job.Versions != nil && r.Job.Versions.MarkersCopied > 0 && e.SourceChecked < e.Copied
	if markers {
		p.Line("  %-16s a key that gained only a delete marker counts as copied, but has no data to check", "")
	}
	if r.HashedBefore {
		row("hashed", e.Hashed, "hashed before writing, but not read back", r.whyNoChecksums("there was no content to hash"))
	} else {
		if e.Sent > 0 {
			row("upload verified", e.Sent, "the destination's checksum, or the data read back, matches the data sent", "")
			if markers {
				p.Line("  %-16s for a key that gained only a delete marker, no data was sent; its history was compared instead", "")
			}
		}
		if e.Sent < e.Copied {
			row("not verified", e.Copied-e.Sent, "no checksum confirmed the upload; run a verify job to compare them", "")
		}
	}
	whyUnlisted := "the objects were copied with verify: none"
	if e.Denied.Unlisted > 0 {
		whyUnlisted = "the destination denied listing"
	} else if r.Job.Objects.Moved+r.Job.Objects.Unmoved > 0 {
		whyUnlisted = "a move does not look for the objects that it renames or hands off"
	}
	row("listed", e.Listed, "found in the destination's listing after the copy", whyUnlisted)
	PrintMatchRows(p, WholeGETHeading, audit.WholeGETRows(e.WholeGET))
}

// printDenied prints how many objects were checked less thoroughly for lack of a permission.
func (r *Report) printDenied(p *Printer) {
	if r.Summary == nil || r.Summary.Denied == (client.Denied{}) {
		return
	}
	PrintMatchRows(p, DeniedHeading, audit.DeniedRows(r.Summary.Denied))
	p.Line("for the usual checks, allow listing and reading at the destination (in S3, s3:ListBucket and s3:GetObject)")
	if r.Summary.Denied.ListedTime > 0 {
		p.Line("later passes may skip the objects that were compared by time; to check them, run once with --set compare=checksum")
	}
}

// whyNoChecksums returns why no copied object was checked by a checksum of the data read. It returns
// otherwise unless the reason is the way that the job ran.
func (r *Report) whyNoChecksums(otherwise string) string {
	switch {
	case r.Verify == "none" || r.Verify == "size":
		return "the job has verify: " + r.Verify
	case r.Job.Objects.Recovered == r.Job.Objects.Copied:
		return "an interrupted run wrote the objects, and its checks were not recorded"
	case r.HashedBefore && r.Summary.Hashed > 0:
		return otherwise // a reflink moves no data, but it is read and hashed
	case r.Job.Bytes.Moved == 0 && r.Job.Bytes.Copied > 0:
		return "the store copied the objects itself, so Brigade read no data"
	}
	return otherwise
}
