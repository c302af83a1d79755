package transfer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Preserve selects the properties that a copy keeps in addition to the content, content headers and
// user metadata. The zero value selects none.
type Preserve struct {
	Tags        bool   // keep tags; costs one request per object
	Access      bool   // keep ACLs; costs one request per object
	SourceClass bool   // use the storage class closest to the source's
	Class       string // a fixed storage class, by the destination's name for it
	Encryption  bool
	AlwaysMTime bool // record the modification time in metadata even if comparisons do not need it
	Owner       bool // keep file ownership: on the file if run as root, or in an object's metadata
	MD5         bool // record the MD5 in metadata if it is known before the write
	ContentType bool // infer a missing Content-Type from the name or the first bytes
	HardLinks   bool // link the copies of names that are hard links to one file
	Xattrs      bool // keep extended attributes, including POSIX ACLs
	DirTimes    bool // keep the modification times of directories
	Redirects   bool // keep website redirects
	// Refresh updates the tags of unchanged objects if Tags is set, copies objects whose headers have
	// changed, and releases the legal holds that the source has released.
	Refresh bool
	// OptionalTags copies an object without its tags if the destination does not implement them.
	OptionalTags bool
}

// readDetails reads the source object's tags and ACL if the job preserves them. Each takes a
// separate request.
func (b *metadataBuilder) readDetails(ctx context.Context) error {
	b.details, b.lost = store.Metadata{}, nil
	if err := b.readXattrs(ctx); err != nil {
		return err
	}
	want := store.Details{Tags: b.job.Keep.Tags, Access: b.job.Keep.Access}
	from, ok := b.job.Source.(store.TagACLReader)
	if !ok || want == (store.Details{}) || b.src.Kind == store.KindSymlink || b.src.Kind == store.KindSkipped {
		return nil
	}
	err := b.requests.RetryRead(ctx, func() (err error) {
		b.lost, err = from.Detail(b.requests.WithHooks(ctx), b.src.Name(), want, &b.details)
		return err
	})
	if store.ClassOf(err) == store.NotFound {
		err = fmt.Errorf("%w: %w", errVanished, err)
	}
	return sourceErr(err)
}

// sourceMetadata returns the source metadata that the job preserves, with the requested values, before
// it is adapted to the destination.
func (b *metadataBuilder) sourceMetadata() store.Metadata {
	var m store.Metadata
	if b.src.Meta != nil {
		if b.job.Metadata {
			m = *b.src.Meta
		}
		m.Class, m.Encryption, m.Redirect = b.src.Meta.Class, b.src.Meta.Encryption, b.src.Meta.Redirect
	}
	keep := &b.job.Keep
	if !b.job.keepsRedirect(&b.src) {
		m.Redirect = ""
	}
	switch {
	case !keep.SourceClass || keep.Class != "":
		m.Class = store.StorageClass{}
	case m.Class == store.StorageClass{}:
		m.Class = b.src.Class
	}
	if !keep.Encryption || store.WritePolicyOf(b.job.Destination).CustomerKey {
		m.Encryption = store.EncryptionUnknown
	}
	m.Tags, m.Access = b.details.Tags, b.details.Access
	return b.job.requestedFor(&b.src).overlay(m)
}

// keepsRedirect reports whether the job copies the website redirect of src. An empty object with a
// redirect consists of nothing else.
func (job *Job) keepsRedirect(src *store.Object) bool {
	return job.Keep.Redirects || job.Metadata && src.Size == 0
}

func (b *metadataBuilder) addLosses(losses ...store.Loss) { b.res.Lost = append(b.res.Lost, losses...) }

// adapt returns the part of m that the destination can store, and records the rest as lost.
func (b *metadataBuilder) adapt(m store.Metadata) store.Metadata {
	dst := b.job.Destination
	b.addLosses(b.lost...)
	if f, ok := dst.(store.MetadataAdapter); ok {
		kept, lost := f.Fit(m)
		b.addLosses(lost...)
		m = kept
	} else if !dst.Abilities().Metadata {
		b.addLosses(fileSystemLosses(&m)...)
		return store.Metadata{}
	}
	if class := b.job.Keep.Class; class != "" {
		m.Class = store.StorageClasses(dst.Abilities().Classes).Named(class)
	}
	if b.tagsRejected {
		b.addLosses(store.Loss{What: tagLoss, Reason: "rejected by the destination"})
		m.Tags = nil
	}
	if b.redirectRejected {
		b.addLosses(store.Loss{What: headerLosses[0], Reason: "rejected by the destination"})
		m.Redirect = ""
	}
	return b.withoutRejectedClass(m)
}

// dropUnimplemented reports whether a write should be repeated without its redirect or its tags.
// Swift 2.30 responds to both with NotImplemented.
func (b *metadataBuilder) dropUnimplemented(err error) bool {
	switch {
	case store.CodeOf(err) != "NotImplemented" || isSourceErr(err):
		return false
	case b.written.Redirect != "" && !b.redirectRejected:
		b.redirectRejected = true
	case b.job.Keep.OptionalTags && len(b.written.Tags) > 0 && !b.tagsRejected:
		b.tagsRejected = true
	default:
		return false
	}
	return true
}

// withoutRejectedClass removes the storage class from m if the destination has rejected it, and
// records it as lost.
func (b *metadataBuilder) withoutRejectedClass(m store.Metadata) store.Metadata {
	if m.Class.Name != "" && b.job.learned.rejectedClasses.has(m.Class.Name) {
		b.addLosses(store.Loss{What: "storage class", Name: m.Class.Name, Reason: "rejected by the destination"})
		m.Class = store.StorageClass{}
	}
	return m
}

