package transfer

import (
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
	"github.com/bucketbrigade/brigade/transfer/backlog"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Stores holds the opened source and destination of a job, and what is known about them.
type Stores struct {
	Source      store.Source
	Destination store.Destination // nil for TypeList
	// SourceEndpoint and DestinationEndpoint identify the two servers to throttles and the
	// Observer.
	SourceEndpoint, DestinationEndpoint string
	// SourceBucketName and DestinationBucketName select the circuit breakers at those servers.
	SourceBucketName, DestinationBucketName string

	// Histories is set if the job copies or compares all versions of each key.
	Histories *history.Stores
	// SourceBucket reports the features of the source's bucket. If it is nil, Source is asked.
	SourceBucket store.BucketInspector
	// DestinationBucket is asked before a probe object is written. It may be nil.
	DestinationBucket store.BucketInspector

	// Nested is set if the locations show that one is inside the other, and Filter keeps them
	// apart.
	Nested bool
	// WriteOnly is set if the destination denies listing, so that nothing is looked up there. It
	// requires Compare "always", and excludes Deletes, Update and BackupDir.
	WriteOnly bool
}

// Options holds the settings of a job, which stay the same from pass to pass unless it is edited.
type Options struct {
	SingleKey    *string       // if set, the source is this single object
	OriginalName string        // the name of SingleKey at the source if the copy gets another; otherwise ""
	List         *keylist.List // the keys to copy; nil means everything that the source lists
	Filter       *filter.Filter
	Compare      string // default, always, missing, size, mtime, etag, checksum or aws
	Verify       string // none, size or checksum; verify jobs have more modes (package verify)
	Metadata     bool   // copy content headers and user metadata
	Keep         Preserve
	Same         Sameness

	Deletes *Deletes // nil means that destination-only objects are kept
	Move    *Move    // nil means that the source is never changed
	Update  bool     // do not overwrite newer destination objects
	// the destination directory, ending in "/", for backups of overwritten objects; "" for none
	BackupDir string
	Logs      filter.Logs // the files that may replace their copies while they grow

	Archived string // how to handle archived objects: "skip", "restore", or "" to fail them
	// RestoreDays is the number of days for which a restored object stays readable. RestoreSpeed is
	// the provider's name for the retrieval tier, or "" for its default.
	RestoreDays  int
	RestoreSpeed string
	// PartsFrom is the object size at which multipart uploads begin, and PartSize is the size of
	// each part. Both are in bytes and are adjusted to the destination's limits. Zero selects the
	// value from Engine.Tuning.
	PartsFrom, PartSize int64
	StopOnError         bool // stop the job at the first failure that retrying cannot fix
	NoServerSideCopy    bool // never ask the destination to copy an object itself
	RecordMD5           bool // record the MD5 of every copied or equal object; see md5.go

	// MissingReasons holds the reasons for skipping an entry, such as "socket", with which a name in the job's
	// list counts as missing.
	MissingReasons []string

	// Requested is nil unless the job sets values on its copies, or has a customer key for them.
	Requested *Requested
	// RemoveStaleMarkers allows the job to remove the delete markers that only the destination has.
	RemoveStaleMarkers bool
	// HideNewerVersions allows the job to append to a history whose current entry may be another client's.
	HideNewerVersions bool
	// CopiesPolicy is set if the destination's bucket may get the policy of the source's.
	CopiesPolicy bool

	// HostLimits applies to a URL list until the leader reports other limits.
	HostLimits hostlimit.Settings

	CutObjects int64
	CutBytes   int64
	// Checked is set if a check follows the job's last pass; see fsm.MigrationSpec.
	Checked   bool
	DeferTags bool // see fsm.MigrationSpec.DeferTags
	// Watched is set if the job follows the changes at its source. An object that keeps changing
	// then has the outcome Changed instead of Failed.
	Watched bool
	// Migrates is fsm.Job.IsMigration.
	Migrates bool
}

// PassState describes the current pass of a job, and what earlier passes have left to it.
type PassState struct {
	Pass      uint64
	Submitted time.Time // when the job was submitted, by the leader's clock
	PassStart time.Time // when this pass began, by the source's clock
	PrevStart time.Time // when the previous completed pass began, by the source's clock; zero if none
	PrevEnd   time.Time // when that pass ended, by the source's clock; zero if not recorded
	// the latest listed time of an object that earlier passes wrote; zero if not recorded
	PrevWrote time.Time

	Skew    time.Duration    // the destination's clock minus the source's
	Edited  bool             // the job's filter or comparison rule was edited during this pass
	Carried *backlog.Backlog // the work that earlier passes left undone; nil if there is none
	Ledger  LedgerReader     // nil if there are no earlier records

	// PropertiesDue is set if the job preserves more than it used to. This pass then updates the tags of
	// all unchanged objects, with Keep.Access their ACLs and, with Keep.Refresh, their headers.
	PropertiesDue bool
	// Restored is set if a lost cluster may have got further with this pass; see fsm.Job.RestoredPass.
	Restored bool
	// Relisted is set if this pass replaces one whose listings could not be used. Its scans cut only lists, so
	// that no task depends on a listing of its own.
	Relisted bool
	// ACLsDue is fsm.Job.ACLsDue.
	ACLsDue  bool
	LastPass bool // see fsm.Job.InAttempt
	// Follower is set if the job runs tasks for changed keys instead of a pass. Its PassStart may be
	// months ago.
	Follower     bool
	SourceOffset time.Duration // the source's clock minus the leader's
}

// Safeguards identifies the destination objects that a job must not change: the only copies that moves
// have brought there, and what applications have written since a cutover.
type Safeguards struct {
	// OnlyCopy reports whether a destination object was moved there from the source. Such an object
	// is overwritten only with a backup. It is nil if there are none.
	OnlyCopy func(*store.Object) bool
	// MovedObjects refines OnlyCopy and Deletes.Moved. If it is nil, their protection never ends.
	MovedObjects MovedObjects
	// MovedHere is like OnlyCopy, for a verify job and the objects of any source. They are not extra.
	MovedHere func(*store.Object) bool
	// OnlyCopyRemedy returns the command that ends the protection of such an object, or "". It may be nil.
	OnlyCopyRemedy func(key string) string

	// ProtectSince is the time of the cutover by the source's clock, or zero if there was none. The
	// pass does not change objects that were written at the destination since then.
	ProtectSince time.Time
	// Protection refines ProtectSince. If it is nil, all keys are protected, and deleted objects are
	// copied again.
	Protection Protection
	// Retired is set if a cutover has replaced the job's source. It then deletes no protected key.
	Retired bool
	// KeepNewer is fsm.MigrationSpec.KeepNewer. With it, the pass also deletes no object that others have
	// written since Attempted, by the source's clock, or Accounted, by the destination's. Both may be zero.
	KeepNewer            bool
	Attempted, Accounted time.Time
	// AfterAttempt is set if an earlier pass has run since Attempted. With KeepNewer, a copy that has been
	// replaced since then, or that is missing, is a conflict.
	AfterAttempt bool
	// Authors, if not nil, knows the job's own objects at the destination.
	Authors Authors
	Entries EntryRecords // like Authors, for the entries of histories
	// Switch is nil unless the job goes back to the source that a switch has replaced.
	Switch Switch
	// Revives lets such a job undo removals; see fsm.MigrationSpec.Revive.
	Revives bool
}
