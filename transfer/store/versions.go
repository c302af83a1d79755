package store

import (
	"context"
	"errors"
	"time"
)

// NullVersion is the ID of a version that was written before versioning was enabled, or while it
// was suspended. A key has at most one, and the next such write replaces it, so the ID alone does
// not identify fixed content.
const NullVersion = "null"

// VersionState describes whether a bucket keeps versions. The zero value is a bucket that has never
// had versioning, or a server without it.
type VersionState struct {
	Enabled   bool // every write adds a version
	Suspended bool // a write replaces the null version, and older versions remain
}

// HasHistory reports whether the bucket may hold more than the current version of a key.
func (s VersionState) HasHistory() bool { return s.Enabled || s.Suspended }

// Version is one entry in a key's history.
type Version struct {
	// Object describes the version as an ordinary listing would. A delete marker has only Key and
	// ModTime.
	Object
	ID     string // opaque and never empty; may be NullVersion
	Marker bool   // the entry is a delete marker
	Latest bool   // the server reported the entry as the key's newest
}

// VersionQuery selects one page of a version listing. Keys are relative to the store's root.
type VersionQuery struct {
	Prefix string // list only keys with this prefix; use a whole key to list its history first
	// KeyMarker starts the page after all versions of that key or, with IDMarker, after that
	// version of the key. If both are empty, the page starts at the first key.
	KeyMarker, IDMarker string
	Max                 int // the maximum number of entries; 0 lets the store choose
	// Show is like ListOptions.Show, and may also hold FeatureRetention for the lock.
	Show Features
}

// VersionPage is one page of a version listing, exactly as the server sent it. Some servers repeat,
// omit or reorder entries, so read listings through package transfer/versions.
type VersionPage struct {
	Entries         []Version // in the order of the response
	Truncated       bool      // another page follows
	NextKey, NextID string    // the markers for the next page, if Truncated is set
}

// VersionSource is a Source whose bucket can keep older versions.
type VersionSource interface {
	Source
	// VersionState reads the bucket's versioning state. A denied request is an error.
	VersionState(ctx context.Context) (VersionState, error)
	// ListVersions fetches one page.
	ListVersions(ctx context.Context, q VersionQuery) (VersionPage, error)
	// AtVersion returns a view of the store in which Stat, Open, Detail, Restore and StatPart
	// address the given version of key. It sends no request and need not be closed. Other keys are
	// an error, and no Copier can copy from the view. A version that no longer exists, or that is a
	// delete marker, is an error of class NotFound.
	AtVersion(key, id string) Source
}

// SingleVersionSource is a VersionSource whose location may name an object that no longer exists.
type SingleVersionSource interface {
	// SingleIf is like SingleObjectSource.Single, but calls stat to look for the object. stat returns
	// an error of class NotFound if there is none.
	SingleIf(stat func(key string) error) (key string, ok bool, err error)
}

// VersionStamp is the ID and time for a new version or delete marker. A zero field leaves the choice
// to the server. Only a VersionStamper whose CanStamp returns true accepts other values.
type VersionStamp struct {
	ID string
	// Time also determines the position in the history, whatever the order of the writes. Give the
	// versions of a key distinct times.
	Time time.Time
	// First is set, together with ID, if the key has no entry yet.
	First bool
}

// VersionDestination is a Destination that can add entries to a key's history. It never resends a
// write that may have succeeded, because that would add a second entry.
type VersionDestination interface {
	Destination
	VersionSource
	// NewVersion returns a view of the store that writes one version of key. It sends no request
	// and need not be closed.
	NewVersion(key string, stamp VersionStamp) VersionWriter
	// PutMarker adds a delete marker and returns the ID in the response, or "" if the response
	// reports no marker. Some servers add none if the key has no current version. The caller must
	// list the key before it repeats a failed call, unless IsRejected is true for the error: a
	// second request adds a second marker or, if the stamp has an ID, removes the first.
	PutMarker(ctx context.Context, key string, stamp VersionStamp) (id string, err error)
}

