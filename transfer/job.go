package transfer

import (
	"sync"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/internal/hosts"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The values of Job.Type.
const (
	TypeCopy   = "copy"
	TypeVerify = "verify"
	TypeList   = "list"
)

// Job is a job in the form that the engine needs, with its stores opened and its options parsed.
type Job struct {
	ID    string
	Nonce string // in hexadecimal
	Type  string // TypeCopy, TypeVerify or TypeList

	Stores
	Options
	PassState
	Safeguards

	// PreviewedEmptyDirs is the number of empty source directories that Engine.Preview found and
	// that a pass would not copy.
	PreviewedEmptyDirs int64
	// PreviewedExcludedCopies holds the first such directories that Engine.Preview found.
	PreviewedExcludedCopies []ExcludedCopies
	// PreviewedDirs is the record of the source from which Engine.Preview starts, and PreviewedGoneDirs holds
	// the directories in it that have gone.
	PreviewedDirs     store.SourceDirs
	PreviewedGoneDirs []string

	Traffic *request.Traffic // counts the job's traffic on this node; may be nil
	// OnSnapshots is called with a snapshot directory whose files a preview or a first pass would copy, once for
	// each such name. It may be nil.
	OnSnapshots func(dir, name string)
	// ListingNode is nil if this node is known to see the directory that the job lists.
	ListingNode ListingNode
	// Order holds the stores that may be switched to list_order=none.
	Order listing.Fallback

	learned          objectcopy.Learned
	privacy          jobPrivacy
	plainDirectories recentDirectories
	listDirectories  listDirectories
	plannedHistories atomic.Int64 // the histories that a preview has found to need writes
	copies           copyTracker
	blame            blame.Tracker
	hostMemory       hosts.Memory
	deleteChecks     deleteChecks
	parked           parkedListings
	runningScans     atomic.Int32                 // the job's scans on this node
	snapshotsMet     sync.Map                     // the names that OnSnapshots has been called for
	earlyObject      atomic.Pointer[store.Object] // see suggestEarlyRead
}

// These types are options of a Job, and are defined with the rules that interpret them.
type (
	// Preserve selects the properties that a copy keeps besides its content and metadata.
	Preserve = properties.Preserve
	// Sameness selects the values that a store normally assigns itself, and that a copy keeps.
	Sameness = properties.Sameness
	// Requested holds the values that every copy must have, whatever its source has.
	Requested = properties.Requested
)

// hasDirectories reports whether the destination is a file system.
func (job *Job) hasDirectories() bool {
	return job.Destination != nil && job.Destination.Abilities().HasDirectories()
}

// RangeCuts reports whether the job's work can be divided into key ranges, which requires that a
// range can be listed again at one request per page. Jobs with a backup directory are excluded,
// because a range task cannot record the upload of a backup, whose key is outside its range. So
// are moves, whose tasks must know the versions that an earlier owner may have uploaded.
func (job *Job) RangeCuts() bool {
	if job.checksUnknownMount() {
		return false
	}
	a := job.Source.Abilities()
	return a.Order == store.OrderBytes && a.ListsByKeys && job.SingleKey == nil && job.BackupDir == "" && job.Move == nil
}

// dividesWalk reports whether a scan of the job walks a directory tree, and can be split between its
// entries. Each piece lists the destination from its own first key. A move is not split, because its
// listing renames the files that an interrupted deletion has left, whichever piece they belong to.
func (job *Job) dividesWalk() bool {
	if !job.Source.Abilities().HasDirectories() || job.SingleKey != nil || job.Move != nil {
		return false
	}
	return job.Destination == nil || job.Destination.Abilities().CanSeek()
}

// checksBeforeOverwrite reports whether the job examines a destination object before overwriting
// it.
func (e *taskEnv) checksBeforeOverwrite() bool {
	return e.job.readsBeforeOverwrite() || e.policy.protected
}

// readsBeforeOverwrite reports whether that examination needs more than a listing entry.
func (job *Job) readsBeforeOverwrite() bool {
	return job.Update || job.BackupDir != "" || job.OnlyCopy != nil || job.Move != nil
}

// KeepsHardLinks reports whether the job preserves hard links and its destination can have them.
func (job *Job) KeepsHardLinks() bool { return job.rules().KeepsHardLinks() }

// rules returns the options that determine the properties of the job's copies.
func (job *Job) rules() *properties.Rules {
	return &properties.Rules{
		Source: job.Source, Destination: job.Destination, Histories: job.Histories, Metadata: job.Metadata,
		Keep: job.Keep, Same: job.Same, Requested: job.Requested, OriginalName: job.OriginalName,
	}
}

// keepPermissions configures a file system destination to copy file permissions from the original
// files.
func (job *Job) keepPermissions() {
	to, ok := job.Destination.(store.PermissionKeeper)
	if !ok {
		return
	}
	if files, ok := to.(store.FileSystem); ok && job.Type == TypeCopy && (job.Keep.DirTimes || job.Keep.Xattrs) {
		files.UnlockDirs() // the Finish task restores their permissions
	}
	if files, ok := to.(store.ACLStore); ok && job.Keep.Xattrs {
		files.KeepACLs(job.Type == TypeVerify)
	}
	_, fromFiles := job.Source.(store.PermissionSource)
	if fromFiles || job.BackupDir != "" || job.trash() != "" {
		to.KeepPermissions(originals{job})
	}
}

// wouldEmptyMarker reports whether copying the directory src from a file system would erase the
// content of the marker dst. The bucket may have the only copy of that content.
func (job *Job) wouldEmptyMarker(src, dst *store.Object) bool {
	return src.Kind == store.KindDir && proof.IsMarkerWithContent(dst) && job.Source.Abilities().HasDirectories()
}

// keepOwners configures the destination to give directories the same owners as at the source.
func (job *Job) keepOwners() {
	from, owned := job.Source.(store.Owned)
	to, keeps := job.Destination.(store.OwnerKeeper)
	if possible := owned && keeps && to.GivesAway(); possible && job.KeepsDirOwners() {
		to.KeepOwners(from)
	}
}

// KeepsDirOwners reports whether new directories get their owners. A move does that unless it accepts the
// loss: its files arrive only with their owners, who must still be able to reach them.
func (job *Job) KeepsDirOwners() bool {
	return job.Keep.Owner || job.Move != nil && !job.Move.Accepts("owner")
}

// DropsOwner reports whether the copy of the file src would be reported as lacking its owner, because the job does
// not preserve it.
func (job *Job) DropsOwner(src *store.Object) bool {
	return job.Move == nil && job.rules().DropsOwner(src.Rights)
}

// DropsEncryption reports whether the job would not request the encryption of src for its copy, which
// then has only the default of its bucket. src must come from a Stat.
func (job *Job) DropsEncryption(src *store.Object) bool {
	policy := store.WritePolicyOf(job.Destination)
	return !job.Keep.Encryption && policy.Options.SSE == "" && !policy.CustomerKey && job.rules().LacksEncryption(src, &store.Object{})
}
