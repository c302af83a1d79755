// Package reasoncode defines the codes that accompany a reason, so that no decision depends on its
// wording. For a reason that was stored or sent without codes, stored.go derives them from the text.
package reasoncode

import (
	"slices"
	"strings"
)

// Code identifies one fact that a reason states. The state and the API contain these values, so they
// must not change.
type Code string

// The codes of a store's error. The first four mean that the credentials are wrong.
const (
	WrongSecret      Code = "wrong_secret"
	UnknownAccessKey Code = "unknown_access_key"
	WrongKeys        Code = "wrong_keys"        // the store does not say which of the two keys is wrong
	WrongCredentials Code = "wrong_credentials" // entering a pair of keys again may not help
	NoBucketList     Code = "no_bucket_list"    // this kind of location cannot list its buckets
	BucketListDenied Code = "bucket_list_denied"
	Wildcard         Code = "wildcard" // the location contains a wildcard
)

// The codes of a pass that has failed.
const (
	Abandoned       Code = "abandoned" // an edit has ended the pass
	RangesAbandoned Code = "ranges_abandoned"
	Restoring       Code = "restoring"     // the pass waits for archived objects
	DeleteLimit     Code = "delete_limit"  // the pass failed only because of a deletion limit
	DeleteWindow    Code = "delete_window" // the limit counts the deletions of the last 24 hours
)

// The codes of a bucket setting's outcome.
const (
	NotRequested          Code = "not_requested"
	BucketExisted         Code = "bucket_existed"
	OwnerUnknown          Code = "owner_unknown"      // the job may or may not have created the bucket
	Addable               Code = "addable"            // buckets.existing would allow writing the setting
	OnlyDestination       Code = "only_destination"   // the destination has a value of its own
	PublicDestination     Code = "public_destination" // only the destination's policy is public
	Unsupported           Code = "unsupported"
	SourceUnreadable      Code = "source_unreadable"
	DestinationUnreadable Code = "destination_unreadable"
	Differs               Code = "differs"
	NotVisible            Code = "not_visible"   // the destination accepted the value, but does not show it
	Public                Code = "public"        // the copied policy allows requests from anyone
	WouldPublish          Code = "would_publish" // a policy that is yet to be installed lets anyone read more
	DeniesWrites          Code = "denies_writes"
	Reverted              Code = "reverted" // the policy is the one from before writes were stopped
	// NotCarried marks a change since a switch that going back has not carried to the old server.
	NotCarried   Code = "not_carried"
	NeedsConsent Code = "needs_consent" // with NotCarried: buckets.existing would allow carrying it
)

// The codes of a rule that is withheld. Each has the value of a cause in package leftbehind.
const (
	StopsWrites     Code = "stops_writes"
	NeedsTags       Code = "needs_tags"
	NeedsLocks      Code = "needs_locks"
	NeedsVersioning Code = "needs_versioning"
	CoversBackups   Code = "covers_backups"
	CoversRetained  Code = "covers_retained"
	ServersDiffer   Code = "servers_differ"
	OtherPrefix     Code = "other_prefix"
)

// The codes of an object's error.
const (
	HistoryDiffers Code = "history_differs"
	NewerEntry     Code = "newer_entry"  // migration.hide_newer would resolve the difference
	SourceEmpty    Code = "source_empty" // a deletion was refused because the source lists nothing
)

// Set holds the codes of one reason.
type Set []Code

// Has reports whether s contains any of the given codes.
func (s Set) Has(codes ...Code) bool {
	return slices.ContainsFunc(codes, func(c Code) bool { return slices.Contains(s, c) })
}

// Join returns the form in which codes are stored and sent: sorted, and separated by spaces. Unlike a
// list, a string keeps the structs of the Go API comparable. Empty codes are omitted.
func Join(codes ...Code) string {
	var words []string
	for _, c := range codes {
		if c != "" {
			words = append(words, string(c))
		}
	}
	slices.Sort(words)
	return strings.Join(slices.Compact(words), " ")
}

// Split reverses Join. It keeps the codes of later releases.
func Split(joined string) (s Set) {
	for word := range strings.FieldsSeq(joined) {
		s = append(s, Code(word))
	}
	return s
}
