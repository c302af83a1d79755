package store

import (
	"context"
	"errors"
	"io"
	"strconv"
	"sync/atomic"
	"time"
)

// Source is a store that objects are read from. All methods are safe for concurrent use. They
// return an *Error for any failure that the provider can classify, leave retries and backoff to the
// caller, and start no new work once ctx is canceled.
type Source interface {
	// Abilities returns the store's capabilities. They do not change during the life of the store.
	Abilities() Capabilities
	// Check verifies, without writing, that the store can be reached and listed: the bucket or
	// directory exists, and the credentials, region and clock are accepted. It returns the store's
	// current time, or the zero time if the store does not report one.
	Check(ctx context.Context) (clock time.Time, err error)
	// List returns a Lister for the range in opts. It does no I/O until Next is called.
	List(opts ListOptions) Lister
	// Stat describes one object, including Meta and all checksums that are available without
	// reading it. A missing key is an error of class NotFound.
	Stat(ctx context.Context, key string) (Object, error)
	// Open reads a range of one object. The returned Object describes the version being read,
	// including Meta. If opts.IfMatch is set and the object has changed, the error has class
	// Precondition.
	Open(ctx context.Context, key string, opts OpenOptions) (io.ReadCloser, Object, error)
	// Close releases connections and handles.
	Close() error
}

// Destination is a store that objects are written to. Its objects can also be read back.
type Destination interface {
	Source
	// Put writes one whole object atomically: even after a crash, the object exists either
	// completely or not at all. It returns the object as the store acknowledged it. Sums holds only
	// checksums that the store reported, not ones computed locally, unless
	// Capabilities.HashedBeforeWrite is set.
	Put(ctx context.Context, key string, body Body, opts PutOptions) (Object, error)
	// Delete removes one object. A missing key is not an error.
	Delete(ctx context.Context, key string) error
}

// KeyChecker is a Destination that can validate keys in advance.
type KeyChecker interface {
	// CheckKey returns an error if the store would reject key as a name. It sends no requests.
	CheckKey(key string) error
}

// ConditionalDeleter is a Destination that can delete an object on the condition that it has not
// changed.
type ConditionalDeleter interface {
	// DeleteIf removes the object if it has the given ETag. A different ETag is an error of class
	// Precondition. A missing key is not an error.
	DeleteIf(ctx context.Context, key, etag string) error
}

// CheckedDeleter is a ConditionalDeleter whose DeleteIf first stats the object, because its server
// may ignore the condition.
type CheckedDeleter interface {
	// DeleteChecked is DeleteIf for a caller that has just seen the ETag in a Stat.
	DeleteChecked(ctx context.Context, key, etag string) error
}

// BatchDeleter is a Destination that can delete several objects in one request.
type BatchDeleter interface {
	// CanBatchDelete reports whether a listing followed by DeleteBatch is as safe for key as a Stat
	// followed by DeleteIf. That requires listings that never lag behind writes, and a server that
	// checks the conditions in a batch if it checks that of a single deletion. It sends no requests.
	CanBatchDelete(key string) bool
	// DeleteBatch removes up to 1,000 objects, each on the condition of its ETag if the server checks
	// that. It returns the result for each object, or an error after which any of them may be gone.
	DeleteBatch(ctx context.Context, objects []*Object) ([]error, error)
}

// Flusher is a Destination whose Put returns before the object's directory entry is durable.
type Flusher interface {
	// Flush makes all completed writes to keys durable. A file system does this by syncing their
	// directories.
	Flush(ctx context.Context, keys []string) error
}

// TimeKeeper is a Destination that sets the modification time given with a write, as precisely as
// it can.
type TimeKeeper interface {
	// KeptTime returns the modification time that an object will have if it is written with mtime.
	KeptTime(mtime time.Time) time.Time
}

// UsualTime reports whether every file system can store t, ignoring its precision. FAT timestamps
// start in 1980, and 32-bit timestamps end in 2038.
func UsualTime(t time.Time) bool { return t.Year() > 1980 && t.Year() < 2038 }

