package transfer

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/access"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/mediatype"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// metadataBuilder builds the metadata for a write, and records the metadata that the destination
// cannot store.
type metadataBuilder struct {
	*taskEnv
	*copyState
	source *sourceState

	details      store.Metadata      // the source's tags and ACL, if the job preserves them
	lost         []store.Loss        // losses found while reading details
	unsetOwner   *store.Owner        // the source's owner if this process may not set it; otherwise nil
	xattrs       *xattr.Transfer     // nil unless the job preserves extended attributes
	written      store.Metadata      // the metadata in the latest putOptions
	rewrite      *properties.Rewrite // nil unless the object is written only to get the requested values
	tagsDue      bool                // the source's tags are yet to be added to details
	beforeCommit func() error        // replaces the lease check before a rename; may be nil
}

// putOptions returns the options for writing the version being copied. The argument content is nil
// unless the object is in memory. The argument comparable is true if the source and destination
// listings will show checksums of this object that can be compared.
//
// The modification time is recorded in the metadata if the listings will not be comparable, or if
// the source has exact modification times. A time that is already in the source's metadata is kept.
func (b *metadataBuilder) putOptions(comparable bool, content []byte) store.PutOptions {
	opts := b.buildOptions(comparable, content)
	b.noteIntent(b.src.ETag, opts.ModTime)
	return opts
}

// buildOptions is like putOptions, but announces no write in the journal.
func (b *metadataBuilder) buildOptions(comparable bool, content []byte) store.PutOptions {
	modTime, _ := b.job.rules().ContentTime(&b.src)
	opts := store.PutOptions{ModTime: modTime, Task: b.task.ID, BeforeCommit: b.lease.Check, Kind: b.src.Kind, Meta: b.sourceMetadata()}
	if b.beforeCommit != nil {
		opts.BeforeCommit = b.beforeCommit
	}
	if b.job.Same.Stamps && b.src.ModTime.Unix() > 0 { // MinIO takes an earlier time for a missing one.
		opts.UploadTime = b.src.ModTime
	}
	dst := b.job.Destination.Abilities()
	b.res.Lost = nil
	if b.job.Keep.MD5 && b.src.Kind == store.KindObject {
		opts.Meta = b.withMD5(opts.Meta, content)
	}
	if b.infersType() && opts.Meta.ContentType == "" {
		opts.Meta.ContentType = b.contentType(content)
	}
	record := b.job.Keep.AlwaysMTime || b.job.Update || b.job.Source.Abilities().KeepsModTime() || !comparable ||
		properties.HasOwnKey(&b.src) || store.WritePolicyOf(b.job.Destination).CustomerKey
	if opts.ModTime.IsZero() { // the source reports no time
		record = false
	}
	_, recorded := opts.Meta.User[store.MTimeKey]
	if record && !recorded && dst.Metadata && !dst.KeepsModTime() && b.src.Kind != store.KindDir {
		opts.Meta = withUser(opts.Meta, store.MTimeKey, properties.FormatTime(opts.ModTime))
	}
	b.withOwner(&opts)
	b.withXattrs(&opts)
	opts.Meta = b.adapt(opts.Meta)
	b.written = opts.Meta
	return opts
}

// listingsComparable reports whether the source and destination listings will show comparable
// checksums for the object.
func (b *metadataBuilder) listingsComparable() bool {
	// A server-side copy can add a time only if it knows the rest of the metadata.
	opaque := b.src.Meta != nil && b.writesKMS()
	return b.src.Sums.MD5 != "" && !opaque || b.listsQETags()
}

// listsQETags reports whether the source and destination listings both show a QETag for the object.
func (b *metadataBuilder) listsQETags() bool { return b.src.Sums.QETag != "" && reportsQETags(b.job) }

// isRecordedLink reports whether the object represents a symbolic link and is being copied to a
// file system.
func (b *metadataBuilder) isRecordedLink() bool {
	return proof.RepresentsLink(&b.src) && b.src.Size > 0 && b.src.Size <= proof.MaxLinkTarget && !b.job.Destination.Abilities().Metadata
}

// withUser returns m with one user metadata key set. It copies the map, because the original is
// shared.
func withUser(m store.Metadata, name, value string) store.Metadata {
	user := make(map[string]string, len(m.User)+1)
	maps.Copy(user, m.User)
	user[name] = value
	m.User = user
	return m
}

