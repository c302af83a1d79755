package doubt

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// The codes of obstacles that never become a reason of the verdict.
const (
	// Denied is for client.Final.Denied. An operator who stops writes anyway may find that the last pass
	// needs none of those requests.
	Denied  = client.DoubtDenied
	Emptied = client.DoubtEmptied
	Erased  = client.DoubtErased // keys have failed with fsm.ErasedClass
)

// The codes that only the signed report has, because it reads the records.
const (
	FailedObjects     fsm.Doubt = "failed_objects"
	BucketsIncomplete fsm.Doubt = "buckets_incomplete"
	GivenUp           fsm.Doubt = "given_up"
	Unrecorded        fsm.Doubt = "unrecorded"
	BucketsUnrecorded fsm.Doubt = "buckets_unrecorded"
	LeftOut           fsm.Doubt = "left_out"
	EmptySource       fsm.Doubt = "empty_source" // signed as no_objects
	Unproven          fsm.Doubt = "unproven"
	UnprovenLocal     fsm.Doubt = "unproven_local"
)

// Short names for the exit codes in the table.
const (
	ok      = exitcode.OK
	fatal   = exitcode.Fatal
	failed  = exitcode.Failed
	differs = exitcode.Differs
	behind  = exitcode.Interrupted // the watching job would have caught up
)