// ErrNoParts is wrapped by the error from CreateUpload if the server does not support multipart
// uploads.
var ErrNoParts = errors.New("the server does not support multipart uploads, and a single upload is limited to 5 GiB")

// MultipartUploader is a Destination that can receive an object in numbered parts.
type MultipartUploader interface {
	// PartLimits returns the minimum and maximum part size in bytes, and the maximum number of
	// parts. The last part may be smaller.
	PartLimits() (smallest, largest int64, limit int)
	// CreateUpload starts a multipart upload and returns its ID.
	CreateUpload(ctx context.Context, key string, opts PutOptions) (id string, err error)
	// ListUploads returns the open uploads for exactly this key, including those started by other
	// programs.
	ListUploads(ctx context.Context, key string) ([]Upload, error)
	// UploadPart uploads part n. Parts are numbered from 1.
	UploadPart(ctx context.Context, key, id string, n int, body Body) (Part, error)
	// ListParts returns the uploaded parts in ascending order. An unknown upload is an error of
	// class NotFound.
	ListParts(ctx context.Context, key, id string) ([]Part, error)
	// CompleteUpload assembles the object from parts. An unknown upload is an error of class
	// NotFound; the caller should then use Stat to see whether it was already completed.
	CompleteUpload(ctx context.Context, key, id string, parts []Part, opts PutOptions) (Object, error)
	// AbortUpload discards an upload and its parts. An unknown upload is not an error.
	AbortUpload(ctx context.Context, key, id string) error
}

// PartUnit is a MultipartUploader whose part size, except for the last part, must be a multiple of
// a fixed unit.
type PartUnit interface {
	// PartUnit returns the unit in bytes.
	PartUnit() int64
}

// Copier is a Destination that supports server-side copies, in which the data does not pass through
// this process.
type Copier interface {
	// CanCopyFrom reports whether src has the same endpoint, region and credentials.
	CanCopyFrom(src Source) bool
	// CopyLimit returns the size in bytes of the largest object that Copy accepts. Larger objects
	// must be copied with CopyPart. It returns math.MaxInt64 if Copy has no limit, in which case
	// CopyPart is unsupported.
	CopyLimit() int64
	// Copy copies one object, provided that it is still the version described by the argument from.
	// The copy keeps the source's metadata if opts.Meta equals from.Meta, or if from.Meta is nil
	// and opts.Meta is empty. Otherwise opts.Meta replaces it.
	Copy(ctx context.Context, src Source, from Object, key string, opts PutOptions) (Object, error)
	// CopyPart copies a range of an object into one part of a multipart upload.
	CopyPart(ctx context.Context, c PartCopy) (Part, error)
}

// PartCopy describes a server-side copy of an object range into an upload part.
type PartCopy struct {
	Source         Source
	From           Object // the source object, as Source reported it
	Offset, Length int64  // in bytes
	Key, Upload    string // the destination key and upload ID
	Number         int    // the part number, starting at 1
}

// RangeWriter is a Destination that can write one object's ranges in parallel, in any order.
type RangeWriter interface {
	// CreateRanged starts writing an object of the given size in bytes. The object becomes visible
	// only after Commit.
	CreateRanged(ctx context.Context, key string, size int64, opts PutOptions) (Ranged, error)
}

// Ranged is an object that is being written in ranges.
type Ranged interface {
	io.WriterAt
	// Commit makes the object visible and durable, subject to the condition in the options it was
	// created with.
	Commit(ctx context.Context) (Object, error)
	// Abort discards the data written so far. It does nothing after Commit.
	Abort() error
}

// SumChooser is a Destination that declares which checksums its write responses contain.
type SumChooser interface {
	// WantSums returns the checksums that the store reports for uploaded content. Any one of them
	// is enough to verify the upload, and there may be none. An MD5 or CRC64NVME may be reported
	// only if the request included it. A CRC64ECMA or CRC32C is always reported. A QETag is
	// reported for every object, along with the MD5 of every part. The result can change as the
	// store learns from responses, so call WantSums before each object or part.
	WantSums() SumKinds
}

