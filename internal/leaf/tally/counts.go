// Package tally counts objects by outcome. Its Counts type is shared by the engine, the state
// machine, the scheduler and reports.
package tally

// Counts holds the numbers of objects and bytes by final outcome. In a command they are deltas, and
// in a job they are totals.
//
// Every processed object is counted in exactly one of Copied, Skipped, Filtered, Vanished, Changed
// and Failed. Found returns their sum, which does not include the other fields.
type Counts struct {
	Listed    int64 `json:"l,omitempty"` // source objects listed by scans, corrected by relist tasks
	Copied    int64 `json:"c,omitempty"`
	Skipped   int64 `json:"s,omitempty"`
	Filtered  int64 `json:"f,omitempty"`
	Vanished  int64 `json:"v,omitempty"`
	Changed   int64 `json:"ch,omitempty"`
	Failed    int64 `json:"x,omitempty"`
	Recovered int64 `json:"r,omitempty"`
	Verified  int64 `json:"ve,omitempty"`
	Extra     int64 `json:"e,omitempty"` // objects that exist only at the destination
	Deleted   int64 `json:"d,omitempty"`
	Lossy     int64 `json:"lo,omitempty"` // copied objects whose metadata could not be fully preserved
	// ToDelete counts the destination-only objects that the job should delete, and Undeleted counts
	// those among them that could not be deleted.
	ToDelete  int64 `json:"do,omitempty" level:"1"`
	Undeleted int64 `json:"ud,omitempty" level:"1"`
	// OwnToDelete counts the objects in ToDelete that are a migration's own unchanged copies. OwnDeleted
	// counts such objects in Deleted, but only for changed keys.
	OwnToDelete int64 `json:"ot,omitempty" level:"5"`
	OwnDeleted  int64 `json:"od,omitempty" level:"5"`
	// Held counts the Copied and Skipped objects that already existed at the destination when the
	// pass reached them.
	Held int64 `json:"h,omitempty" level:"1"`

	// Conflicts counts the objects that differ from the source, but were kept because they were
	// written at the destination since a cutover. Each is also counted in Filtered.
	Conflicts int64 `json:"cf,omitempty" level:"2"`
	// Kept counts the objects that differ from the source, but were kept because of the job keys
	// update or compare, or that a veto of the patterns kept from deletion. Each is also counted in
	// Filtered or Extra.
	Kept int64 `json:"kp,omitempty" level:"3"`
	// ExtraConflicts counts the Conflicts that exist only at the destination. They are in Extra instead
	// of Filtered.
	ExtraConflicts int64 `json:"xc,omitempty" level:"3"`
	// ExtraNew counts the objects in Extra that were written since a cutover, or that a follower has since settled.
	ExtraNew int64 `json:"xn,omitempty" level:"3"`

	// Lines counts the lines read from a job's list of keys or URLs. Each one is also counted in
	// Listed or in one of the next four fields.
	Lines     int64 `json:"ll,omitempty" level:"2"`
	Comments  int64 `json:"lc,omitempty" level:"2"`
	Blanks    int64 `json:"lb,omitempty" level:"2"`
	Headers   int64 `json:"lh,omitempty" level:"2"`
	Continued int64 `json:"lx,omitempty" level:"2"` // continuation lines of multi-line rows in a table

	// EmptyDirs counts the empty directories that the source's listing omitted. It is approximate,
	// because listings read ahead, so only whether it is 0 is reported.
	EmptyDirs int64 `json:"ed,omitempty" level:"2"`

	// Versions and Markers count the versions and delete markers that the destination is known to
	// have, in a job that copies or compares histories. The other counters of such a job count keys.
	Versions int64 `json:"vn,omitempty" level:"2"`
	Markers  int64 `json:"mn,omitempty" level:"2"`
	// VersionsCopied and MarkersCopied count those among them that the pass wrote.
	VersionsCopied int64 `json:"vc,omitempty" level:"2"`
	MarkersCopied  int64 `json:"mc,omitempty" level:"2"`
	// Locked counts the versions whose retention or legal hold was confirmed at the destination.
	Locked int64 `json:"lk,omitempty" level:"2"`
	// Revived counts the versions that were erased at the source, and that applications could read again
	// if they went back to the destination.
	Revived int64 `json:"rv,omitempty" level:"7"`
	// Surplus counts the entries of such histories that only the destination has, and Omitted the delete
	// markers that it does not store.
	Surplus int64 `json:"vs,omitempty" level:"2"`
	Omitted int64 `json:"mo,omitempty" level:"2"`

	// Moved counts the Copied and Skipped objects that a move has deleted from the source, and Unmoved
	// those that it had to leave there. BytesFreed is the size of the Moved objects.
	Moved      int64 `json:"mv,omitempty" level:"3"`
	Unmoved    int64 `json:"um,omitempty" level:"3"`
	BytesFreed int64 `json:"bv,omitempty" level:"3"`
	// Stayed counts the Copied and Skipped directories that a move rightly left at the source, for
	// example because they hold excluded objects.
	Stayed int64 `json:"sy,omitempty" level:"4"`
	// Sighted counts the records that say what has become of an object that was moved to the destination.
	Sighted int64 `json:"sg,omitempty" level:"5"`
	// Withheld counts the Extra objects that were not deleted because a move to the destination was at work.
	Withheld int64 `json:"wh,omitempty" level:"5"`
	// Contested counts the job's own copies that were not deleted because another job may need their keys.
	Contested int64 `json:"ct,omitempty" level:"6"`
	// RetryMissed counts the failed keys after whose retry only a new listing can show that nothing is
	// missing: those that were gone, perhaps by a rename, and directories that may not have been listed.
	RetryMissed int64 `json:"rm,omitempty" level:"7"`
	// ETagMismatches counts the copies, of any pass, whose data did not match the source's multipart ETag.
	ETagMismatches int64 `json:"em,omitempty" level:"7"`
	// DeniedRead and DeniedList count the Copied and Skipped objects that were checked less thoroughly
	// because the destination denies reading or listing.
	DeniedRead int64 `json:"dr,omitempty" level:"7"`
	DeniedList int64 `json:"dl,omitempty" level:"7"`
	// DeadLinks counts the Vanished objects of a URL list that a retry can request again.
	DeadLinks int64 `json:"dk,omitempty" level:"7"`

	BytesListed  int64 `json:"bl,omitempty"`
	BytesFound   int64 `json:"bf,omitempty"`
	BytesCopied  int64 `json:"bc,omitempty"`
	BytesSkipped int64 `json:"bs,omitempty"`
	BytesMoved   int64 `json:"bm,omitempty"` // bytes sent to the destination, including failed attempts
}

