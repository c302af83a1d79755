package reasoncode

import (
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// This file reads the sentences that have no codes beside them:
//
//   - text that releases up to 0.8.0 have stored or still send, and that is stored below feature level 5;
//   - text that fsm generates, which replay keeps from ever changing;
//   - the error of a task that has paused its job;
//   - the reasons in object records, which signed reports contain.
//
// Stored data outlives releases, so never edit or remove a phrase. A new reason needs no phrase here
// if its producer sets a code.

// phrase recognizes the text that stands for a code.
type phrase struct {
	code    Code
	matches func(text string) bool
}

func pattern(expr string) func(string) bool { return lazyre.New(expr).MatchString }

// read returns the given codes or, if there are none, those of the phrases in text.
func read(codes, text string, phrases []phrase) (s Set) {
	if codes != "" || text == "" {
		return Split(codes)
	}
	for _, p := range phrases {
		if p.matches(text) {
			s = append(s, p.code)
		}
	}
	return s
}

// keysHint ends an error about wrong keys. The patterns exclude quotes, because those enclose the
// name of one object, whose URL a proxy may have altered.
const keysHint = `check the (access key and the )?secret key$`

var errorPhrases = []phrase{
	{WrongSecret, pattern(`^[^"]*SignatureDoesNotMatch[^"]*` + keysHint)},
	{UnknownAccessKey, pattern(`^[^"]*InvalidAccessKey[^"]*` + keysHint)},
	{WrongKeys, pattern(`^[^"]*` + keysHint)},
	{NoBucketList, pattern(`buckets cannot be listed`)},
	{BucketListDenied, pattern(`; name a bucket, as in NAME:BUCKET`)},
}

// OfError returns the codes of a store's error that a node has reported.
func OfError(codes, text string) Set { return read(codes, text, errorPhrases) }

// SideOfError returns side or, if that is empty, the side that the error's text starts with.
func SideOfError(side, text string) string {
	first, _, _ := strings.Cut(text, " ")
	first = strings.TrimSuffix(first, ":") // The error of a task names no location.
	if side == "" && (first == "source" || first == "destination") {
		return first
	}
	return side
}

// missingDirectory is the part of an error between a side and the path of its directory.
const missingDirectory = " directory does not exist: "

// IsMissingDirectory reports whether an error says that a directory does not exist, but not where.
func IsMissingDirectory(text string) bool { return strings.Contains(text, missingDirectory) }

// MissingOn adds the names of nodes to an error about a missing directory, which would otherwise read
// as if the data were gone. It returns any other text unchanged.
func MissingOn(text, nodes string) string {
	return strings.NewReplacer(
		"source"+missingDirectory, "source directory does not exist on "+nodes+": ",
		"destination"+missingDirectory, "destination directory does not exist on "+nodes+": ",
	).Replace(text)
}

// jobPhrases match both the text in the state and the text in the responses of older nodes.
var jobPhrases = []phrase{
	{Abandoned, pattern(`^the pass was abandoned$`)},
	{RangesAbandoned, pattern(`\b[1-9]\d* (ranges were given up|key ranges? abandoned)`)},
	{Restoring, pattern(`^waiting for \d+ archived object`)},
	{DeleteLimit, pattern(`^nothing was deleted: .*delete\.max`)},
	{DeleteWindow, pattern(` in 24 hours would exceed `)},
}

// OfJob returns the codes of the reason of a job or a bucket, or of the problem of a queue of changes.
func OfJob(codes, text string) Set { return read(codes, text, jobPhrases) }

// HasOneClause reports whether fsm has given a failed pass only one reason.
func HasOneClause(text string) bool { return !strings.Contains(text, ";") }

var failureCount = pattern(`^\d+ objects? failed$`)

// IsFailureCount reports whether a job's reason gives only the number of failed objects.
func IsFailureCount(text string) bool { return failureCount(text) }

// ConcernsBucket reports whether the stored problem of a parent's queue is that of the given bucket.
func ConcernsBucket(problem, bucket string) bool {
	return strings.HasPrefix(problem, "bucket "+bucket+":")
}

// IsAboutLooseFiles reports whether a parent's stored warning says that the files at the top of its
// source directory are not copied.
func IsAboutLooseFiles(warning string) bool {
	return strings.HasPrefix(warning, "only subdirectories become buckets")
}

var settingPhrases = []phrase{
	{NotRequested, pattern(`^not requested`)},
	{BucketExisted, pattern(`^(not requested, and )?the bucket already existed`)},
	{OwnerUnknown, pattern(`^(not requested, and )?the bucket may not be the one|^unless an earlier run of this job`)},
	{Addable, pattern(`^the bucket already existed, and only the source has it$`)},
	{OnlyDestination, pattern(`the destination has its own, which applies to the copies$`)},
	{PublicDestination, pattern(`^the destination bucket has a public policy`)},
	{Unsupported, pattern(`^(the destination does not implement it|not supported for|the destination accepted it, but)`)},
	{SourceUnreadable, pattern(`^cannot read it( at the source|:|$)`)},
	{DestinationUnreadable, pattern(`^cannot read it at the destination`)},
	{Differs, pattern(`^(it differs|only the source has it|it was changed at the destination)`)},
	{NotVisible, pattern(`^accepted, but not yet visible`)},
	{Public, pattern(`grants public access$`)},
	{DeniesWrites, pattern(`it denies writes, at the destination too`)},
	{Reverted, pattern(`^it is the policy from before writes were stopped`)},
	{StopsWrites, pattern(`^it was changed during the migration`)},
	{NeedsTags, pattern(`^it depends on object tags`)},
	{NeedsLocks, pattern(`^it could expire versions`)},
	{NeedsVersioning, pattern(`^it would delete objects for good`)},
	{CoversBackups, pattern(`^it would give access to the backup`)},
	{CoversRetained, pattern(`^it would publish objects or versions`)},
	{ServersDiffer, pattern(`^servers differ on whether`)},
	{OtherPrefix, pattern(`^the job copies to another prefix`)},
}

// OfSetting returns the codes of the reason for a bucket setting's outcome.
func OfSetting(codes, text string) Set { return read(codes, text, settingPhrases) }

var objectPhrases = []phrase{
	{HistoryDiffers, pattern(`the history differs at the destination`)},
	{NewerEntry, pattern(`run the job with migration\.hide_newer=true`)},
	{SourceEmpty, pattern(`the listing is now empty`)},
}

// OfObject returns the codes of the recorded error of an object, or of a problem that quotes one.
func OfObject(text string) Set { return read("", text, objectPhrases) }

// ExcludingPattern returns the pattern that the recorded reason of a filtered object names.
func ExcludingPattern(text string) (name string, ok bool) {
	return strings.CutPrefix(text, "excluded by ")
}

// IsAmbiguous reports whether a recorded reason says that only some dialects would delete the object.
func IsAmbiguous(text string) bool {
	return strings.Contains(text, "another tool would keep it with the same patterns")
}

var rejectedProperty = pattern(`\s(tag|website redirect)( ".*")?: (rejected by the destination|the destination accepted)`)

// IsRejectedProperty reports whether a line of a file of losses names tags or a redirect that the job
// has sent, and that the destination did not store.
func IsRejectedProperty(line string) bool { return rejectedProperty(line) }

var byOperator = pattern(`^(paused|canceled) by an operator(, to be \w+)?$`)

// IsDefaultOfAction reports whether the reason for actor's pause or cancellation of a job was not typed,
// but supplied by the API, the web UI or ctl.
func IsDefaultOfAction(text, actor string) bool {
	return byOperator(text) || text == "paused by "+actor || text == "canceled by "+actor
}

// IsNotAtSource reports whether an object was left out because the source does not have it.
func IsNotAtSource(text string) bool { return text == "not at the source" }

// IsSourceGone reports whether a pass has failed because a directory of its source has gone.
func IsSourceGone(reason string) bool { return strings.Contains(reason, "; is it mounted? ") }

// LacksRequestedValue reports whether a record says that an object lacks a value that the job sets.
func LacksRequestedValue(record string) bool {
	return strings.Contains(record, ", but the job requests ")
}
