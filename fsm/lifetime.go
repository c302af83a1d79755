package fsm

import "reflect"

// lifetime says how long a field of Job keeps its value. A longer lifetime is greater.
type lifetime int

const (
	// perPass fields are zero when a pass starts or is abandoned, unless the command computes them
	// from the previous pass.
	perPass        lifetime = iota
	perIncarnation          // until RedoJob
	perJob                  // until RemoveJob
)

// lifetimes names every field of Job once.
var lifetimes = [...][]string{
	perJob: {
		"ID", "Nonce", "Spec", "Limits", "Type", "Priority", "Revision", "Submitted", "Origin", "Parent", "Child",
		"Owner", "Totals", "Derived", "Watch", "Deletions", "Generation", "Ends", "Guard", "Filled", "Adopted", "Lost", "PropertiesDue",
		"Health", "Unanswered", "Users", "Moved", "Sightings", "Arrived", "LacksKeys", "Contender",
		"ExcludesContents", "AnnouncedExcludes", "Journal",
	},
	perIncarnation: {"Incarnation", "Redone", "Places", "Proof", "Survey", "Attempt", "Check", "SourceDirs"},
	perPass: {
		"Renewed", "State", "Reason", "Class", "Pass", "Started", "Finished", "PrevStart", "PrevEnd", "Ended", "Wrote",
		"PrevWrote", "Unseen", "PassClock", "SkewNanos", "Listing", "Unfinished", "TasksDone", "TasksLost", "Counts",
		"Classes", "Failed", "Audit", "LostRanges", "ToDelete", "Deleting", "Approved", "Finishing", "Abandoned",
		"LostRetried", "Relisted", "Unordered", "RestoredPass", "PrevHeld", "Carried", "Ledger", "Tolerated", "Retried",
		"Retries", "RetryAt", "NextAt", "Held", "PrevListed", "PrevFailed", "Past", "Settled", "Idle", "IdleSince",
		"TimedFrom", "Reserved", "Awaiting", "LeftBehind", "Workers", "Buckets", "NextBuckets", "Bucket",
		"ChangeRecords", "RecentDeletions", "RecentOwnDeletions", "Live", "ProtectSince", "PassGeneration", "Directory", "Followed",
		"FollowsSwitch", "Diagnosis", "Sharing", "SwitchVersions", "Snapshots", "FinishNotes", "MarkersDue",
		"ExcludedCopies", "ACLsDue", "Ahead", "DeadLinks", "RepairedBy", "ChangingRetried", "GoneDirs",
		"FollowedLost", "RefreshesProperties", "PrevDeleted", "BucketRecords", "Grown", "Folders", "AfterAttempt", "InAttempt", "NewestFound",
	},
}

// after returns a new job with only those fields of j that outlive the given lifetime.
func (j *Job) after(ended lifetime) *Job {
	next := new(Job)
	from, to := reflect.ValueOf(j).Elem(), reflect.ValueOf(next).Elem()
	for _, names := range lifetimes[ended+1:] {
		for _, name := range names {
			to.FieldByName(name).Set(from.FieldByName(name))
		}
	}
	return next
}
