package s3

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"maps"
	"net/http"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

const opSetTags = "set tags"

// StatCountsTags implements store.TagCounter. Amazon omits the count if the caller may not read
// tags, and many other servers always do. If a server lacks GetObjectTagging, the count is all that
// Detail could find.
func (s *Store) StatCountsTags() bool {
	return s.isMinIO() || s.reads.support.current[getTags].isMissing()
}

// LacksTagging serves store.LacksTagging.
func (s *Store) LacksTagging(key string) bool {
	lacksRequests := s.refusesTagging.Load() && !s.knowsTagging.Load()
	return lacksRequests || s.isSeaweedFolder(key)
}

// SetTags implements store.TagWriter
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObjectTagging.html).
func (s *Store) SetTags(ctx context.Context, key string, tags map[string]string) error {
	evidence := s.evidenceFor(ctx, putTags, key)
	if evidence.isMissing() {
		return wire.Permanent(opSetTags, key, errors.ErrUnsupported)
	}
	if err := s.checkTagging(ctx, key); err != nil {
		return err
	}
	// SeaweedFS 4.18 drops the tags of a folder object, and fails with status 500 if they are set later.
	if s.isSeaweedFolder(key) {
		return wire.Permanent(opSetTags, key, errors.ErrUnsupported)
	}
	type tag struct{ Key, Value string }
	var doc struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ Tagging"`
		TagSet  struct{ Tag []tag }
	}
	for _, name := range slices.Sorted(maps.Keys(tags)) {
		doc.TagSet.Tag = append(doc.TagSet.Tag, tag{name, tags[name]})
	}
	text, err := xml.Marshal(doc)
	if err != nil {
		return wire.Permanent(opSetTags, key, err)
	}
	body, err := wire.NewPayload(ctx, store.Body{Bytes: text, Size: int64(len(text))})
	if err != nil {
		return s.wrap(ctx, opSetTags, key, err)
	}
	sum := md5.Sum(text)
	header := http.Header{"Content-Type": {"application/xml"}, headerMD5: {base64.StdEncoding.EncodeToString(sum[:])}}
	_, err = s.sendTagging(ctx, request{method: http.MethodPut, key: key, header: header, body: body})
	if err == nil {
		evidence.worked.Store(true)
	}
	return err
}

// checkTagging returns an error unless the server knows the query "tagging". A server that ignores it,
// as "rclone serve s3" does, would replace the object's content with the tags. Such a server responds
// to a GET with the object itself, and so with an ETag.
func (s *Store) checkTagging(ctx context.Context, key string) error {
	if s.knowsTagging.Load() {
		return nil
	}
	header, err := s.sendTagging(ctx, request{method: http.MethodGet, key: key})
	if err != nil {
		return err
	}
	if header.Get("Etag") != "" || header.Get("Accept-Ranges") != "" && header.Get("Last-Modified") != "" {
		s.evidenceFor(ctx, putTags, key).noteRejection(key)
		return wire.Permanent(opSetTags, key, errors.ErrUnsupported)
	}
	s.knowsTagging.Store(true)
	return nil
}

// sendTagging sends r for the tags of an object, and returns the headers of the response.
func (s *Store) sendTagging(ctx context.Context, r request) (http.Header, error) {
	r.op, r.query = opSetTags, "tagging="
	resp, refused, err := s.exchange(ctx, r)
	switch {
	case refused != nil && refused.isUnsupported():
		s.noteUnsupported(ctx, s.evidenceFor(ctx, putTags, r.key), r.key, refused)
		return nil, wire.Permanent(r.op, r.key, errors.ErrUnsupported)
	case refused != nil && r.method == http.MethodGet && refused.meansNoTags():
		return nil, nil
	case refused != nil:
		return nil, s.classify(r.op, r.key, refused)
	case err != nil:
		return nil, s.wrap(ctx, r.op, r.key, err)
	}
	wire.DrainAndClose(resp.Body)
	return resp.Header, nil
}

func (r *responseError) meansNoTags() bool {
	return r.code == "NoSuchTagSet" || r.code == "NoSuchTagSetError"
}
