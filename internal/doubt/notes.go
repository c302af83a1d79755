package doubt

import (
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// This file words the notes of a verdict, and the concerns of a signed report. They take their number from
// Facts.Count.

func count(n int64, one, many string) *message.Message {
	return message.Count(display.Plural(n, one, many))
}

func objects(n int64) *message.Message { return count(n, "object", "objects") }

func failedObjects(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.failed_objects", "%s could not be copied", objects(f.Count)),
		message.New("remedy.fix_and_run", "fix the cause and run another pass")
}

func bucketsIncomplete(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.buckets_incomplete", "%s failed or did not finish", count(f.Count, "bucket", "buckets")),
		message.New("remedy.fix_and_run", "fix the cause and run another pass")
}

func givenUp(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.given_up", "this report is incomplete: %s abandoned",
			count(f.Count, "range of objects was", "ranges of objects were")),
		message.New("remedy.fix_and_run", "fix the cause and run another pass")
}

func unrecorded(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.unrecorded", "this report is incomplete: %s missing",
			count(f.Count, "record is", "records are")),
		message.New("remedy.run", "run another pass")
}

func bucketsUnrecorded(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.buckets_unrecorded", "this report is incomplete: records are missing for %s",
			count(f.Count, "bucket", "buckets")),
		message.New("remedy.run", "run another pass")
}

func etagMismatches(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.etag_mismatches",
			"%s not match the source's own checksum (multipart ETag), and may be damaged there",
			count(f.Count, "object does", "objects do")),
		message.New("remedy.inspect_objects", "inspect the objects that the job's report names")
}

func deniedRead(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.denied_read", "weaker checks for %s: reading was denied at the destination",
			objects(f.Count)),
		message.New("remedy.check_with_reading", "check them with credentials that may list and read")
}

func deniedList(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.denied_list", "weaker checks for %s: listing was denied at the destination",
			objects(f.Count)),
		message.New("remedy.check_with_reading", "check them with credentials that may list and read")
}

func deadLinks(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.dead_links", "%s could not be downloaded", count(f.Count, "dead link", "dead links")),
		message.New("remedy.dead_links", "find the content elsewhere, or retry the job when it is back")
}

// lossy takes the command that lists the losses from Facts.Detail.
func lossy(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.lossy", "%s some metadata", count(f.Count, "object lacks", "objects lack")),
		message.New("remedy.list_lost", "the command %s lists it", f.Detail)
}

func lateCopies(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.late_copies", "%s still had to be copied after the cutover", objects(f.Count)),
		message.New("remedy.stop_writers", "make sure that nothing writes to the source")
}

func selection(Facts) (text, remedy *message.Message) {
	return message.New("doubt.selection", "the job selects only part of the source"),
		message.New("remedy.keep_rest", "the rest is not covered, so keep it or copy it too")
}

func pointInTime(Facts) (text, remedy *message.Message) {
	return message.New("doubt.point_in_time", "the job copies an earlier state of the source"),
		message.New("remedy.keep_later", "later changes are not covered, so keep them or copy them too")
}

func emptyDirs(Facts) (text, remedy *message.Message) {
	return message.New("doubt.empty_dirs", "empty directories were not copied"),
		message.New("remedy.create_dirs", "create those that applications need")
}

func extra(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.extra", "%s only at the destination: new there, or deleted at the source",
			count(f.Count, "object exists", "objects exist")),
		message.New("remedy.delete_unwanted", "delete those that applications must not see")
}

func leftOut(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.left_out", "%s left out by a filter or another rule",
			count(f.Count, "object was", "objects were")),
		message.New("remedy.copy_needed", "copy those that you need")
}

func emptySource(Facts) (text, remedy *message.Message) {
	return message.New("doubt.empty_source", "the last pass found no objects at the source"),
		message.New("remedy.check_selection", "check the source and the filters")
}

func unproven(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.unproven", "the content of %s is not proven", objects(f.Count)),
		message.New("remedy.check_on_page",
			"once writes have stopped, compare checksums on the job's Verify tab in the web UI; "+
				"the signed report of that check is then the proof, and this report does not include it")
}

func unprovenLocal(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.unproven", "the content of %s is not proven", objects(f.Count)),
		message.New("remedy.check_by_command", "compare both sides with brigade check; "+
			"the signed report of that check is then the proof, and this report does not include it")
}

func ownPolicy(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.own_policy", "%s a public policy that is not known to match the source's",
			count(f.Count, "destination bucket has", "destination buckets have")),
		message.New("remedy.review_policy",
			"review it, because anyone may be able to read objects that are private at the source")
}

func retainedPublic(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.retained_public", "%s objects or versions that the source no longer has",
			count(f.Count, "public destination bucket holds", "public destination buckets hold")),
		message.New("remedy.delete_public", "anyone may be able to read them, so delete those that must be gone")
}

func ownExpiry(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.own_expiry", "%s expiry rules that are not known to match the source's",
			count(f.Count, "destination bucket has", "destination buckets have")),
		message.New("remedy.review_expiry", "review them, because they may delete the copies")
}

func ownRetention(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.own_retention", "%s new objects longer or more strictly than the source does",
			count(f.Count, "destination bucket locks", "destination buckets lock")),
		message.New("remedy.review_retention",
			"review the default retention, because copies may be impossible to delete until their locks end")
}

func policyWithheld(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.policy_withheld",
			"the public policy of %s was not installed, because it would publish data that the source no longer has",
			count(f.Count, "bucket", "buckets")),
		message.New("remedy.install_policy",
			"public reads may fail at the destination until you delete that data and install the policy")
}

func publicACL(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.public_acl", "%s public by an ACL, which was not copied",
			count(f.Count, "bucket is", "buckets are")),
		message.New("remedy.grant_anonymous",
			"anonymous requests fail at the destination until you allow them there")
}

func retainedVersions(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.retained_versions", "%s versions that the source no longer has",
			count(f.Count, "destination bucket keeps", "destination buckets keep")),
		message.New("remedy.delete_unwanted", "delete those that applications must not see")
}

func bucketsVanished(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.buckets_vanished", "%s at the source",
			count(f.Count, "bucket no longer exists", "buckets no longer exist")),
		message.New("remedy.delete_copied",
			"Brigade has not deleted the copied data, so delete it if it must be gone")
}
