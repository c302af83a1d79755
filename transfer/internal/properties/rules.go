package properties

import (
	"cmp"
	"crypto/sha256"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/mediatype"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// Rules holds the stores and the options that determine the properties of a job's copies.
type Rules struct {
	Source      store.Source
	Destination store.Destination // nil if the job only lists
	Histories   *history.Stores   // nil unless the job copies all versions of each key
	Metadata    bool              // copy content headers and user metadata
	Keep        Preserve
	Same        Sameness
	Requested   *Requested // nil unless the job sets values on its copies
	// OriginalName is the name of the job's only object at the source if the copy gets another, or "".
	OriginalName string
}

// Preserve selects the properties that a copy keeps in addition to the content, content headers and
// user metadata. The zero value selects none.
type Preserve struct {
	Tags        bool   // keep tags; may cost one request per object
	Access      bool   // keep ACLs; costs one request per object
	SourceClass bool   // use the storage class closest to the source's
	Class       string // a fixed storage class, by the destination's name for it
	Encryption  bool
	AlwaysMTime bool // record the modification time in metadata even if comparisons do not need it
	Owner       bool // keep file ownership: on the file if run as root, or in an object's metadata
	MD5         bool // record the MD5 in metadata if it is known before the write
	MD5Hex      bool // record it under ossimport's name too; requires MD5
	ContentType bool // infer a missing Content-Type from the name or the first bytes
	HardLinks   bool // link the copies of names that are hard links to one file
	Xattrs      bool // keep extended attributes, including POSIX and NFSv4 ACLs
	DirTimes    bool // keep the modification times of directories
	AccessTimes bool // give files and directories the access times of their sources
	Redirects   bool // keep website redirects
	// MediaTypes is "rclone" or "aws" to infer a Content-Type as that tool does, or "".
	MediaTypes string
	// UploadTime gives a file the upload time of its object, even if the metadata records another time.
	UploadTime bool
	// Refresh updates the tags of unchanged objects if Tags is set, copies objects whose headers have
	// changed, and releases the legal holds that the source has released.
	Refresh bool
	// OptionalTags copies an object without its tags if the destination rejects them.
	OptionalTags bool
}

// Sameness selects the values that a store normally assigns itself, and that a copy keeps.
type Sameness struct {
	// Wanted is set if copies keep their ETags where possible, and any change is reported.
	Wanted bool
	// Stamps is set if copies are written with the upload times of their sources. The destination must
	// have no versions, because MinIO takes the one with the latest time for the current one.
	Stamps bool
	// VersionStamps is like Stamps for a job with histories, but is only an expectation.
	VersionStamps bool
	// AllKinds is set if folder objects and symbolic links are compared and deleted like other objects.
	AllKinds bool
}

// toFileSystem reports whether the destination is a file system.
func (r *Rules) toFileSystem() bool {
	return r.Destination != nil && r.Destination.Abilities().HasDirectories()
}

// AddsMD5 reports whether the job adds the user metadata name to its copies, with their MD5.
func (r *Rules) AddsMD5(name string) bool {
	switch name {
	case store.MD5Key:
		return r.Keep.MD5
	case store.MD5HexKey:
		return r.Keep.MD5Hex
	}
	return false
}

// KeepsHardLinks reports whether the job preserves hard links and its destination can have them.
func (r *Rules) KeepsHardLinks() bool {
	_, ok := r.Destination.(store.FileSystem)
	return ok && r.Keep.HardLinks
}

// KeepsXattrs reports whether the job copies extended attributes from or to a file system.
func (r *Rules) KeepsXattrs() bool {
	return r.Keep.Xattrs && xattr.Involves(r.Source, r.Destination)
}

// KeepsAccessTimes reports whether the job preserves access times, and both of its stores have them.
func (r *Rules) KeepsAccessTimes() bool {
	_, from := r.Source.(store.FileSystem)
	_, to := r.Destination.(store.FileSystem)
	return r.Keep.AccessTimes && from && to
}

// KeptFeatures returns the features that the job's options preserve.
func (r *Rules) KeptFeatures() store.Features {
	return r.Histories.Features() | store.FeatureTags.If(r.Keep.Tags) | store.FeatureRedirect.If(r.Keep.Redirects)
}

// KeepsRedirect reports whether the job copies the website redirect of src. An empty object with a
// redirect consists of nothing else.
func (r *Rules) KeepsRedirect(src *store.Object) bool {
	isOnlyRedirect := r.Metadata && src.Size == 0
	return r.Keep.Redirects || isOnlyRedirect
}

// IsFilledMarker reports whether src is a directory marker with content that is bound for a file
// system, where it becomes a plain directory.
func (r *Rules) IsFilledMarker(src *store.Object) bool {
	return proof.IsMarkerWithContent(src) && r.toFileSystem()
}

// RootMarkerReason returns why src is filtered if it is the marker of the source's own prefix and is
// bound for a file system or the top of a bucket, where it has no name. Otherwise it returns "".
func (r *Rules) RootMarkerReason(src *store.Object) string {
	switch {
	case src.Key != "", r.canNameRoot():
		return ""
	case src.Size > 0:
		return "directory marker of the source itself; a directory cannot hold its content, which is lost"
	}
	return "directory marker of the source itself"
}

// canNameRoot reports whether the destination can have an object with the empty key.
func (r *Rules) canNameRoot() bool {
	if r.toFileSystem() {
		return false
	}
	names, checks := r.Destination.(store.KeyChecker)
	return !checks || names.CheckKey("") == nil
}

// TypeByName returns the content type for the name of src. final is false if the content decides.
func (r *Rules) TypeByName(src *store.Object) (found string, final bool) {
	name := cmp.Or(r.OriginalName, src.Key)
	switch r.Keep.MediaTypes {
	case "rclone":
		return mediatype.LikeRclone(src.Key), true
	case "aws":
		return mediatype.LikeAWS(name), true
	}
	found = mediatype.ByName(name)
	return found, found != ""
}

// Fingerprint returns the Record.Fingerprint of a source object with the given tags and ACL.
func (r *Rules) Fingerprint(src *store.Object, features store.Features, details *store.Metadata) string {
	var tags map[string]string
	var suffix string
	if r.Keep.Tags && len(details.Tags) > 0 {
		tags, suffix = details.Tags, move.WithTags
	}
	var m store.Metadata
	if src.Meta != nil {
		m = *src.Meta
	}
	// A bucket's listing and its Stat agree only on whole seconds, and only an open file shows xattrs.
	text := fmt.Appendf(nil, "%d %d %#v %q %q", src.ModTime.Unix(), features&^store.FeatureXattrs, m, tags, details.Access)
	return fmt.Sprintf("%.8x%s", sha256.Sum256(text), suffix)
}
