package s3

import (
	"cmp"
	"context"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Asked to start after "photos/x", each erasure set of MinIO also walks "photos-old/", and stops when it has
// seen enough keys for the page. The server then drops those keys, and returns the rest as if nothing were
// missing. See forward and opts.Limit in
// https://github.com/minio/minio/blob/RELEASE.2025-01-20T14-49-07Z/cmd/metacache-walk.go. That cannot happen if the
// request's prefix is the key's own directory, so this file assembles a page from such requests.

// minPrefixKeys is the size of the smallest page at the start of a prefix. Asked for one key, MinIO returns
// any object that is named like the prefix, even a hidden one, and reports the end.
const minPrefixKeys = 2

// mayBeMinIO reports whether the server is MinIO, or has not responded yet and belongs to no vendor.
func (s *Store) mayBeMinIO() bool { return s.isMinIO() || s.server.Load() == nil && !s.isPublicCloud() }

// isInvalidName reports whether MinIO has rejected a prefix, such as "a//", that none of its keys can have.
func isInvalidName(err error) bool {
	code := store.CodeOf(err)
	return code == "XMinioInvalidObjectName" || code == "XMinioInvalidResourceName"
}

// listAfter is listPage without a token. The token that it returns is valid for prefix.
func (s *Store) listAfter(ctx context.Context, prefix, after string, keys int, show store.Features) (*wire.Page, error) {
	var page *wire.Page
	err := s.climb(prefix, after, func(prefix, after string) (bool, error) {
		left := keys
		if page != nil {
			left = max(keys-len(page.Entries), minPrefixKeys)
		}
		next, err := s.listPage(ctx, prefix, "", after, left, show)
		if err != nil {
			return false, err
		}
		if page != nil && len(page.Entries) > 0 {
			next.Entries, next.Encoding = append(page.Entries, next.Entries...), cmp.Or(next.Encoding, page.Encoding)
		}
		page = next
		return page.Truncated == "true", nil
	})
	if err != nil || len(page.Entries) == 0 || !s.isMinIO() {
		return page, err
	}
	hidden, err := s.hiddenDir(ctx, max(prefix, after), s.prefix+s.relativeKey(&page.Entries[0], page.Encoding))
	switch {
	case err != nil, hidden == "":
		return page, err
	case strings.HasPrefix(prefix, hidden):
		return &wire.Page{}, nil
	}
	return s.listAfter(ctx, prefix, hidden+store.Highest, keys, show)
}

// hiddenDir returns the directory of key that an object of the same name hides from ordinary listings, or "".
// MinIO notices that only from the last directory of a request's prefix onward, so those above it in start
// are examined.
func (s *Store) hiddenDir(ctx context.Context, start, key string) (string, error) {
	for i := len(s.prefix); i < strings.LastIndexByte(start, '/'); i++ {
		dir := start[:i+1]
		if start[i] != '/' || !strings.HasPrefix(key, dir) {
			continue
		}
		if page, err := s.listPage(ctx, dir, "", "", minPrefixKeys, 0); err != nil || len(page.Entries) == 0 {
			return dir, err
		}
	}
	return "", nil
}

// versionsAfter is fetchVersions for the store's prefix.
func (s *Store) versionsAfter(ctx context.Context, q store.VersionQuery) (*wire.VersionsXML, error) {
	var page *wire.VersionsXML
	err := s.climb(s.prefix+q.Prefix, s.prefix+wire.ValidPrefix(q.KeyMarker), func(prefix, after string) (bool, error) {
		part := q
		part.Prefix, part.KeyMarker = prefix[len(s.prefix):], strings.TrimPrefix(after, s.prefix)
		if page != nil {
			part.IDMarker, part.Max = "", max(cmp.Or(q.Max, pageSize)-len(page.Entries), 1)
		}
		next, err := s.fetchVersions(ctx, s.prefix, part)
		if err != nil {
			return false, err
		}
		if page != nil && len(page.Entries) > 0 {
			next.Entries, next.Encoding = append(page.Entries, next.Entries...), cmp.Or(next.Encoding, page.Encoding)
		}
		page = next
		return page.Truncated == "true", nil
	})
	return page, err
}

// climb lists the keys that begin with root and follow the key after. It calls list for consecutive parts of
// them, until that reports a full page. On MinIO, it starts in the key's own directory and moves up one level
// at a time. Other servers get one call.
func (s *Store) climb(root, after string, list func(prefix, after string) (full bool, err error)) error {
	for {
		dir := after[:strings.LastIndexByte(after, '/')+1]
		if len(dir) <= len(root) || !s.mayBeMinIO() {
			_, err := list(root, after)
			return err
		}
		// A start within the parent excludes the key "photos0" as soon as it excludes "photos/". The keys that
		// begin with that name therefore get a request of their own.
		end := store.EndOf(dir)
		for _, part := range [][2]string{{dir, after}, {end, ""}} {
			if full, err := list(part[0], part[1]); full || err != nil && !isInvalidName(err) {
				return err
			}
		}
		after = end + store.Highest
	}
}
