// Package failure holds the names and the usual remedies of the classes of failed objects. Text for people
// shows the name. JSON, records and metrics have the class itself, which never changes.
package failure

import (
	"maps"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// Classes returns the classes that have a name, in sorted order.
func Classes() []string { return slices.Sorted(maps.Keys(rows())) }

// Name returns the name of a class, in lower case. A class from a later release is its own name.
func Name(class string) *message.Message {
	if r, known := rows()[class]; known {
		return r.name
	}
	return &message.Message{Text: class}
}

// Remedy returns the usual remedy for a class, in whole sentences.
func Remedy(class string) *message.Message {
	if r, known := rows()[class]; known {
		return r.remedy
	}
	return message.New("class.unknown.remedy", "Resolve the problem that the error names, then retry.")
}

type row struct{ name, remedy *message.Message }

// rows builds the table on first use, which keeps the start of a command fast.
var rows = sync.OnceValue(func() map[string]row {
	return map[string]row{
		"transient": {
			message.New("class.transient", "transient error"),
			message.New("class.transient.remedy", "Check the network and the status of the store, then retry."),
		},
		"throttled": {
			message.New("class.throttled", "throttled"),
			message.New("class.throttled.remedy", "Lower the requests per second under Limits, then retry."),
		},
		"auth": {
			message.New("class.auth", "access denied"),
			message.New("class.auth.remedy", "Correct the credentials or grant the missing permission, then retry."),
		},
		"not found": {
			message.New("class.not_found", "not found"),
			message.New("class.not_found.remedy",
				"Check that the objects exist and that no lifecycle rule aborts uploads, then retry."),
		},
		"permanent": {
			message.New("class.permanent", "permanent error"),
			message.New("class.permanent.remedy",
				"Resolve the problem that the error names, or exclude these keys from the job, then retry."),
		},
		"precondition": {
			message.New("class.precondition", "concurrent change"),
			message.New("class.precondition.remedy", "Stop other programs from writing these keys, then retry."),
		},
		"full": {
			message.New("class.full", "destination full"),
			message.New("class.full.remedy",
				"Free space at the destination, raise its quota or make it writable, then retry."),
		},
		"config": {
			message.New("class.config", "configuration error"),
			message.New("class.config.remedy",
				"Check the endpoint, region, bucket, TLS settings and clock, then retry."),
		},
		"mismatch": {
			message.New("class.mismatch", "content mismatch"),
			message.New("class.mismatch.remedy",
				"Follow the advice in the error, if any. Otherwise retry, and then check the source object and any proxy in between."),
		},
		"changed": {
			message.New("class.changed", "changed while being read"),
			message.New("class.changed.remedy", "Wait until the objects are no longer being written, then retry."),
		},
		"archived": {
			message.New("class.archived", "archived"),
			message.New("class.archived.remedy",
				"Restore the objects and retry, or set the job key archived to restore or skip."),
		},
		"listing": {
			message.New("class.listing", "inconsistent listing"),
			message.New("class.listing.remedy",
				"Retry. If the store lists keys out of order, add list_order=none to its URL."),
		},
		"blocked": {
			message.New("class.blocked", "blocked by a file or directory"),
			message.New("class.blocked.remedy",
				"Remove the file or directory that is in the way at the destination, then retry."),
		},
		"erased": {
			message.New("class.erased", "removed at the destination"),
			message.New("class.erased.remedy",
				"Delete these objects at the source, or upload them there again, then retry."),
		},
		"postponed": {
			message.New("class.postponed", "waiting delete marker"),
			message.New("class.postponed.remedy", "Resolve the other failures, then retry."),
		},
		"segment lost": {
			message.New("class.segment_lost", "key list lost"),
			message.New("class.segment_lost.remedy",
				"Bring the missing nodes back and retry, or restart the job from scratch."),
		},
		"dead-link": {
			message.New("class.dead_link", "dead link"),
			message.New("class.dead_link.remedy",
				"Retry when the server has these URLs again. Dead links fail the job unless filter.keys_required is false."),
		},
		"invalid-line": {
			message.New("class.invalid_line", "invalid line"),
			message.New("class.invalid_line.remedy",
				"Correct these lines. Then repeat the command or, on a cluster, add a new job with the corrected list."),
		},
		"bucket": {
			message.New("class.bucket", "failed bucket"),
			message.New("class.bucket.remedy", "Open each of these buckets to see its problem."),
		},
		"missing": {
			message.New("class.missing", "missing"),
			message.New("class.missing.remedy",
				"Copy these objects again, unless they were deleted on purpose. The copy job's Verify tab shows how."),
		},
		"differs": {
			message.New("class.differs", "differs"),
			message.New("class.differs.remedy",
				"If the source is correct, replace these objects. The copy job's Verify tab shows how."),
		},
	}
})