// SingleObjectSource is a Source whose location may name a single object instead of a directory.
type SingleObjectSource interface {
	// Single reports whether the location names one existing object. If so, the store is rooted at
	// that object's directory from then on, and key is the object's name within it. Single must be
	// called at most once, before any other method.
	Single(ctx context.Context) (key string, ok bool, err error)
}

// SingleAssumer is a SingleObjectSource whose object may have been moved away.
type SingleAssumer interface {
	// AssumeSingle is called instead of Single, and takes the location for one object without looking for
	// it. The location must not end in "/".
	AssumeSingle() (key string)
}

// Renamer is a SingleObjectSource that can show its object under another key.
type Renamer interface {
	// ShowAs changes the key of the object, but not the object. Single must have returned true.
	ShowAs(key string)
}

// TaskGeneration separates the task IDs of a cluster that was restored from a snapshot from those
// of the former cluster. A task's generation is its ID divided by TaskGeneration, and no task of an
// earlier generation runs again.
const TaskGeneration = 1 << 40

// TempCleaner is a Destination that creates temporary files next to its objects.
type TempCleaner interface {
	// RemoveTemp removes the temporary files that a crashed owner of task left in the directories
	// that contain keys. It also removes this job's files from earlier task generations, but not
	// those of other tasks.
	RemoveTemp(ctx context.Context, task uint64, keys []string) error
}

// Renewer is a Source whose credentials can be replaced while it is in use.
type Renewer interface {
	// Renew replaces the credentials for all new requests. Requests in flight are unaffected. The
	// zero value selects the provider's default credential chain. Renew sends no requests, and
	// keeps the old credentials if it fails.
	Renew(ctx context.Context, c Credentials) error
}

// Lister iterates over one listing, in the order given by Capabilities.Order.
type Lister interface {
	// Next returns the next page, which is never empty, or io.EOF after the last page. The caller
	// may keep the slice.
	Next(ctx context.Context) ([]Object, error)
	// Close ends the listing. It may be called at any time and more than once.
	Close() error
}

// Resumer is a Lister that is expensive to restart, because it reads more than one page before it
// can return the first.
type Resumer interface {
	// Resumes reports whether Next may be called again after a transient error, and will then
	// continue where it stopped. If not, the caller replaces the lister with one that starts after
	// the last key.
	Resumes() bool
}

// Advancer is a Resumer that reports its progress. The caller gives up after several consecutive
// failures, and progress resets that count.
type Advancer interface {
	// Advanced returns a counter that increases whenever Next makes progress, even if the call then
	// fails.
	Advanced() int64
}

// Divider is a Lister that can divide the rest of its listing without a request, from what it has read.
type Divider interface {
	// Divide returns up to n ascending keys, after each of which another listing could take over. The pieces
	// take about equally long, and at least about the time least. The keys need not exist. They follow all
	// keys that Next has returned. It may return none if the lister is busy.
	Divide(n int, least time.Duration) []string
	// SetEnd lowers ListOptions.To. It does not wait.
	SetEnd(to string)
}