// VersionRemover is a VersionSource that can remove versions for good. Jobs remove only their own
// temporary objects and, on request, delete markers.
type VersionRemover interface {
	// RemoveVersion removes one version or delete marker. A missing one is not an error.
	RemoveVersion(ctx context.Context, key, id string) error
}

// VersionWriter is a view of a store that writes at most one version of one key, with Put or a
// multipart upload. It implements the store's optional interfaces for uploads, checksums and
// metadata, but not Copier. Write conditions are ignored.
//
// After a write that succeeded, further writes fail with ErrVersionWritten, and reads address the
// new version. After a write that may have succeeded, further writes fail with ErrUncertainWrite and
// send nothing, and reads address no version: they fail with class NotFound, as they do before the
// first write. Delete removes only the version that the view wrote, and allows another write.
type VersionWriter interface {
	Destination
	// Written returns the ID of the version that the view wrote, or "" if it knows of none.
	// uncertain is true if a write may have added a version whose ID is unknown. The caller must
	// then list the key to find out.
	Written() (id string, uncertain bool)
}

// Errors from a VersionWriter. Both have class Permanent.
var (
	ErrVersionWritten = errors.New("the version has already been written")
	ErrUncertainWrite = errors.New("an earlier write may have succeeded, and repeating it could duplicate the version")
)

// IsRejected reports whether err shows that the server refused a write, which therefore had no
// effect. Timeouts and most 5xx responses leave that open.
func IsRejected(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && IsRejection(e.Status)
}

// IsRejection is like IsRejected for the HTTP status of a response.
func IsRejection(status int) bool {
	// Proxies send 408 and 499 for requests that they may have forwarded.
	return status >= 300 && status < 499 && status != 408 || status == 501
}

// VersionStamper is a VersionDestination that may let the writer choose IDs and times.
type VersionStamper interface {
	// CanStamp reports whether the server honors a VersionStamp. It creates no version. The result
	// is cached.
	CanStamp(ctx context.Context) (bool, error)
	// ValidVersionID reports whether such a server accepts id in a VersionStamp.
	ValidVersionID(id string) bool
	// NewVersionID returns a random ID that such a server accepts.
	NewVersionID() string
}

// The retention modes of Object Lock.
const (
	LockGovernance = "GOVERNANCE" // users with a special permission can shorten the retention
	LockCompliance = "COMPLIANCE" // nobody can shorten the retention
)

// VersionLock is the Object Lock state of one version. The zero value means that it is not locked.
type VersionLock struct {
	Mode      string    // LockGovernance or LockCompliance; "" if the version has no retention
	Until     time.Time // the end of the retention, which may be in the past; zero if Mode is ""
	LegalHold bool
	// EventHold is set if the retention cannot end before the hold is released. It is read, but never set.
	EventHold bool
}

// VersionLocker is a VersionSource with Object Lock. All of its requests may be repeated.
type VersionLocker interface {
	// HasObjectLock reports whether the bucket has Object Lock. A denied request is an error.
	HasObjectLock(ctx context.Context) (bool, error)
	// ReadLock reads a version's retention and legal hold with two requests. A denied request is an
	// error.
	ReadLock(ctx context.Context, key, id string) (VersionLock, error)
	// SetRetention sets or extends a version's retention. Servers reject a date in the past.
	SetRetention(ctx context.Context, key, id, mode string, until time.Time) error
	// SetLegalHold places or releases a version's legal hold.
	SetLegalHold(ctx context.Context, key, id string, on bool) error
}

// CurrentLocker is a VersionLocker that can find the current version of a key without a listing.
type CurrentLocker interface {
	VersionLocker
	// CurrentVersion returns the ID and the ETag of a key's current version. A missing key is an error
	// of class NotFound.
	CurrentVersion(ctx context.Context, key string) (id, etag string, err error)
}
