package report

import (
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
)

// legacyPhrase adds the Chinese of release 0.7.0 to an English text.
func legacyPhrase(english string) phrase {
	return phrase{english, catalog.Legacy.Text(Chinese, english)}
}

// legacyConcernTexts is storedConcernTexts as of release 0.7.0. It must not change; see legacy.go.
var legacyConcernTexts = map[string]phrase{
	"doubt":       legacyPhrase("The copy is not proven."),
	"obstacle":    legacyPhrase("An obstacle keeps the migration from finishing."),
	"canceled":    legacyPhrase("The job was canceled."),
	"paused":      legacyPhrase("The job is paused."),
	"differences": legacyPhrase("A comparison found differences."),
	"failed":      legacyPhrase("The last pass failed."),
	"unfinished":  legacyPhrase("A full comparison has yet to finish."),
	"outdated": legacyPhrase(
		"The job or its stores changed after the last comparison began. Run another pass."),
	"no_events": legacyPhrase("Changes at the source would go unnoticed."),
	"gap":       legacyPhrase("Changes at the source may have been missed."),
	"stuck":     legacyPhrase("Some changes keep failing, or await approval."),
	"pending":   legacyPhrase("Some changes have not been copied yet."),
	"conflicts": legacyPhrase(
		"Some objects differ, and were kept because they may have been written since the cutover. Review them."),
	"kept_by_option": legacyPhrase(
		"Some objects differ, and the job's options do not allow overwriting them."),
	"kept_by_patterns": legacyPhrase(
		"Some objects were not deleted, because the patterns have more than one possible meaning."),
	"unmoved":      legacyPhrase("Some of the selected objects were not moved."),
	"not_compared": legacyPhrase("Objects that were already at the destination were not compared."),

	"failed_objects": legacyPhrase("$1 {object|objects} could not be copied."),
	"check_failed":   legacyPhrase("The final check found differences, or did not finish."),
	"buckets_incomplete": legacyPhrase(
		"$1 {bucket|buckets} failed or did not finish."),
	"buckets_unrecorded": legacyPhrase(
		"This report is incomplete: records are missing for $1 {bucket|buckets}."),
	"unrecorded": legacyPhrase("This report is incomplete: $1 {record is|records are} missing."),
	"given_up": legacyPhrase(
		"This report is incomplete: $1 {range of objects was|ranges of objects were} abandoned."),

	"not_switched": legacyPhrase(
		"Nobody has confirmed yet that applications use the destination."),
	"late_copies": legacyPhrase(
		"$1 {object|objects} still had to be copied after the cutover. Make sure that nothing writes to the source."),
	"left_out": legacyPhrase("$1 {object was|objects were} left out by a filter or another rule."),
	"selection": legacyPhrase(
		"The job selects only part of the source. The rest is not covered."),
	"point_in_time": legacyPhrase(
		"The job copies an earlier state of the source. Later changes are not covered."),
	"no_objects": legacyPhrase("The last pass found no objects at the source."),
	"empty_dirs": legacyPhrase("Empty directories were not copied."),
	"unproven": legacyPhrase(
		"The content of $1 {object|objects} is not proven. Once writes have stopped, compare checksums on the job's " +
			"Verify tab in the web UI. The signed report of that check is then the proof; this report does not include it."),
	"unproven_local": legacyPhrase(
		"The content of $1 {object|objects} is not proven. Compare both sides with brigade check. " +
			"The signed report of that check is then the proof; this report does not include it."),
	"etag_mismatches": legacyPhrase(
		"$1 {object does|objects do} not match the source's own checksum (multipart ETag), and may be damaged there."),
	"denied_read": legacyPhrase(
		"Weaker checks for $1 {object|objects}: reading was denied at the destination."),
	"denied_list": legacyPhrase(
		"Weaker checks for $1 {object|objects}: listing was denied at the destination."),
	"lossy": legacyPhrase(
		"$1 {object lacks|objects lack} some metadata. The command $2 lists it."),
	"extra": legacyPhrase(
		"$1 {object exists|objects exist} only at the destination: new there, or deleted at the source."),

	leftbehind.RiskOwnPolicy: legacyPhrase(
		"$1 destination {bucket has|buckets have} a public policy that is not known to match the source's. " +
			"Anyone may be able to read objects that are private at the source."),
	leftbehind.RiskRetainedPublic: legacyPhrase(
		"$1 public destination {bucket holds|buckets hold} objects or versions that the source no longer has. Anyone may be able to read them."),
	leftbehind.RiskOwnExpiry: legacyPhrase(
		"$1 destination {bucket has|buckets have} expiry rules that are not known to match the source's. They may delete the copies."),
	leftbehind.RiskOwnRetention: legacyPhrase(
		"$1 destination {bucket locks|buckets lock} new objects longer or more strictly than the source does. " +
			"Copies may be impossible to delete until their locks end."),
	leftbehind.RiskPolicyWithheld: legacyPhrase(
		"The public policy of $1 {bucket|buckets} was not installed, because it would publish data that the source no longer has. " +
			"Public reads may fail at the destination."),
	leftbehind.RiskRetainedVersions: legacyPhrase(
		"$1 destination {bucket keeps|buckets keep} versions that the source no longer has."),
	leftbehind.RiskVanished: legacyPhrase(
		"$1 {bucket no longer exists|buckets no longer exist} at the source. Brigade has not deleted the copied data."),
}