// ListOptions specifies the range and page size of a listing.
type ListOptions struct {
	From string // list keys >= From; either "" or the successor (see Next) of an existing key
	// To is a hint that keys >= To are not needed; a lister may still return some. "" means no
	// upper bound.
	To   string
	Page int // the maximum number of keys per page; 0 lets the store choose
	// Prefix is a hint that only keys that begin with it are needed. Unless Page is set, they must be few.
	Prefix string
	// First is a hint for the size of the first page, for when few keys are expected before To. 0
	// means the same as Page.
	First int
	// Whole is a hint that no key may be missed. A paged listing then makes one extra request to
	// check that nothing follows the server's last page.
	Whole bool
	// MayOmit is set if the caller relies only on the keys that it gets, or confirms in another way that
	// a key is absent. The listing may then start after a key on any server, with a single request.
	MayOmit bool
	// Since is a hint for file systems. If a directory was moved into place after this time, its
	// contents are listed with Written set to the time of the move.
	Since time.Time
	// Show asks for Object.Listed, which a few servers provide. It may hold FeatureTags.
	Show Features
	// Observer, if not nil, is told about entries that the listing omits.
	Observer ListObserver
	// OnDir, if not nil, is called in key order for each directory that the walk of a RightsReader enters.
	OnDir func(dir Object)
	// OnTemp, if not nil, is called for each of the job's temporary files that the walk of a destination omits. It
	// must be safe for concurrent use.
	OnTemp func(key string, task uint64, changed time.Time)
	// Pruner, if not nil, is a hint for file systems. It names directories that need not be entered.
	Pruner Pruner
	// Steps, if not nil, is incremented while the walk of a file system makes progress within a page.
	Steps *atomic.Int64
	// Fresh asks a ChangeTracker to bypass the cache of a network file system; see Object.Fresh.
	Fresh bool
}

// ListObserver receives the entries that a listing omits. It must be safe for concurrent use.
type ListObserver interface {
	// OmitEmptyDir is called for an empty directory that only the option empty_dirs would list. key
	// ends in a slash.
	OmitEmptyDir(key string)
}

// Pruner selects the directories that a listing shows as one entry of KindSkipped. It must be safe for
// concurrent use.
type Pruner interface {
	// PruneReason returns the entry's Reason, or "" if the directory must be listed. dir ends in a slash.
	PruneReason(dir string) string
}

// IsSnapshotName reports whether file servers use a directory of this name to show the whole tree once more
// for each snapshot. The names are those of NetApp and Isilon, ZFS, Synology and QNAP.
func IsSnapshotName(name string) bool {
	switch name {
	case ".snapshot", ".zfs", "#snapshot", "@Recently-Snapshot":
		return true
	}
	return false
}

// MountSkipper is a source whose listings may leave out the file systems that are mounted below its root.
type MountSkipper interface {
	// SkipsMountOf reports whether key is below a directory that is left out for that reason. It makes no
	// call unless the location has one_file_system=true.
	SkipsMountOf(key string) (bool, error)
}

// ReasonOtherFileSystem is the Reason of a directory that is skipped because of the option
// one_file_system. It is stored in records, so it must not change.
const ReasonOtherFileSystem = "on another file system"

// ReasonSymlink is the Reason of a symbolic link that is skipped because the option links is not
// set. It is stored in records, so it must not change.
const ReasonSymlink = "symlink"

// The Reasons of symbolic links that cannot be followed. They are stored in records too.
const (
	ReasonBrokenLink = "broken symlink"
	ReasonLinkLoop   = "symlink loop"
)

// OpenOptions selects the range and version that Open reads.
type OpenOptions struct {
	Offset  int64  // the offset of the first byte
	Length  int64  // the number of bytes to read; negative reads to the end
	IfMatch string // the ETag that the object must have; "" accepts any version
	// Size is the listed size in bytes of the IfMatch version, or 0 if unknown. A response with a
	// different size has been transformed, for example decompressed.
	Size int64
	// Describe asks for metadata that is as exact as that of a Stat, even if that takes another request.
	// It holds what a listing or a Stat has shown of the object. If it is nil, the response suffices.
	Describe *Object
}

// FlushWaiter is notified when a write only has to wait for a flush that it shares with other
// writes. Starting further writes at that point makes the flushes cheaper, and keeps the processors
// busy in the meantime.
type FlushWaiter interface {
	// AwaitsFlush is called at most once per write, on the goroutine that called Put.
	AwaitsFlush()
}