// Found returns the number of objects that have a final outcome.
func (c Counts) Found() int64 {
	return c.Copied + c.Skipped + c.Filtered + c.Vanished + c.Changed + c.Failed
}

// Add returns the sum of c and d.
func (c Counts) Add(d Counts) Counts { return c.plus(d, 1) }

// Sub returns c minus d.
func (c Counts) Sub(d Counts) Counts { return c.plus(d, -1) }

func (c Counts) plus(d Counts, sign int64) Counts {
	c.Listed += sign * d.Listed
	c.Copied += sign * d.Copied
	c.Skipped += sign * d.Skipped
	c.Filtered += sign * d.Filtered
	c.Vanished += sign * d.Vanished
	c.Changed += sign * d.Changed
	c.Failed += sign * d.Failed
	c.Recovered += sign * d.Recovered
	c.Verified += sign * d.Verified
	c.Extra += sign * d.Extra
	c.Deleted += sign * d.Deleted
	c.Lossy += sign * d.Lossy
	c.ToDelete += sign * d.ToDelete
	c.Undeleted += sign * d.Undeleted
	c.OwnToDelete += sign * d.OwnToDelete
	c.OwnDeleted += sign * d.OwnDeleted
	c.Held += sign * d.Held
	c.Conflicts += sign * d.Conflicts
	c.Kept += sign * d.Kept
	c.ExtraConflicts += sign * d.ExtraConflicts
	c.ExtraNew += sign * d.ExtraNew
	c.Lines += sign * d.Lines
	c.Comments += sign * d.Comments
	c.Blanks += sign * d.Blanks
	c.Headers += sign * d.Headers
	c.Continued += sign * d.Continued
	c.EmptyDirs += sign * d.EmptyDirs
	c.Versions += sign * d.Versions
	c.Markers += sign * d.Markers
	c.VersionsCopied += sign * d.VersionsCopied
	c.MarkersCopied += sign * d.MarkersCopied
	c.Locked += sign * d.Locked
	c.Surplus += sign * d.Surplus
	c.Omitted += sign * d.Omitted
	c.Revived += sign * d.Revived
	c.Moved += sign * d.Moved
	c.Unmoved += sign * d.Unmoved
	c.Stayed += sign * d.Stayed
	c.Sighted += sign * d.Sighted
	c.Withheld += sign * d.Withheld
	c.Contested += sign * d.Contested
	c.RetryMissed += sign * d.RetryMissed
	c.ETagMismatches += sign * d.ETagMismatches
	c.DeniedRead += sign * d.DeniedRead
	c.DeniedList += sign * d.DeniedList
	c.DeadLinks += sign * d.DeadLinks
	c.BytesFreed += sign * d.BytesFreed
	c.BytesListed += sign * d.BytesListed
	c.BytesFound += sign * d.BytesFound
	c.BytesCopied += sign * d.BytesCopied
	c.BytesSkipped += sign * d.BytesSkipped
	c.BytesMoved += sign * d.BytesMoved
	return c
}