// withMD5 returns m with the MD5 of the content added. content is nil unless the object is in
// memory.
func (b *metadataBuilder) withMD5(m store.Metadata, content []byte) store.Metadata {
	sum := b.src.Sums.MD5
	switch {
	case sum != "":
	case content != nil:
		made := md5.Sum(content)
		sum = string(made[:])
	case b.source.prehashed != nil:
		sum = b.source.prehashed.sums.MD5
	default:
		if m.User[store.MD5Key] == "" {
			b.addLosses(store.Loss{What: "metadata", Name: store.MD5Key, Reason: "the MD5 is not known before the upload starts"})
		}
		return m
	}
	if b.job.Keep.MD5Hex {
		m = withUser(m, store.MD5HexKey, hex.EncodeToString([]byte(sum)))
	}
	return withUser(m, store.MD5Key, base64.StdEncoding.EncodeToString([]byte(sum)))
}

// infersType reports whether a Content-Type should be inferred if the source object has none, as is
// the case for files. Without a Content-Type, browsers download a page instead of displaying it.
func (b *metadataBuilder) infersType() bool {
	return b.job.Keep.ContentType && b.job.Metadata && b.job.Destination.Abilities().Metadata && !b.serverSide && b.src.Kind == store.KindObject
}

// needsHead reports whether the first bytes of an unbuffered object must be read to detect its
// content type.
func (b *metadataBuilder) needsHead() bool {
	return b.source.head == nil && b.infersType() && !b.job.Source.Abilities().Metadata && !b.isTypedByName()
}

func (b *metadataBuilder) isTypedByName() bool {
	_, final := b.job.rules().TypeByName(&b.src)
	return final
}

// contentType detects the content type from the key, or else from the first bytes. content is nil
// unless the object is in memory.
func (b *metadataBuilder) contentType(content []byte) string {
	if found, final := b.job.rules().TypeByName(&b.src); final {
		return found
	}
	if content == nil {
		content = b.source.head
	}
	return mediatype.ByContent(content)
}

// readDetails reads the source object's tags and ACL if the job preserves them. Each takes a
// separate request.
func (b *metadataBuilder) readDetails(ctx context.Context) error { return b.startDetails(ctx, false) }

// startDetails is like readDetails. If laterTags is set, it leaves the tags to finishTags.
func (b *metadataBuilder) startDetails(ctx context.Context, laterTags bool) error {
	b.details, b.lost, b.tagsDue = store.Metadata{}, nil, laterTags
	if err := b.readXattrs(ctx); err != nil {
		return err
	}
	return b.addDetails(ctx, store.Details{Tags: b.job.Keep.Tags && !laterTags, Access: b.job.Keep.Access})
}

// mayKnowTags reports whether the job preserves the tags of src, and the response to a read may spare the
// request for them.
func (job *Job) mayKnowTags(src *store.Object) bool {
	from := job.Source
	if job.Histories != nil {
		from = job.Histories.Source
	}
	return job.Keep.Tags && job.Move == nil && (src.Listed.Shows(store.FeatureTags) || from.Abilities().Tags && !properties.MustReadTags(from, false))
}

// finishTags adds the tags that startDetails has left. It sends no request if a response has shown that
// the object has none, or that it has some and the listing has shown them.
func (b *metadataBuilder) finishTags(ctx context.Context) error {
	if !b.tagsDue {
		return nil
	}
	var listed map[string]string
	if b.src.Listed.Shows(store.FeatureTags) {
		listed = b.src.Listed.Tags
	}
	tagged := (b.src.Features|b.source.features.get())&store.FeatureTags != 0
	if b.src.Meta != nil && tagged == (len(listed) > 0) {
		b.details.Tags = listed
	} else if err := b.addDetails(ctx, store.Details{Tags: true}); err != nil {
		return err
	}
	b.tagsDue = false
	return nil
}