// PutOptions holds the options for a write.
type PutOptions struct {
	Meta    Metadata
	ModTime time.Time // the content's modification time, which a file system sets on the file
	// AccessTime is the access time that a file system sets together with ModTime. Zero sets none.
	AccessTime time.Time
	// UploadTime is the time that a VersionStamper reports for the object. Zero means that of the write.
	UploadTime time.Time
	Owner      *Owner       // used by an OwnerKeeper; nil means the current user
	Xattrs     *XattrUpdate // used by an XattrStore; nil leaves the attributes to the file system
	Source     FileAttrs    // the source file's attributes, if known; used by a PermissionKeeper
	Secret     string       // used by a FileRestricter; see Restriction.Secret
	Condition  Condition
	Task       uint64 // the ID of the writing task, used in temporary names
	// BeforeCommit, if not nil, is called just before the final step of a write that has one, such
	// as a rename. An error aborts the write.
	BeforeCommit func() error
	Waiter       FlushWaiter // used by a Flusher; may be nil
	// Kind is KindObject, KindDir for a directory marker, or KindSymlink for a link to Target.
	Kind   Kind
	Target string
	// Size and PartSize are passed to CreateUpload for servers that need them in advance. They are
	// the sizes in bytes of the whole object and of each part except the last, or 0 if unknown.
	Size, PartSize int64
}

// Condition is a precondition for a write. The zero value always holds. A store that cannot check
// conditions (see Capabilities.Conditional) ignores it. A failed condition is an error of class
// Precondition.
type Condition struct {
	Absent bool   // the key must not exist
	ETag   string // the key must exist with this ETag
}

// Body is the content of one Put or part. Reader is read at most once.
type Body struct {
	Reader io.Reader
	Size   int64
	Bytes  []byte    // the whole content if it is in memory, in which case Reader is ignored
	Sums   Checksums // checksums known in advance, sent if the store can verify them
}

// Upload is one open multipart upload.
type Upload struct {
	ID    string
	Began time.Time // according to the store's clock
}

// Part is one part of an upload as the store acknowledged it.
type Part struct {
	Number int
	Size   int64
	ETag   string
	Sums   Checksums
}

// Kind is the type of thing that a key names.
type Kind uint8

// The kinds of keys. Special files (sockets, devices and pipes) and skipped symbolic links are
// listed as KindSkipped, so that they can be counted and reported with a reason. They cannot be
// opened.
const (
	KindObject  Kind = iota
	KindDir          // a directory marker, whose key ends in "/" and which has no content
	KindSymlink      // a symbolic link to Target, copied as a link
	KindSkipped      // listed but never copied; see Object.Reason
)

// Object describes one object. Listings leave Meta nil.
type Object struct {
	Key     string    // relative to the store's root
	Size    int64     // in bytes
	ModTime time.Time // in UTC, with the store's precision
	ETag    string    // opaque and unquoted; "" if the store has none
	Sums    Checksums // checksums of the whole content
	Meta    *Metadata // nil if unknown
	Listed  *Listed   // further properties that a listing showed; may be nil
	Target  string    // the link target, for KindSymlink
	Reason  string    // why a KindSkipped entry is skipped, such as "socket"
	// Err is set for an entry that the listing found but could not read, such as a directory
	// without read permission. The entry counts as a failed object, and the listing continues. Its
	// Kind is KindSkipped.
	Err error
	// Origin is the source's name for the object if that differs from Key, such as its URL in a URL
	// list.
	Origin string
	// Class is the storage class from the listing, or the zero value if the listing has none. Stat
	// and Open report it in Meta.
	Class StorageClass
	// Written is when the store received this version, if that can differ from ModTime. For a file
	// it is the ctime. It is zero if unknown.
	Written time.Time
	// OwnWritten is the file's own ctime if a listing has replaced Written with a later time; see
	// ListOptions.Since. Otherwise it is zero.
	OwnWritten time.Time
	// Identity distinguishes objects that have the same key, size and times. It is a file's inode
	// number or a hash of a weak ETag, or 0 if unknown. It may also differ for identical content,
	// for example between two mounts.
	Identity int64
	// Accessed is a file's access time in Unix nanoseconds, or 0 if unknown. It is never compared.
	Accessed int64
	// Rights is known only for the files and directories of a RightsReader.
	Rights Rights

	// The small fields are adjacent to avoid padding, because listings hold many objects.

	Kind Kind
	// Archived is set if the object must be restored before it can be read. A listing infers this
	// from the storage class alone, so it also sets it for restored objects. Stat is accurate.
	Archived bool
	// OneStream is set if the source can read the object only from the start, so that reading a
	// range also downloads everything before it.
	OneStream bool
	// Deleted is set if the object represents a key's history, whose newest entry is a delete marker.
	Deleted bool
	// Fresh is set if a regular file's ctime was not cached, has fractions of a second, and comes from the
	// file system that its ChangeTracker reports on.
	Fresh   bool
	Privacy Privacy // set only by a FileRestricter
	// Features holds the object's properties that are not copied, as far as the listing, Stat or
	// Open revealed them without an extra request.
	Features Features
}

