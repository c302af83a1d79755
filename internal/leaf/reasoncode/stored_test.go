package reasoncode

import "testing"

// The texts are those of release 0.8.0.
func TestStoredTextIsRead(t *testing.T) {
	object := func(_, text string) Set { return OfObject(text) }
	for _, c := range []struct {
		read       func(codes, text string) Set
		text, want string
	}{
		{OfError, "source s3://b/: wrong signature (SignatureDoesNotMatch); check the secret key", "wrong_keys wrong_secret"},
		{OfError, "source s3://b/: (InvalidAccessKeyId); check the access key and the secret key", "unknown_access_key wrong_keys"},
		{OfError, "source kodo://b/: bad token (401); check the access key and the secret key", "wrong_keys"},
		{OfError, `get "a b": wrong signature (SignatureDoesNotMatch); check the secret key`, ""},
		{OfError, "Access Denied; name a bucket, as in NAME:BUCKET, or grant the permission to list buckets", "bucket_list_denied"},
		{OfError, "buckets cannot be listed", "no_bucket_list"},
		{OfJob, "the pass was abandoned", "abandoned"},
		{OfJob, "3 objects failed, 0 ranges were given up", ""},
		{OfJob, "0 objects failed, 10 ranges were given up", "ranges_abandoned"},
		{OfJob, "1 key range abandoned", "ranges_abandoned"},
		{OfJob, "waiting for 1 archived object to be restored; next check at 2026-01-01T00:00:00Z", "restoring"},
		{OfJob, "nothing was deleted: 5 objects would go, more than delete.max: 2", "delete_limit"},
		{OfJob, "nothing was deleted: 5 deletions in 24 hours would exceed delete.max: 2", "delete_limit delete_window"},
		{OfJob, "nothing was deleted: the source has no object that the job is about", ""},
		{OfJob, "1 object failed; nothing was deleted: 5 objects would go, more than delete.max: 2", ""},
		{OfSetting, "not requested, and the bucket already existed", "bucket_existed not_requested"},
		{OfSetting, "not requested, and the bucket may not be the one that this job created", "not_requested owner_unknown"},
		{OfSetting, "the bucket already existed, and only the source has it", "addable bucket_existed"},
		{OfSetting, "it is the policy from before writes were stopped; grants public access", "public reverted"},
		{OfSetting, "cannot read it at the source: denied", "source_unreadable"},
		{OfSetting, "cannot read it at the destination: denied", "destination_unreadable"},
		{OfSetting, "the destination rejected it: not supported for this bucket", ""},
		{object, "the history differs at the destination: x; run the job with migration.hide_newer=true", "history_differs newer_entry"},
		{object, "source: delete: the listing is now empty, so nothing will be deleted from the destination", "source_empty"},
	} {
		if got := Join(c.read("", c.text)...); got != c.want {
			t.Errorf("the codes of %q are %q, want %q", c.text, got, c.want)
		}
	}
}

func TestValuesOverrideText(t *testing.T) {
	if got := OfSetting("differs from_a_later_release", "not requested"); !got.Has(Differs) || got.Has(NotRequested) {
		t.Errorf("OfSetting() = %v, want only the given codes", got)
	}
	for _, c := range []struct{ side, text, want string }{
		{"destination", "source s3://b/: denied", "destination"},
		{"", "source s3://b/: denied", "source"},
		{"", "destination s3://b/: denied", "destination"},
		{"", "destination: put \"a\": denied", "destination"},
		{"", "none of the 2 nodes can run the job", ""},
	} {
		if got := SideOfError(c.side, c.text); got != c.want {
			t.Errorf("SideOfError(%q, %q) = %q, want %q", c.side, c.text, got, c.want)
		}
	}
}
