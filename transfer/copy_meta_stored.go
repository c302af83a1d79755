package transfer

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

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

// eachProperty calls visit for the properties in m. It omits defaults, and also Content-Type and
// the modification time, which nearly every object has, so that a plain copy needs no extra request.
func eachProperty(m *store.Metadata, visit func(what, name, value string)) {
	for _, h := range [...]struct{ name, value string }{
		{"Cache-Control", m.CacheControl}, {"Content-Disposition", m.ContentDisposition}, {"Content-Encoding", m.ContentEncoding},
		{"Content-Language", m.ContentLanguage}, {"Expires", m.Expires},
	} {
		if h.value != "" {
			visit("header", h.name, h.value)
		}
	}
	for name, value := range m.User {
		if name != store.MTimeKey {
			visit("metadata", name, value)
		}
	}
	for name, value := range m.Tags {
		visit("tag", name, value)
	}
	if m.Redirect != "" {
		visit("website redirect", "", m.Redirect)
	}
	if m.Class.Name != "" && m.Class.Tier != store.TierStandard {
		visit("storage class", m.Class.Name, "")
	}
	if m.Access != store.AccessUnknown && m.Access != store.AccessPrivate {
		visit("access", string(m.Access), "")
	}
	if m.Encryption != store.EncryptionUnknown {
		visit("encryption", string(m.Encryption), "")
	}
}

func isUnusual(value string) bool {
	return len(value) > 128 || value != strings.TrimSpace(value) || strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r > '~' })
}

// lostAtDestination returns the properties of the finished write that the destination does not keep.
// If it cannot read the object back, it reports nothing, and a later object tries again.
func (b *metadataBuilder) lostAtDestination(ctx context.Context, learned *storedProperties) (lost []store.Loss) {
	var stored map[store.Loss]string
	read := false
	eachProperty(&b.written, func(what, name, value string) {
		p, loss := property{b.res.How, what, name, isUnusual(value)}, store.Loss{What: what, Name: name}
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
			loss.Reason = "the destination accepted it, but dropped or changed it"
			lost = append(lost, loss)
		}
	})
	slices.SortFunc(lost, func(a, b store.Loss) int { return cmp.Or(cmp.Compare(a.What, b.What), cmp.Compare(a.Name, b.Name)) })
	return lost
}

// readStored returns the values of the properties that the written object has, or nil if they are
// unknown. A property that the credentials may not read is taken to be as it was sent.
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
	eachProperty(&m, func(what, name, value string) { values[store.Loss{What: what, Name: name}] = value })
	return values
}

// checkStoredMetadata adds the metadata that the destination of job did not keep to the losses of a
// successful copy.
func (c *copier) checkStoredMetadata(ctx context.Context, job *Job) {
	if store.MayIgnoreHeaders(job.Destination) && !job.WriteOnly && !c.res.Found && job.Verify != "none" {
		c.meta.addLosses(c.meta.lostAtDestination(ctx, &job.learned.storedProperties)...)
	}
}
