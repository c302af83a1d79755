package s3

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// With the query "metadata=true", MinIO adds each object's tags and stored headers, which include its lock,
// to a listing. Other servers ignore the query. See generateListObjectsV2Response in
// https://github.com/minio/minio/blob/RELEASE.2025-01-20T14-49-07Z/cmd/api-response.go.
//
// An entry has the element Internal if the caller may read the object, in releases that also list tags.
// But the server silently omits the tags that the caller may not read. The store therefore trusts such
// entries only after ordinary requests for a sample have succeeded.

// maxSampledDirs is the number of top-level directories from which one object each is sampled. Policies
// usually grant access by bucket or by such a directory.
const maxSampledDirs = 16

// maxFailedSamples is the number of failed samples after which the rest of a page shows no metadata.
const maxFailedSamples = 3

// metadataListings holds what a store has learned about listings with metadata.
type metadataListings struct {
	off atomic.Bool // the server rejects the query, or a sample has shown that entries are incomplete

	mu      sync.Mutex
	sampled map[string]store.Features // the properties that were confirmed, by top-level directory
}

// listWithMetadata sends a request whose query parameters are sorted, and asks for metadata if show is
// not empty. If the server rejects that, it lists without metadata from then on.
func (s *Store) listWithMetadata(ctx context.Context, r request, show store.Features) (*http.Response, error) {
	if show == 0 || s.aws || !s.plain || s.metadata.off.Load() {
		return s.do(ctx, r)
	}
	before, after, _ := strings.Cut(r.query, "max-keys=")
	keys, after, _ := strings.Cut(after, "&")
	extended := r
	extended.query = before + "max-keys=" + keys + "&metadata=true&" + after
	resp, err := s.do(ctx, extended)
	if !store.IsRejected(err) || store.Retryable(err) {
		return resp, err
	}
	resp, err = s.do(ctx, r)
	s.metadata.off.CompareAndSwap(false, err == nil)
	return resp, err
}

// describePage sets the field Listed of the entries of a page of objects.
func (s *Store) describePage(ctx context.Context, page *wire.Page, show store.Features) {
	d := entryDescriber{store: s, show: show, encoded: page.Encoding == "url"}
	for i := range page.Entries {
		page.Entries[i].Listed = d.describe(ctx, &page.Entries[i], "")
	}
}

// describeVersions is describePage for a page of versions.
func (s *Store) describeVersions(ctx context.Context, page *wire.VersionsXML, show store.Features) {
	d := entryDescriber{store: s, show: show, encoded: page.Encoding == "url"}
	for i := range page.Entries {
		if e := &page.Entries[i]; !e.IsMarker() {
			e.Listed = d.describe(ctx, &e.Entry, e.ID)
		}
	}
}

// entryDescriber reads the metadata of the entries in one page.
type entryDescriber struct {
	store    *Store
	show     store.Features
	encoded  bool // the keys are URL-encoded
	failures int  // samples that have failed

	dir     string        // the latest directory that needs no further sample
	bare    *store.Listed // for the objects without tags and locks; nil before the first
	last    *store.Listed // the latest other result, which was made from the next two fields
	tags    string
	headers string
}

// describe returns the properties in e, or nil if they are unknown. id is "" in a listing of objects.
func (d *entryDescriber) describe(ctx context.Context, e *wire.Entry, id string) *store.Listed {
	if d.show == 0 || !e.HasMetadata || d.failures == maxFailedSamples || d.store.metadata.off.Load() {
		return nil
	}
	key := e.Key
	if d.encoded {
		key = wire.Unescaped(key)
	}
	key = strings.TrimPrefix(key, d.store.prefix)
	if key == "" || strings.HasSuffix(key, "/") { // A folder marker makes a poor sample, and is rare.
		return nil
	}
	dir := key[:strings.IndexByte(key, '/')+1]
	if d.bare == nil || dir != d.dir {
		if !d.store.sampleMetadata(ctx, dir, key, id, e, d.show) {
			d.failures++
			return nil
		}
		d.dir, d.bare = dir, cmp.Or(d.bare, &store.Listed{Shown: d.show})
	}
	if e.Tags == "" && e.LockHeaders == "" {
		return d.bare
	}
	if d.last == nil || e.Tags != d.tags || e.LockHeaders != d.headers {
		d.last, d.tags, d.headers = parseListed(e, d.show), e.Tags, e.LockHeaders
	}
	return d.last
}

// sampleMetadata reports whether the entries in a top-level directory can be trusted. If that is not known
// yet, it reads the properties of e's object.
func (s *Store) sampleMetadata(ctx context.Context, dir, key, id string, e *wire.Entry, show store.Features) bool {
	m := &s.metadata
	m.mu.Lock()
	known, enough := m.sampled[dir], len(m.sampled) >= maxSampledDirs
	m.mu.Unlock()
	if known&show == show || enough && known == 0 {
		return true
	}
	var from store.TagACLReader = s
	if id != "" {
		from = s.AtVersion(key, id).(store.TagACLReader)
	}
	var meta store.Metadata
	_, err := from.Detail(ctx, key, store.Details{Tags: show&store.FeatureTags != 0}, &meta)
	if err == nil && show&store.FeatureRetention != 0 {
		_, err = s.ReadLock(ctx, key, id)
	}
	if store.IsDenied(err) || len(meta.Tags) > 0 && e.Tags == "" {
		m.off.Store(true)
	}
	if err != nil || m.off.Load() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sampled == nil {
		m.sampled = map[string]store.Features{}
	}
	m.sampled[strings.Clone(dir)] |= show
	return true
}

// parseListed returns the properties of an entry that are in show and valid.
func parseListed(e *wire.Entry, show store.Features) *store.Listed {
	l := &store.Listed{Shown: show}
	tags, err := url.ParseQuery(e.Tags)
	if err != nil {
		l.Shown &^= store.FeatureTags
	} else if len(tags) > 0 {
		l.Tags = make(map[string]string, len(tags))
	}
	for name, values := range tags {
		if err != nil || len(values) > 1 || name == "" {
			l.Shown &^= store.FeatureTags
			break
		}
		l.Tags[name] = values[0]
	}
	// The server prefers the name in lower case; see GetObjectRetentionMeta in its source.
	header := func(name string) string {
		_, value, ok := strings.Cut(e.LockHeaders, "<"+strings.ToLower(name)+">")
		if !ok {
			_, value, _ = strings.Cut(e.LockHeaders, "<"+name+">")
		}
		value, _, _ = strings.Cut(value, "<")
		return value
	}
	l.Lock, err = parseLock(header("X-Amz-Object-Lock-Mode"), header(featureHeaders.RetainUntil), header(featureHeaders.LegalHold))
	if err != nil {
		l.Shown &^= store.FeatureRetention
	}
	return l
}