func (b *metadataBuilder) addDetails(ctx context.Context, want store.Details) error {
	from, ok := b.job.Source.(store.TagACLReader)
	if !ok || want == (store.Details{}) || b.src.Kind == store.KindSymlink || b.src.Kind == store.KindSkipped {
		return nil
	}
	err := b.requests.RetryRead(ctx, func() error {
		lost, err := from.Detail(b.requests.WithHooks(ctx), b.src.Name(), want, &b.details)
		b.lost = append(b.lost, lost...)
		return err
	})
	if store.ClassOf(err) == store.NotFound {
		err = fmt.Errorf("%w: %w", handler.ErrVanished, err)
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
	if m.WithholdsUserMetadata() { // The copy will not have it; see withheldMetadata.
		m.Unknown = maps.Clone(m.Unknown)
		delete(m.Unknown, store.UnknownUserMetadata)
	}
	keep := &b.job.Keep
	if !b.job.rules().KeepsRedirect(&b.src) {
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
	return b.job.rules().WithRequested(&b.src, b.rewrite.WithKept(&b.src, m))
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
		b.addLosses(properties.FileSystemLosses(&m)...)
		return store.Metadata{}
	}
	if class := b.job.Keep.Class; class != "" {
		m.Class = store.StorageClasses(dst.Abilities().Classes).Named(class)
	}
	return b.withoutRejected(m)
}

// lostTime returns a loss if the destination file system could not store the modification time.
func (b *metadataBuilder) lostTime(dst *store.Object) []store.Loss {
	want, _ := b.job.rules().ContentTime(&b.src)
	if !b.job.Destination.Abilities().KeepsModTime() || dst.Kind != store.KindObject || want.IsZero() || want.Sub(dst.ModTime).Abs() <= compare.CoarsestTime {
		return nil
	}
	return []store.Loss{{What: "mtime", Reason: "the file system cannot store the date " + want.Format(time.DateOnly)}}
}

// withOwner sets opts to preserve the source object's owner, either as the owner of the file or in
// metadata.
func (b *metadataBuilder) withOwner(opts *store.PutOptions) {
	if !b.job.Keep.Owner || b.job.refreshesAccess() {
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

// lostFeatures returns a loss for each feature of the source that a finished copy lacks. lost holds the
// losses that are already known.
func (c *copier) lostFeatures(lost []store.Loss) []store.Loss {
	// A server-side copy keeps the tags, or has reported why it did not.
	tags := c.serverSide || len(c.meta.details.Tags) > 0 || properties.HasLoss(lost, properties.TagLoss)
	kept := c.job.rules().KeptFeatures() | store.FeatureTags.If(tags) | store.FeatureRedirect.If(c.job.rules().KeepsRedirect(&c.src))
	return slices.Concat(properties.FeatureLosses(c.source.features.get(), kept), c.meta.unknownHeaders(), c.meta.withheldMetadata())
}

// seenFeatures collects the store.Features of one source object from the responses that its copy
// receives anyway. It is safe for concurrent use, because parts are read in parallel.
type seenFeatures struct{ bits atomic.Uint32 }

func (s *seenFeatures) add(o *store.Object) { s.bits.Or(uint32(o.Features)) }

func (s *seenFeatures) get() store.Features { return store.Features(s.bits.Load()) }

// tagsLostByStreaming returns a loss if a denied server-side copy would have kept the object's tags.
func (c *copier) tagsLostByStreaming(ctx context.Context) []store.Loss {
	denied := store.ClassOf(c.form.copyRejection) == store.Auth
	if !denied || c.job.Keep.Tags || !c.job.Destination.Abilities().Tags || len(c.meta.details.Tags)+len(c.meta.lost) > 0 ||
		!access.MayHaveTags(ctx, c.requests.Source(), c.src.Name()) {
		return nil
	}
	return []store.Loss{{What: "tag", Reason: "the source's tags, if any, were not copied, because the server-side copy was denied"}}
}

// readXattrs reads the source file's extended attributes if the job preserves them.
func (b *metadataBuilder) readXattrs(ctx context.Context) error {
	if !b.job.rules().KeepsXattrs() {
		return nil
	}
	err := b.requests.RetryRead(ctx, func() (err error) {
		b.xattrs, err = xattr.Start(b.job.Source, b.job.Destination, b.src.Name())
		return err
	})
	if store.ClassOf(err) == store.NotFound {
		err = fmt.Errorf("%w: %w", handler.ErrVanished, err)
	}
	return sourceErr(err)
}

// withXattrs adds the extended attributes to opts, if the job preserves them.
func (b *metadataBuilder) withXattrs(opts *store.PutOptions) {
	if b.xattrs == nil {
		return
	}
	b.xattrs.AddTo(opts, b.src.Meta)
	next := opts.BeforeCommit
	opts.BeforeCommit = func() error {
		if b.xattrs.Misplaced(&store.Object{Written: b.source.ctime, Identity: b.source.identity}) {
			return b.changedError(errors.New("it was modified after its capabilities were read"))
		}
		return next()
	}
}

// lostXattrs returns the attributes that the finished write lost, and those of the directories above
// it that no other object has reported yet.
func (b *metadataBuilder) lostXattrs() []store.Loss {
	if b.xattrs == nil {
		return nil
	}
	b.source.features.bits.And(^uint32(store.FeatureXattrs)) // they are reported one by one instead
	return append(b.xattrs.Lost(), b.job.dirXattrs.Above(b.job.Source, b.job.Destination, b.src.Name())...)
}

// lostEncryption returns a loss if the copy may lack the encryption that the job asked for, or else
// that of its source.
func (b *metadataBuilder) lostEncryption() []store.Loss {
	switch policy := store.WritePolicyOf(b.job.Destination); {
	case policy.CustomerKey:
		return nil
	case policy.Unconfirmed:
		return unconfirmedEncryption(policy.Options.SSE)
	case policy.DefaultKeyUnknown && b.job.Keep.Encryption && properties.HasOwnKey(&b.src):
		return []store.Loss{{What: properties.EncryptionLoss, Name: string(store.EncryptionKMS),
			Reason: "the copy has the bucket's default encryption, which could not be read; set sse_kms_key_id to choose a key"}}
	case !b.job.Keep.Encryption && policy.Options.SSE == "" && properties.EncryptionOf(&b.src) == store.EncryptionCustomer:
		return []store.Loss{{What: properties.EncryptionLoss, Name: string(store.EncryptionCustomer),
			Reason: "the copy was written without destination.sse_c_key, and has only the destination's default"}}
	case !b.job.Keep.Encryption && policy.Options.SSE == "" && b.weakensEncryption(policy.Confirmed):
		return []store.Loss{{What: properties.EncryptionLoss, Name: string(b.src.Meta.Encryption), Reason: properties.EncryptionOmitted}}
	}
	return nil
}

// unconfirmedEncryption returns the loss of the encryption that the option sse asks for.
func unconfirmedEncryption(sse string) []store.Loss {
	return []store.Loss{{What: properties.EncryptionLoss, Name: sse, Reason: "the server did not confirm it, and may not support the sse option"}}
}

// weakensEncryption reports whether the source object has an encryption that the destination is not
// known to apply by default. confirmed is the encryption that its responses have shown.
func (b *metadataBuilder) weakensEncryption(confirmed store.Encryption) bool {
	switch {
	case properties.EncryptionOf(&b.src) == store.EncryptionUnknown || confirmed == store.EncryptionKMS:
		return false
	case properties.HasOwnKey(&b.src):
		return true
	}
	// A source that encrypts every object shows no choice of its owner.
	return confirmed == store.EncryptionUnknown && !b.job.Destination.Abilities().AlwaysEncrypts && !b.job.Source.Abilities().AlwaysEncrypts
}

// DropsEncryption reports whether the job would not request the encryption of src for its copy, which
// then has only the default of its bucket. src must come from a Stat.
func (job *Job) DropsEncryption(src *store.Object) bool {
	policy := store.WritePolicyOf(job.Destination)
	return !job.Keep.Encryption && policy.Options.SSE == "" && !policy.CustomerKey && job.rules().LacksEncryption(src, &store.Object{})
}

// writesKMS reports whether the destination is known to encrypt new objects with a KMS key.
func (b *metadataBuilder) writesKMS() bool {
	policy := store.WritePolicyOf(b.job.Destination)
	return policy.Confirmed == store.EncryptionKMS || policy.Options.KMSKeyID != ""
}

// Some S3-compatible servers accept metadata and then drop or change it. Ceph, for example, stores
// the name a_b as a-b. A job therefore reads back the first object that it writes with each
// property, and reports a property that did not survive as lost for every object that has it.

// maxKnownProperties limits the memory of a job's storedProperties. An object with a further
// property is always read back.
const maxKnownProperties = 10_000

// property identifies values that a server can be expected to treat alike.
type property struct {
	how        string // the Result.How of the write
	what, name string // as in store.Loss
	unusual    bool   // the value is not a short run of printable ASCII characters
}

// storedProperties remembers whether a job's destination keeps each property. It is safe for
// concurrent use.
type storedProperties struct {
	mu   sync.RWMutex
	kept map[property]bool
}

func (s *storedProperties) get(p property) (kept, known bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	kept, known = s.kept[p]
	return kept, known
}

func (s *storedProperties) set(p property, kept bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.kept == nil {
		s.kept = map[property]bool{}
	}
	if len(s.kept) < maxKnownProperties {
		s.kept[p] = kept
	}
}

func isUnusual(value string) bool {
	return len(value) > 128 || value != strings.TrimSpace(value) || strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r > '~' })
}

const reasonDropped = "the destination accepted it, but dropped or changed it"

// lostAtDestination returns the properties in sent that the destination has not kept. If it cannot read
// the object back, it returns an error beside the losses that it knows from other objects.
func (b *metadataBuilder) lostAtDestination(
	ctx context.Context, sent *store.Metadata, learned *storedProperties,
) (lost []store.Loss, err error) {
	var stored map[store.Loss]string
	read, how := false, b.res.How
	if b.src.Kind == store.KindDir { // A server with real directories keeps fewer of their properties.
		how = "folder"
	}
	check := func(what, name, value string) {
		p, loss := property{how, what, name, isUnusual(value)}, store.Loss{What: what, Name: name}
		kept, known := learned.get(p)
		if !known && !read {
			stored, read = b.readStored(ctx), true
		}
		if stored != nil {
			have, exists := stored[loss]
			kept, known = exists && have == value, true
			learned.set(p, kept)
		}
		if known && !kept {
			loss.Reason = reasonDropped
			lost = append(lost, loss)
		}
	}
	properties.Each(sent, check)
	if b.checksFolderType() {
		how = "folder of type " + b.written.ContentType // versitygw reports one type for all folders.
		check("header", "Content-Type", b.written.ContentType)
	}
	slices.SortFunc(lost, func(a, b store.Loss) int { return cmp.Or(cmp.Compare(a.What, b.What), cmp.Compare(a.Name, b.Name)) })
	if read && stored == nil {
		return lost, b.unreadCopyError()
	}
	return lost, nil
}

// unreadCopyError returns the error for a copy whose properties readStored could not return.
func (c *copyState) unreadCopyError() error {
	err := errors.New("the copy has changed, or its properties cannot be read")
	return &store.Error{Op: "stat", Key: c.key, Class: store.Changed, Err: err}
}

// checksFolderType reports whether the object is a folder whose Content-Type a migration must keep or list.
func (b *metadataBuilder) checksFolderType() bool {
	return b.job.Same.Wanted && proof.IsFolderKey(&b.src) && b.written.ContentType != ""
}

// readStored returns the values of the properties that the written object has, or nil if they are
// unknown. A property that the credentials may not read, or that the server hides, is
// taken to be as it was sent.
func (b *metadataBuilder) readStored(ctx context.Context) map[store.Loss]string {
	to := b.requests.Destination()
	o, err := to.Stat(ctx, b.key)
	if store.IsDenied(err) {
		o.Meta, o.ETag, err = &b.written, b.res.Destination.ETag, nil
	}
	if etag := b.res.Destination.ETag; err != nil || o.Meta == nil || etag != "" && etag != o.ETag {
		return nil
	}
	m := *o.Meta
	want := store.Details{Tags: len(b.written.Tags) > 0, Access: b.written.Access != store.AccessUnknown && b.written.Access != store.AccessPrivate}
	if details, ok := to.Raw.(store.TagACLReader); ok && want != (store.Details{}) {
		m.Tags, m.Access = nil, store.AccessUnknown
		err := b.requests.RetryRead(ctx, func() error {
			return to.Call(ctx, request.OpStat, func(ctx context.Context) error {
				_, err := details.Detail(ctx, b.key, want, &m)
				return err
			})
		})
		if store.IsDenied(err) {
			m.Tags, m.Access = b.written.Tags, b.written.Access
		} else if err != nil {
			return nil
		}
	}
	values := map[store.Loss]string{}
	if b.checksFolderType() {
		values[store.Loss{What: "header", Name: "Content-Type"}] = m.ContentType
	}
	properties.Each(&b.written, func(what, name, value string) {
		if what == "header" && m.MayHave(name, value) {
			values[store.Loss{What: what, Name: name}] = value
		}
	})
	properties.Each(&m, func(what, name, value string) { values[store.Loss{What: what, Name: name}] = value })
	return values
}

// checkStoredMetadata adds the metadata that the destination of job did not keep to the losses of a
// successful copy. A failure to read the copy back does not fail it.
func (c *copier) checkStoredMetadata(ctx context.Context, job *Job) {
	var lost []store.Loss
	switch {
	case c.res.Found, c.res.inherited:
		lost, _ = c.meta.droppedProperties(ctx)
	case job.readsMetadataBack():
		lost, _ = c.meta.lostAtDestination(ctx, &c.meta.written, &job.learned.storedProperties)
	}
	c.meta.addLosses(lost...)
}

// readsMetadataBack reports whether the job checks that its destination stores the metadata that it accepts.
func (job *Job) readsMetadataBack() bool {
	return store.MayIgnoreHeaders(job.Destination) && !job.WriteOnly && job.Verify != "none"
}