var table = []Kind{
	// The reasons of a verdict.
	{Code: fsm.DoubtCanceled, Effect: Blocks, Subject: State, Exit: fatal, WatchExit: fatal, Explain: canceled},
	{Code: fsm.DoubtPaused, Effect: Blocks, Subject: State, Exit: fatal, WatchExit: fatal, Explain: paused},
	{
		Code: fsm.DoubtDifferences, Effect: Blocks, Subject: Check, Exit: differs, WatchExit: differs,
		Differs: true, Explain: differences,
	},
	{
		Code: fsm.DoubtFailed, Effect: Blocks, Subject: Pass, Exit: failed, WatchExit: failed,
		WatchResolves: true, Explain: passFailed,
	},
	{Code: fsm.DoubtUnfinished, Effect: Wait, Subject: Pass, Exit: fatal, WatchExit: behind, Explain: unfinished},
	{
		Code: fsm.DoubtOutdated, Effect: Blocks, Subject: Comparison, Exit: fatal, WatchExit: behind,
		WatchResolves: true, Explain: outdated,
	},
	{
		Code: fsm.DoubtRetryMissed, Effect: Blocks, Subject: Comparison, Exit: failed, WatchExit: failed,
		Explain: retryMissed,
	},
	{
		Code: fsm.DoubtNothingCompared, Effect: NeedsAcceptance, Subject: Comparison, Exit: ok, WatchExit: ok,
		Explain: nothingCompared,
	},
	{
		Code: fsm.DoubtNoDestination, Effect: Blocks, Subject: Comparison, Exit: fatal, WatchExit: fatal,
		Explain: noDestination,
	},
	{Code: fsm.DoubtNoEvents, Effect: Wait, Subject: Changes, Exit: fatal, WatchExit: behind, Explain: noEvents},
	{Code: fsm.DoubtGap, Effect: Wait, Subject: Changes, Exit: fatal, WatchExit: behind, Explain: gap},
	{Code: fsm.DoubtStuck, Effect: Blocks, Subject: Changes, Exit: failed, WatchExit: failed, Explain: stuck},
	{Code: fsm.DoubtPending, Effect: Wait, Subject: Changes, Exit: fatal, WatchExit: behind, Explain: pending},
	{
		Code: fsm.DoubtConflicts, Effect: Blocks, Subject: Kept, Exit: differs, WatchExit: differs,
		Differs: true, Explain: conflicts,
	},
	{
		Code: fsm.DoubtKeptByOption, Effect: NeedsAcceptance, Subject: Kept, Exit: ok, WatchExit: differs,
		Differs: true, Explain: keptByOption,
	},
	{Code: fsm.DoubtNotCompared, Effect: NeedsAcceptance, Subject: Kept, Exit: ok, WatchExit: ok, Explain: notCompared},
	{
		Code: fsm.DoubtUnmoved, Effect: Blocks, Subject: Pass, Exit: failed, WatchExit: failed,
		WatchResolves: true, Explain: unmoved,
	},
	{
		Code: fsm.DoubtKeptByPatterns, Effect: NeedsAcceptance, Subject: Kept, Exit: ok, WatchExit: differs,
		Differs: true, Explain: keptByPatterns,
	},
	{
		Code: fsm.DoubtMoving, Effect: Blocks, Subject: Kept, Exit: differs, WatchExit: differs,
		Differs: true, Explain: moving,
	},
	{
		Code: fsm.DoubtContested, Effect: Blocks, Subject: Kept, Exit: differs, WatchExit: differs,
		Differs: true, Explain: contested,
	},
	{Code: fsm.DoubtTooNew, Effect: Blocks, Subject: Switch, Exit: differs, WatchExit: differs, Explain: tooNew},
	{Code: fsm.DoubtUndeleted, Effect: Blocks, Subject: Switch, Exit: differs, WatchExit: differs, Explain: undeleted},
	{Code: fsm.DoubtUndecided, Effect: Blocks, Subject: Switch, Exit: differs, WatchExit: differs, Explain: undecided},
	{Code: fsm.DoubtUnchecked, Effect: Wait, Subject: Switch, Exit: ok, WatchExit: behind, Explain: unchecked},
	{Code: fsm.DoubtCheckFailed, Effect: Blocks, Subject: Check, Exit: failed, WatchExit: failed, Explain: checkFailed},
	{Code: fsm.DoubtUsers, Effect: Blocks, Subject: Switch, Exit: differs, WatchExit: differs, Explain: users},
	{Code: fsm.DoubtRevives, Effect: Blocks, Subject: Switch, Exit: differs, WatchExit: differs, Explain: revives},
	{Code: fsm.DoubtNoObjects, Effect: Blocks, Subject: Switch, Exit: differs, WatchExit: differs, Explain: noObjects},
	{
		Code: fsm.DoubtNothingSelected, Effect: Blocks, Subject: Switch, Exit: differs, WatchExit: differs,
		Explain: nothingSelected,
	},
	{Code: fsm.DoubtLostACLs, Effect: Blocks, Subject: Switch, Exit: differs, WatchExit: differs, Explain: lostACLs},
	{Code: fsm.DoubtNoLeader, Effect: Wait, Subject: Cluster, Exit: fatal, WatchExit: behind, Explain: noLeader},

	// Obstacles, which are known before writes stop.
	{Code: Denied, Effect: Blocks, Subject: Switch, Exit: differs, WatchExit: differs, Explain: denied},
	{Code: Emptied, Effect: Blocks, Subject: Switch, Exit: differs, WatchExit: differs, Explain: emptied},
	{Code: Erased, Effect: Blocks, Subject: Switch, Exit: differs, WatchExit: differs, Explain: erased},

	// Gaps that only the records show.
	{Code: FailedObjects, Effect: Blocks, Subject: Source, Exit: failed, WatchExit: failed, Explain: failedObjects},
	{
		Code: BucketsIncomplete, Effect: Blocks, Subject: Source, Exit: failed, WatchExit: failed,
		Explain: bucketsIncomplete,
	},
	{Code: GivenUp, Effect: Blocks, Subject: Source, Exit: failed, WatchExit: failed, Explain: givenUp},
	{Code: Unrecorded, Effect: Blocks, Subject: Source, Exit: fatal, WatchExit: fatal, Explain: unrecorded},
	{
		Code: BucketsUnrecorded, Effect: Blocks, Subject: Source, Exit: fatal, WatchExit: fatal,
		Explain: bucketsUnrecorded,
	},

	// The limits of a result that holds.
	{Code: fsm.DoubtETagMismatches, Effect: Note, Subject: Evidence, Explain: etagMismatches},
	{Code: fsm.DoubtDeniedRead, Effect: Note, Subject: Evidence, Explain: deniedRead},
	{Code: fsm.DoubtDeniedList, Effect: Note, Subject: Evidence, Explain: deniedList},
	{Code: fsm.DoubtExcludedCopies, Effect: Note, Subject: Patterns, Explain: excludedCopies},
	{Code: fsm.DoubtDeadLinks, Effect: Note, Subject: Source, Explain: deadLinks},
	{Code: fsm.DoubtLossy, Effect: Note, Subject: Metadata, Explain: lossy},
	{Code: fsm.DoubtLateCopies, Effect: Note, Subject: Source, Explain: lateCopies},
	{Code: fsm.DoubtSelection, Effect: Note, Subject: Source, Explain: selection},
	{Code: fsm.DoubtPointInTime, Effect: Note, Subject: Source, Explain: pointInTime},
	{Code: fsm.DoubtEmptyDirs, Effect: Note, Subject: Source, Explain: emptyDirs},
	{Code: fsm.DoubtExtra, Effect: Note, Subject: Source, Explain: extra},
	{Code: LeftOut, Effect: Note, Subject: Source, Explain: leftOut},
	{Code: EmptySource, Effect: Note, Subject: Source, Explain: emptySource},
	{Code: Unproven, Effect: Note, Subject: Source, Explain: unproven},
	{Code: UnprovenLocal, Effect: Note, Subject: Source, Explain: unprovenLocal},
	{Code: leftbehind.RiskOwnPolicy, Effect: Note, Subject: Source, Explain: ownPolicy},
	{Code: leftbehind.RiskRetainedPublic, Effect: Note, Subject: Source, Explain: retainedPublic},
	{Code: leftbehind.RiskOwnExpiry, Effect: Note, Subject: Source, Explain: ownExpiry},
	{Code: leftbehind.RiskOwnRetention, Effect: Note, Subject: Source, Explain: ownRetention},
	{Code: leftbehind.RiskPolicyWithheld, Effect: Note, Subject: Source, Explain: policyWithheld},
	{Code: leftbehind.RiskPublicACL, Effect: Note, Subject: Source, Explain: publicACL},
	{Code: leftbehind.RiskRetainedVersions, Effect: Note, Subject: Source, Explain: retainedVersions},
	{Code: leftbehind.RiskVanished, Effect: Note, Subject: Source, Explain: bucketsVanished},
}
