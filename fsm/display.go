package fsm

import "regexp"

// rewording replaces one phrase of a stored reason. The replacement may refer to submatches.
type rewording struct {
	stored func() *regexp.Regexp
	shown  string
}

func reword(stored, shown string) rewording { return rewording{lazyRegexp(stored), shown} }

// rewordings covers the reasons that Apply generates. The entries are applied in order.
var rewordings = []rewording{
	// A parent's reason quotes that of a bucket after a colon.
	reword(`(^|: )(\d+) objects failed, 0 ranges were given up`, "$1$2 objects failed"),
	reword(`(^|: )0 objects failed, (\d+) ranges were given up`, "$1$2 key ranges abandoned"),
	reword(`(^|: )(\d+) objects failed, (\d+) ranges were given up`, "$1$2 objects failed, $3 key ranges abandoned"),
	reword(`(^|; )(\d+ (?:other )?objects failed)`, "$1$2"),
	reword(`, (\d+) of these are not recorded and need another pass`,
		" (another pass is needed, because $1 of the ranges could not be recorded)"),
	reword(`; (\d+) objects changed while they were read, and need another pass`,
		"; $1 objects changed while being read, so another pass is needed"),
	reword(`^waiting for (\d+) archived objects to be restored, looked for again at `,
		"waiting for $1 archived objects to be restored; next check at "),
	reword(`^the source lists nothing any more, where it listed (\d+) objects before; nothing was changed at the destination`,
		"the source is now empty, but previously had $1 objects; the destination was not changed"),
	reword(`^the list has 1 dead links;`, "the list has 1 dead link;"),
	// Such an object may no longer be at the source.
	reword(`(\d+ objects were|1 object was) not deleted from the source`, "$1 not moved"),
	reword(`^started afresh, to begin when it is continued$`, "restarted from scratch; resume the job to start it"),
	reword(`^pass (\d+) could not begin: `, "pass $1 could not start: "),
	reword(`^listings disagree: (\d+) objects of (\d+) bytes in the scan, (\d+) of (\d+) when worked through, (\d+) of (\d+) in a third$`,
		"listings disagree in keys, sizes or ETags: the first had $1 objects ($2 bytes), the second $3 objects ($4 bytes) and the third $5 objects ($6 bytes); "+
			"the source may be changing, so run another pass, if possible with writes stopped"),

	reword(`(\d+) objects were found and (\d+) are listed`, "found $1 objects to delete, but the deletion list has $2"),
	reword(`the pass has failures, so what it found is not certain`,
		"the pass had failures, so the list of objects to delete is unreliable"),
	reword(`the source has no object that the job is about`, "the job selects no objects at the source"),
	reword(`(\d+) objects would go, more than delete\.max: (\d+)`, "$1 objects would be deleted, which exceeds the delete.max limit of $2"),
	// If objects are left out of the baseline, "3 of 3" would read as if the destination were emptied.
	reword(`(\d+) of (\d+) objects at the destination would go, more than delete\.max_share: ([^%]+%)(; \d+ more do not count)`,
		"$1 objects would be deleted, which exceeds the delete.max_share limit of $3 of $2 counted objects$4"),
	reword(`(\d+) objects at the destination would go, more than delete\.max_share: ([^%]+%)`,
		"$1 objects at the destination would be deleted, which exceeds the delete.max_share limit of $2"),
	reword(`; (\d+) more do not count, because they were copied by passes whose deletions were not carried out`,
		"; $1 other objects would stay, but the limit ignores copies made while deletions were pending"),
	reword(`; (\d+) more do not count, because the restored snapshot did not know them`,
		"; $1 other objects would stay, but the limit ignores objects unknown to the restored snapshot"),
	reword(`(\d+) objects could not be deleted, and need another pass`, "$1 objects could not be deleted, so another pass is needed"),
	reword(`(\d+) objects were deleted, and no more: `, "deletion stopped after $1 objects: "),
}

// pluralOfOne matches a plural noun that follows a count of one.
var pluralOfOne = lazyRegexp(`\b(1 (?:(?:other |archived |counted )?object|key range|byte))s`)

// DisplayReason returns the text to show to users for a reason stored in a Job, LostRange or Notice.
// Text that Apply did not generate is returned unchanged.
//
// The stored text itself can never be reworded, because every version must compute the same state
// from the same log. Change the wording here instead.
func DisplayReason(stored string) string {
	if stored == "" {
		return "" // A job that succeeds need not compile the rewordings.
	}
	text := stored
	for _, r := range rewordings {
		text = r.stored().ReplaceAllStringFunc(text, func(phrase string) string {
			return pluralOfOne().ReplaceAllString(r.stored().ReplaceAllString(phrase, r.shown), "$1")
		})
	}
	return text
}
