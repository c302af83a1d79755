package s3

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// The ways in which a server writes keys in a listing that declares no EncodingType.
const (
	keysUnknown uint32 = iota
	keysPlain          // it ignores encoding-type (https://github.com/versity/versitygw/issues/1985)
	keysEncoded        // it encodes without declaring it (https://github.com/rclone/rclone/issues/7836)
)

// detectKeyEncoding sets the page's Encoding if the server has URL-encoded the keys without
// declaring it. The first page that can be read both ways costs one or two more requests.
func (s *Store) detectKeyEncoding(ctx context.Context, page *wire.Page) error {
	if page.Encoding != "" {
		return nil
	}
	if s.reads.keyEncoding.Load() == keysUnknown {
		found, err := s.probeKeyEncoding(ctx, page, s.listsFirst)
		if err != nil {
			return err
		}
		s.reads.keyEncoding.CompareAndSwap(keysUnknown, found)
	}
	if s.reads.keyEncoding.Load() == keysEncoded {
		page.Encoding = "url"
	}
	return nil
}

// probeKeyEncoding takes a key whose meaning depends on the encoding, and lists each reading of it
// as a prefix. The right reading returns the same text again.
func (s *Store) probeKeyEncoding(
	ctx context.Context, page *wire.Page, listsFirst func(ctx context.Context, prefix, text string) (bool, error),
) (uint32, error) {
	var text, decoded string
	for i := range page.Entries {
		key := page.Entries[i].Key
		plain, err := url.QueryUnescape(key)
		if err != nil || strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }) {
			return keysPlain, nil // no encoder writes this
		}
		if text == "" && plain != key {
			text, decoded = key, plain
		}
	}
	if text == "" {
		return keysUnknown, nil
	}
	switch found, err := listsFirst(ctx, text, text); {
	case err != nil:
		return keysUnknown, err
	case found:
		return keysPlain, nil
	}
	found, err := listsFirst(ctx, decoded, text)
	if !found {
		return keysUnknown, err // the object may have been deleted since it was listed
	}
	return keysEncoded, nil
}

// listsFirst reports whether the listing of a full prefix begins with a key that is written as
// text. It never lists outside the store's prefix, which a policy may forbid.
func (s *Store) listsFirst(ctx context.Context, prefix, text string) (bool, error) {
	if !strings.HasPrefix(prefix, s.prefix) {
		return false, nil
	}
	query := "encoding-type=url&list-type=2&max-keys=1&prefix=" + wire.EscapeQuery(prefix)
	resp, err := s.do(ctx, request{op: "list", method: http.MethodGet, bucket: true, query: query})
	if s.lacksListV2(err) {
		resp, err = s.do(ctx, request{op: "list", method: http.MethodGet, bucket: true, query: wire.ListV1Query(prefix, "", 1)})
	}
	if err != nil {
		return false, err
	}
	page, err := wire.ReadPage(resp)
	if err != nil {
		return false, err
	}
	return len(page.Entries) > 0 && page.Entries[0].Key == text, nil
}