// Beyond subtracts d from the deltas in c. Unlike Sub, it clamps each counter between zero and its
// value in c, so that the counter never changes sign.
func (c Counts) Beyond(d Counts) Counts {
	rest := func(all, taken int64) int64 { return min(max(all-taken, min(all, 0)), max(all, 0)) }
	c.Listed = rest(c.Listed, d.Listed)
	c.Copied = rest(c.Copied, d.Copied)
	c.Skipped = rest(c.Skipped, d.Skipped)
	c.Filtered = rest(c.Filtered, d.Filtered)
	c.Vanished = rest(c.Vanished, d.Vanished)
	c.Changed = rest(c.Changed, d.Changed)
	c.Failed = rest(c.Failed, d.Failed)
	c.Recovered = rest(c.Recovered, d.Recovered)
	c.Verified = rest(c.Verified, d.Verified)
	c.Extra = rest(c.Extra, d.Extra)
	c.Deleted = rest(c.Deleted, d.Deleted)
	c.Lossy = rest(c.Lossy, d.Lossy)
	c.ToDelete = rest(c.ToDelete, d.ToDelete)
	c.Undeleted = rest(c.Undeleted, d.Undeleted)
	c.OwnToDelete = rest(c.OwnToDelete, d.OwnToDelete)
	c.OwnDeleted = rest(c.OwnDeleted, d.OwnDeleted)
	c.Held = rest(c.Held, d.Held)
	c.Conflicts = rest(c.Conflicts, d.Conflicts)
	c.Kept = rest(c.Kept, d.Kept)
	c.ExtraConflicts = rest(c.ExtraConflicts, d.ExtraConflicts)
	c.ExtraNew = rest(c.ExtraNew, d.ExtraNew)
	c.Lines = rest(c.Lines, d.Lines)
	c.Comments = rest(c.Comments, d.Comments)
	c.Blanks = rest(c.Blanks, d.Blanks)
	c.Headers = rest(c.Headers, d.Headers)
	c.Continued = rest(c.Continued, d.Continued)
	c.EmptyDirs = rest(c.EmptyDirs, d.EmptyDirs)
	c.Versions = rest(c.Versions, d.Versions)
	c.Markers = rest(c.Markers, d.Markers)
	c.VersionsCopied = rest(c.VersionsCopied, d.VersionsCopied)
	c.MarkersCopied = rest(c.MarkersCopied, d.MarkersCopied)
	c.Locked = rest(c.Locked, d.Locked)
	c.Surplus = rest(c.Surplus, d.Surplus)
	c.Omitted = rest(c.Omitted, d.Omitted)
	c.Revived = rest(c.Revived, d.Revived)
	c.Moved = rest(c.Moved, d.Moved)
	c.Unmoved = rest(c.Unmoved, d.Unmoved)
	c.Stayed = rest(c.Stayed, d.Stayed)
	c.Sighted = rest(c.Sighted, d.Sighted)
	c.Withheld = rest(c.Withheld, d.Withheld)
	c.Contested = rest(c.Contested, d.Contested)
	c.RetryMissed = rest(c.RetryMissed, d.RetryMissed)
	c.ETagMismatches = rest(c.ETagMismatches, d.ETagMismatches)
	c.DeniedRead = rest(c.DeniedRead, d.DeniedRead)
	c.DeniedList = rest(c.DeniedList, d.DeniedList)
	c.DeadLinks = rest(c.DeadLinks, d.DeadLinks)
	c.BytesFreed = rest(c.BytesFreed, d.BytesFreed)
	c.BytesListed = rest(c.BytesListed, d.BytesListed)
	c.BytesFound = rest(c.BytesFound, d.BytesFound)
	c.BytesCopied = rest(c.BytesCopied, d.BytesCopied)
	c.BytesSkipped = rest(c.BytesSkipped, d.BytesSkipped)
	c.BytesMoved = rest(c.BytesMoved, d.BytesMoved)
	return c
}

// Within reports whether every counter is in the range [low, high].
func (c Counts) Within(low, high int64) bool {
	for _, n := range []int64{
		c.Listed, c.Copied, c.Skipped, c.Filtered, c.Vanished, c.Changed, c.Failed, c.Recovered, c.Verified, c.Extra, c.Deleted, c.Lossy, c.ToDelete,
		c.Undeleted, c.Held, c.BytesListed, c.BytesFound, c.BytesCopied, c.BytesSkipped, c.BytesMoved,
		c.Lines, c.Comments, c.Blanks, c.Headers, c.Continued, c.EmptyDirs, c.Conflicts, c.Kept, c.ExtraConflicts,
		c.Versions, c.Markers, c.VersionsCopied, c.MarkersCopied, c.Locked, c.Surplus, c.Omitted, c.ExtraNew, c.Revived,
		c.Moved, c.Unmoved, c.Stayed, c.Sighted, c.Withheld, c.Contested, c.BytesFreed, c.OwnToDelete, c.OwnDeleted,
		c.RetryMissed, c.ETagMismatches, c.DeniedRead, c.DeniedList, c.DeadLinks,
	} {
		if n < low || n > high {
			return false
		}
	}
	return true
}