// dropRejectedClass reports whether a write failed because the destination rejected a storage class
// inherited from the source. If so, later writes omit that class. S3-compatible servers and
// Azure accounts support different classes, and this error is the only way to discover which ones.
func (b *metadataBuilder) dropRejectedClass(err error) bool {
	rejected := errors.Is(err, store.ErrClassRejected) || store.CodeOf(err) == "InvalidStorageClass"
	if !rejected || b.written.Class.Name == "" || b.job.Keep.Class != "" {
		return false
	}
	return b.job.learned.rejectedClasses.add(b.written.Class.Name)
}

// fileSystemLosses lists the metadata in m that a file system cannot store, which is everything
// except the modification time. Default values, such as a generic Content-Type, do not count as
// losses.
func fileSystemLosses(m *store.Metadata) (lost []store.Loss) {
	const reason = "not supported by file systems"
	add := func(what, name string) { lost = append(lost, store.Loss{What: what, Name: name, Reason: reason}) }
	if t := m.ContentType; t != "" && t != "application/octet-stream" && t != "binary/octet-stream" {
		add("header", "Content-Type")
	}
	for _, h := range []struct{ name, value string }{
		{"Cache-Control", m.CacheControl}, {"Content-Disposition", m.ContentDisposition}, {"Content-Encoding", m.ContentEncoding},
		{"Content-Language", m.ContentLanguage}, {"Expires", m.Expires},
	} {
		if h.value != "" {
			add("header", h.name)
		}
	}
	for _, name := range sortedKeys(m.User) {
		if _, isTime := compare.RecordedTime(m); name == store.MTimeKey && isTime || name == store.KindKey {
			continue // stored as the file's modification time or type
		}
		add("metadata", name)
	}
	for _, name := range sortedKeys(m.Tags) {
		add("tag", name)
	}
	if m.Redirect != "" {
		add("website redirect", "")
	}
	if m.Class.Name != "" && m.Class.Tier != store.TierStandard {
		add("storage class", m.Class.Name)
	}
	if m.Access != store.AccessUnknown && m.Access != store.AccessPrivate {
		add("access", string(m.Access))
	}
	if m.Encryption != store.EncryptionUnknown {
		add("encryption", string(m.Encryption))
	}
	return lost
}

// sortedKeys returns the keys of m in order. It does not allocate if m is empty, as most are.
func sortedKeys(m map[string]string) []string {
	if len(m) == 0 {
		return nil
	}
	return slices.Sorted(maps.Keys(m))
}

// lostTime returns a loss if the destination file system could not store the modification time.
func (b *metadataBuilder) lostTime(dst *store.Object) []store.Loss {
	want := b.modTime()
	if !b.job.Destination.Abilities().KeepsModTime() || dst.Kind != store.KindObject || want.IsZero() || want.Sub(dst.ModTime).Abs() <= compare.CoarsestTime {
		return nil
	}
	return []store.Loss{{What: "mtime", Reason: "the file system cannot store the date " + want.Format(time.DateOnly)}}
}

// rejectedClasses is the set of storage classes that a job's destination has rejected. It is safe
// for concurrent use.
type rejectedClasses struct {
	mu    sync.Mutex
	names map[string]bool
}

func (c *rejectedClasses) has(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.names[name]
}

// add adds a class to the set. It always returns true, meaning that the write can be retried
// without the class.
func (c *rejectedClasses) add(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names == nil {
		c.names = map[string]bool{}
	}
	c.names[name] = true
	return true
}

// withOwner sets opts to preserve the source object's owner, either as the owner of the file or in
// metadata.
func (b *metadataBuilder) withOwner(opts *store.PutOptions) {
	if !b.job.Keep.Owner {
		return
	}
	owner, ok := b.owner()
	if !ok {
		return
	}
	if b.job.Destination.Abilities().Metadata {
		opts.Meta = withUser(withUser(opts.Meta, store.UIDKey, strconv.Itoa(owner.UID)), store.GIDKey, strconv.Itoa(owner.GID))
		return
	}
	to, ok := b.job.Destination.(store.OwnerKeeper)
	if !ok || !to.GivesAway() {
		b.unsetOwner = &owner
		return
	}
	opts.Owner = &owner
	opts.Meta.User = maps.Clone(opts.Meta.User)
	delete(opts.Meta.User, store.UIDKey)
	delete(opts.Meta.User, store.GIDKey)
}

// lostOwner returns a loss if the owner could not be set, unless the finished copy has it anyway.
func (b *metadataBuilder) lostOwner() []store.Loss {
	if b.unsetOwner == nil {
		return nil
	}
	if to, ok := b.job.Destination.(store.Owned); ok {
		if have, known := to.Owner(b.key); known && have == *b.unsetOwner {
			return nil
		}
	}
	return []store.Loss{{What: "owner", Reason: "only root can change the owner of a file"}}
}

// owner returns the source object's owner, from the file system or from the object's metadata.
func (b *metadataBuilder) owner() (owner store.Owner, ok bool) {
	if from, ok := b.job.Source.(store.Owned); ok {
		return from.Owner(b.src.Name())
	}
	if b.src.Meta == nil {
		return owner, false
	}
	uid, err := strconv.ParseUint(b.src.Meta.User[store.UIDKey], 10, 31)
	if err != nil {
		return owner, false
	}
	gid, err := strconv.ParseUint(b.src.Meta.User[store.GIDKey], 10, 31)
	return store.Owner{UID: int(uid), GID: int(gid)}, err == nil
}

// keepOwners configures the destination to give directories the same owners as at the source.
func (job *Job) keepOwners() {
	from, owned := job.Source.(store.Owned)
	if to, ok := job.Destination.(store.OwnerKeeper); ok && owned && job.Keep.Owner && to.GivesAway() {
		to.KeepOwners(from)
	}
}
