package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"
)

// DeleteChecker is a Destination that can detect reasons not to delete an object that are not
// apparent from its listing.
type DeleteChecker interface {
	// Doubt returns a reason to keep an object that appears to be missing from the source, or "" if
	// there is none. Examples are that a parent directory was moved into place recently, or that the
	// object is on another file system.
	Doubt(ctx context.Context, key string, q DeleteQuery) (reason string, err error)
}

// DeleteQuery holds what a job knows about an object that it would delete.
type DeleteQuery struct {
	Since time.Time // the time from which a directory that is moved into place counts as recent
	// Partly is set if the job covers only part of the source, so that an excluded source file may have an
	// equivalent name.
	Partly bool
	Own    bool // the object is an unchanged copy that the job, a migration, has made
	Copied bool // like Own, for a job of any kind
}

// NameChecker is a Source whose lookups may disagree with its directories. A mount serves lookups from its
// cache, may ignore case, and may list names that it cannot open. The methods use a new listing of the directory.
type NameChecker interface {
	// IsListed reports whether key exists, although a Stat has not found it.
	IsListed(key string) (bool, error)
	// Unopenable returns nil if key, which a lookup has not found, is really gone. Otherwise it returns the
	// error for that object.
	Unopenable(key string) error
	// IsFormerName reports whether key, which a Stat has found, only resolves to an entry whose name differs in
	// case, or to one that the client has cached.
	IsFormerName(key string) bool
}

// Fetcher is a Source that has no request for an object's properties alone, so that a Stat followed
// by an Open asks for the content twice.
type Fetcher interface {
	// Fetch is Stat for a caller that intends to read the object. It also returns all of the content, which
	// the caller must close, unless the object has more than maxSize bytes and can be read in ranges. With
	// content, the size may be UnknownSize, and OneStream is set if the server does not announce ranges.
	Fetch(ctx context.Context, key string, maxSize int64) (content io.ReadCloser, o Object, err error)
	// Distrust records that the ETags or times of key's server differ between responses, so that none of
	// its objects can be read in ranges.
	Distrust(key string)
	// Distrusts reports whether Distrust was called for key's server.
	Distrusts(key string) bool
}

// EmptyFolderSource is a Source that can report when a directory became empty.
type EmptyFolderSource interface {
	// EmptySince examines the directory that contains key, or its nearest existing ancestor. If
	// that directory is empty, it returns the directory's modification time.
	EmptySince(ctx context.Context, key string) (since time.Time, empty bool, err error)
}

// DirectoryLister is a Source that has real directories, and can be configured to list empty ones.
type DirectoryLister interface {
	// ListsEmptyDirectories reports whether a listing includes a marker for each empty directory.
	ListsEmptyDirectories() bool
}

// KeyHider is a store whose server may accept both "a" and "a/b", but list only one of them.
type KeyHider interface {
	// Hides is HidesNothing until the server has responded.
	Hides() Hiding
}

// Hiding names the keys that a write can remove from the listings of a store.
type Hiding int32

// The values of Hiding.
const (
	HidesNothing  Hiding = iota
	HidesParent          // writing "a/b" hides "a"
	HidesChildren        // writing "a" hides "a/b"
)

// WriterFinder is a Source that may know whether a process has a file open for writing.
type WriterFinder interface {
	// HasWriter reports whether a process is known to have the file open.
	HasWriter(key string) bool
	// MayHaveWriter is also true if that is unknown, as for the files of other users and machines.
	MayHaveWriter(key string) bool
}

// FileRemover is a Source from which a move can delete files. It is the only way to change a file
// system that was opened as a source.
type FileRemover interface {
	// RemoveFile deletes the file or symbolic link that was describes, as Stat returned it. If the file
	// has changed since, or a process has it open for writing, it stays and the error has class Changed.
	// confirm is called while the key does not exist, and its error also keeps the file.
	RemoveFile(ctx context.Context, was *Object, confirm func() error) error
	// HasWriter reports whether a process is known to have the file at key open for writing.
	HasWriter(key string) bool
	// RecoverFile undoes a RemoveFile of key that a crash interrupted, if there was one.
	RecoverFile(ctx context.Context, key string) error
	// RecoverWhileListing makes later listings do that for every file that they come across.
	RecoverWhileListing()
	// RemoveEmptyDir removes a directory, whose key ends in "/", unless it has entries. It reports
	// whether the directory is gone.
	RemoveEmptyDir(ctx context.Context, key string) (gone bool, err error)
}

// FileMover is a Destination that can take over a file from a source on the same file system.
type FileMover interface {
	// PrepareRename creates the directory for key, and reports whether it is on the same mount as the
	// source's file.
	PrepareRename(ctx context.Context, from Source, key string) bool
	// RenameFrom atomically moves the source's file that was describes to the same key here. It replaces
	// nothing. The file stays for the same reasons as in FileRemover.RemoveFile.
	RenameFrom(ctx context.Context, from Source, was *Object) (Object, error)
}

// TagCounter is a Source whose Stat may show whether an object has tags.
type TagCounter interface {
	// StatCountsTags reports whether an object without FeatureTags is certain to have no tags.
	StatCountsTags() bool
}

