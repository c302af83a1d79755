package objectcopy

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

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
	isUnprintable := func(r rune) bool { return r < ' ' || r > '~' }
	return len(value) > 128 || value != strings.TrimSpace(value) || strings.ContainsFunc(value, isUnprintable)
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
	return b.Options.Same.Wanted && proof.IsFolderKey(&b.src) && b.written.ContentType != ""
}

// readStored returns the values of the properties that the written object has, or nil if they are
// unknown. A property that the credentials may not read, or that the server hides, is
// taken to be as it was sent.
func (b *metadataBuilder) readStored(ctx context.Context) map[store.Loss]string {
	to := b.Requests.Destination()
	o, err := to.Stat(ctx, b.key)
	if store.IsDenied(err) {
		o.Meta, o.ETag, err = &b.written, b.res.Destination.ETag, nil
	}
	isReplaced := b.res.Destination.ETag != "" && b.res.Destination.ETag != o.ETag
	if err != nil || o.Meta == nil || isReplaced {
		return nil
	}
	m := *o.Meta
	want := store.Details{Tags: len(b.written.Tags) > 0, Access: b.written.Access != store.AccessUnknown && b.written.Access != store.AccessPrivate}
	if details, ok := to.Raw.(store.TagACLReader); ok && want != (store.Details{}) {
		m.Tags, m.Access = nil, store.AccessUnknown
		err := b.Requests.RetryRead(ctx, func() error {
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

// checkStoredMetadata adds the metadata that the destination of env did not keep to the losses of a
// successful copy. A failure to read the copy back does not fail it.
func (c *copier) checkStoredMetadata(ctx context.Context, env *Env) {
	var lost []store.Loss
	switch {
	case c.res.Found, c.res.inherited:
		lost, _ = c.meta.droppedProperties(ctx)
	case env.Options.readsMetadataBack():
		lost, _ = c.meta.lostAtDestination(ctx, &c.meta.written, &env.Learned.storedProperties)
	}
	c.meta.addLosses(lost...)
}

// readsMetadataBack reports whether the job checks that its destination stores the metadata that it accepts.
func (o *Options) readsMetadataBack() bool {
	return store.MayIgnoreHeaders(o.Destination) && !o.WriteOnly && o.Verify != "none"
}