// Name returns the source's name for the object, which is Origin if set and Key otherwise.
func (o *Object) Name() string {
	if o.Origin != "" {
		return o.Origin
	}
	return o.Key
}

// Metadata holds the properties that are copied along with an object's content.
type Metadata struct {
	ContentType        string
	CacheControl       string
	ContentDisposition string
	ContentEncoding    string
	ContentLanguage    string
	Expires            string            // an HTTP date, kept verbatim
	User               map[string]string // names in lower case, without the store's header prefix
	// The remaining fields are empty if unknown. Stat and Open return Redirect, Class and Encryption,
	// and a TagACLReader returns Tags and Access. In a write, an empty field selects the bucket's
	// default.

	// Redirect is where a website endpoint redirects requests for the object. The tag keeps the digests of
	// uploads that earlier releases began.
	Redirect   string `json:",omitempty"`
	Class      StorageClass
	Encryption Encryption
	Tags       map[string]string
	Access     Access

	// Unknown holds the content headers that a response did not reveal, because the server may have sent
	// a value of its own. Their fields are empty. Each name maps to the only value that the header can
	// have if it is stored, or to "" if it can have any. Writes ignore it. It may also hold
	// UnknownUserMetadata.
	Unknown map[string]string `json:"-"`
}

// UnknownUserMetadata is a name in Metadata.Unknown if the object has user metadata that the server does
// not return. It cannot be the name of a header.
const UnknownUserMetadata = "user metadata"

// WithholdsUserMetadata reports whether User lacks entries that the object has. m may be nil.
func (m *Metadata) WithholdsUserMetadata() bool {
	if m == nil {
		return false
	}
	_, withheld := m.Unknown[UnknownUserMetadata]
	return withheld
}

// MayHave reports whether a content header is unknown, and may be stored with the given value.
func (m *Metadata) MayHave(name, value string) bool {
	only, unknown := m.Unknown[name]
	return unknown && (only == "" || only == value)
}

// Order is the order that a store guarantees for its listings.
type Order uint8

// The listing orders.
const (
	OrderNone  Order = iota // no guaranteed order
	OrderBytes              // ascending byte order
	OrderOther              // ascending by some other rule
)

// Capabilities describes what a store can do, beyond the interfaces that it implements.
type Capabilities struct {
	Scheme      string // such as "s3" or "file"
	Order       Order
	Conditional bool // Put honors Condition
	// ConditionalCreate is set if Put honors Condition.Absent. Conditional implies it.
	ConditionalCreate bool
	// Pinned is set if IfMatch restricts a read to one version. Otherwise the caller must stat the
	// object again after reading it.
	Pinned   bool
	Metadata bool // the store preserves Metadata
	// ExactModTime is set by a store that behaves like a local file system. Do not read it: call
	// the method for the trait that matters, such as KeepsModTime or HasDirectories.
	ExactModTime bool
	ModTimeUnit  time.Duration // the precision of ModTime in listings
	ListsByKeys  bool          // a listing can start at any key and costs one request per page
	MaxKey       int           // the maximum key length in bytes, including the prefix
	// Sums lists the checksums that the store reports, using the names from Checksums.Hex. The
	// provider's page in docs/stores explains which objects have them.
	Sums []string
	// Classes lists the storage classes that a write can request. It is empty if the store has
	// none.
	Classes []StorageClass
	// Tags, Access and Encryption are set if a write can set that property and it can be read back.
	Tags, Access, Encryption bool
	// AlwaysEncrypts is set if every object has at least EncryptionStore.
	AlwaysEncrypts bool
	// HashedBeforeWrite is set if writes are verified only by hashing the data before it is
	// written, without reading it back.
	HashedBeforeWrite bool
}