// FileSyncer is a Flusher whose objects may have been written by a program that did not sync them.
type FileSyncer interface {
	// SyncFile makes the content of a regular file durable. Flush does that for its name.
	SyncFile(ctx context.Context, key string) error
}

// PathBacked is a Destination that may be backed by a directory, on this machine or on a server.
type PathBacked interface {
	// Place returns the store's path, which is its directory or its bucket and prefix.
	Place() string
}

// OverlapChecker is a store that can detect whether another store exposes some of the same files
// under any path.
type OverlapChecker interface {
	// Shares describes how a change here could also change the other store, or returns "" if it cannot.
	Shares(with Source) (how string, err error)
}

// Protector is a Destination with objects that no job may replace or copy to another key.
type Protector interface {
	// Protected returns an error if the object at key is protected.
	Protected(key string) error
}

// SparseSource is a Source that can report which files are sparse.
type SparseSource interface {
	HasHoles(key string) bool
}

// Owner is a file's numeric user and group ID.
type Owner struct{ UID, GID int }

// Owned is a Source whose objects have owners.
type Owned interface {
	// Owner returns the owner of a file, or of a directory if key ends in "/". ok is false if the
	// owner is unknown.
	Owner(key string) (owner Owner, ok bool)
}

// OwnerKeeper is a Destination whose objects have owners.
type OwnerKeeper interface {
	// GivesAway reports whether the store is permitted to set owners, as PutOptions.Owner and
	// KeepOwners require.
	GivesAway() bool
	// KeepOwners makes implicitly created parent directories copy their owners from the given
	// source.
	KeepOwners(from Owned)
}

// A temporary file is named ".brigade-NONCE-TASK.COUNTER.tmp", where NONCE is the job's nonce. It
// is created in the same directory as its target.
const (
	TempPrefix = ".brigade-"
	TempSuffix = ".tmp"
)

const nonceDigits = 32

// TempSweeper is a Destination that creates temporary files next to its objects and can search the
// whole store for them.
type TempSweeper interface {
	// SweepTemp removes all temporary files with this job's nonce, from every task. No writes with
	// that nonce may be in progress.
	SweepTemp(ctx context.Context) error
}

// IsTemporary reports whether key names a temporary file of any job. Such a file is left over from
// a crash, or is a copy of such a leftover, and is not user data.
func IsTemporary(key string) bool {
	if !strings.HasSuffix(key, TempSuffix) {
		return false
	}
	name := key[strings.LastIndexByte(key, '/')+1:]
	rest, ok := strings.CutPrefix(strings.TrimSuffix(name, TempSuffix), TempPrefix)
	nonce, rest, cut := strings.Cut(rest, "-")
	task, counter, whole := strings.Cut(rest, ".")
	if !ok || !cut || !whole || len(nonce) != nonceDigits || !isNumber(task) || !isNumber(counter) {
		return false
	}
	_, err := hex.DecodeString(nonce)
	return err == nil
}

func isNumber(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// ProbePrefix returns the name prefix of the probe object that a job writes to a destination
// directory to test whether it also appears at the source.
func ProbePrefix(nonce, folder string) string {
	sum := sha256.Sum256([]byte("probe " + nonce + " " + folder))
	return fmt.Sprintf("%s%x-", TempPrefix, sum[:16])
}

// Features is a set of properties of a source that Brigade detects but does not copy. Nodes send
// it to each other as a number, so the values must not change.
type Features uint16

// The individual features. For a bucket, each means that its objects may have that property.
const (
	FeatureVersions   Features = 1 << iota // the store keeps older versions
	FeatureRetention                       // the object is locked until a future date
	FeatureLegalHold                       // the object is locked until the hold is released
	FeatureRedirect                        // a website endpoint redirects requests for the object
	FeatureHardLink                        // the file has more than one name
	FeatureXattrs                          // the file has extended attributes
	FeatureTags                            // the object has tags
	FeatureUploadTime                      // the objects have upload times that matter; set only for a whole job
	// FeatureEventHold locks an object until the hold is released, and for some time after that. It is never
	// set for a bucket, because older nodes can decode only the eight features above.
	FeatureEventHold
)

// featureNames holds the names that reports use, in the order of the bits.
var featureNames = [...]string{
	"older versions", "retention", "legal hold", "website redirect", "hard link", "xattrs", "tag", "upload time",
	"event hold",
}

// All yields each feature in the set with its name.
func (f Features) All() iter.Seq2[Features, string] {
	return func(yield func(Features, string) bool) {
		for i, name := range featureNames {
			if f&(1<<i) != 0 && !yield(1<<i, name) {
				return
			}
		}
	}
}

// Names returns the names of the features in the set, or nil if it is empty.
func (f Features) Names() (names []string) {
	for _, name := range f.All() {
		names = append(names, name)
	}
	return names
}

// If returns f if present is true, and the empty set otherwise.
func (f Features) If(present bool) Features {
	if present {
		return f
	}
	return 0
}

// BucketInspector is a Source whose bucket can have Features.
type BucketInspector interface {
	// BucketFeatures reads the bucket's configuration with a few requests. A setting that cannot
	// be read is treated as absent. If versioningHidden is true, the caller can still learn of
	// FeatureVersions from Stat.
	BucketFeatures(ctx context.Context) (found Features, versioningHidden bool)
}