// The following traits distinguish a file system from a bucket. They all follow from ExactModTime,
// because no store has only some of them. A store that does would add a field for the exception.

// KeepsModTime reports whether a write sets ModTime on the object itself, so that ModTime is the
// time of the content. In other stores it is the time of the upload.
func (c Capabilities) KeepsModTime() bool { return c.ExactModTime }

// HasDirectories reports whether keys are paths in a tree of real directories and symbolic links.
// Such a store cannot hold both "a" and "a/b", and rejects keys that are not valid paths.
func (c Capabilities) HasDirectories() bool { return c.ExactModTime }

// HasCheapReads reports whether reading an object is cheap enough to do it an extra time, for
// example to compute a checksum that the store does not keep.
func (c Capabilities) HasCheapReads() bool { return c.ExactModTime }

// VersionsByTime reports whether an object's size and exact ModTime identify its version, in place
// of an ETag.
func (c Capabilities) VersionsByTime() bool { return c.ExactModTime }

// ChangesInPlace reports whether an object can be modified or appended to while it is being read.
// In other stores a write replaces the whole object.
func (c Capabilities) ChangesInPlace() bool { return c.ExactModTime }

// WritesByRename reports whether a write becomes visible by renaming a temporary file, so that the
// caller can check the previous object just before it is replaced.
func (c Capabilities) WritesByRename() bool { return c.ExactModTime }

// ListsExactNames reports whether a listing has the exact bytes of every name. A server may replace
// characters that its response cannot represent.
func (c Capabilities) ListsExactNames() bool { return c.ExactModTime }

// CanSeek reports whether a listing is in byte order, and can start at any key without reading all
// the keys before it.
func (c Capabilities) CanSeek() bool {
	return c.Order == OrderBytes && (c.ListsByKeys || c.HasDirectories())
}

// MTimeKey is the user metadata key for the source's modification time, in fractional Unix seconds.
// The format is the same as rclone's (https://rclone.org/s3/#modification-times-and-hashes).
const MTimeKey = "mtime"

// VersionOf returns a string that identifies an object's version: its ETag or, if it has none, its
// size and modification time.
func VersionOf(o *Object) string {
	if o.ETag != "" {
		return o.ETag
	}
	return strconv.FormatInt(o.Size, 10) + "-" + strconv.FormatInt(o.ModTime.UnixNano(), 10)
}

// User metadata keys that a copy adds, in addition to MTimeKey.
const (
	// KindKey has the value KindValueSymlink in an object whose content is the target of a symbolic
	// link.
	KindKey          = "brigade-kind"
	KindValueSymlink = "symlink"
	// MD5Key records the MD5 of the content in base64, in the same format as rclone
	// (https://rclone.org/s3/#modification-times-and-hashes).
	MD5Key = "md5chksum"
	// MD5HexKey records it in hexadecimal. On OSS, it is the x-oss-meta-md5 that ossimport writes.
	MD5HexKey = "md5"
	// UIDKey and GIDKey record a file's owner, in the same format as rclone
	// (https://rclone.org/local/#metadata).
	UIDKey = "uid"
	GIDKey = "gid"
)

// MD5Declarer is a Source that reports an object's MD5 as its writer declared it, without checking
// it against the content. Such an MD5 may be that of an earlier version.
type MD5Declarer interface {
	// DeclaresMD5 reports whether a writer can set the MD5 of an object to any value.
	DeclaresMD5() bool
}
