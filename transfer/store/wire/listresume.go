package wire

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Some servers reject their own continuation tokens (https://github.com/minio/mc/issues/2913), or repeat
// them (https://github.com/runpod/runpod-python/issues/505). An ordered listing can do without them.

// V1Fallback gives a listing access to ListObjects (V1).
type V1Fallback struct {
	TokenPrefix string // followed by a full key, it makes Fetch use V1 and start after that key
	Adopt       func() // makes Fetch use V1 from now on
}

// pageOrResume is like page, but if the server fails to continue the listing, it asks for the keys after
// the last one, first with start-after and then with V1. Unless that yields a later key, it returns the
// original result, so it never ends a listing.
func (l *lister) pageOrResume(ctx context.Context) (*Page, error) {
	page, err := l.page(ctx)
	if l.g.V1 == nil || l.anyOrder || !l.hasLast {
		return page, err
	}
	stuck := l.token != "" && store.ClassOf(err) == store.Permanent
	if err == nil {
		stuck, err = l.repeats(ctx, page)
	}
	if !stuck {
		return page, err
	}
	after := l.g.Prefix + l.last
	for _, token := range []string{"", l.g.V1.TokenPrefix + after} {
		next, again := l.g.Fetch(ctx, token, after, max(l.asked, 2)) // The first key may be l.last.
		if again != nil && store.ClassOf(again) != store.Permanent {
			return nil, again
		}
		if again == nil && l.keyAt(next, 0) >= l.last && l.keyAt(next, len(next.Entries)-1) > l.last {
			if token != "" {
				l.g.V1.Adopt()
			}
			l.token, l.after, l.byKey = "", after, true
			return next, nil
		}
	}
	return page, err
}

// repeats reports whether the server repeated a token or a page, or started again at the top. Any other
// key that is out of order may be new, so it must not be skipped.
func (l *lister) repeats(ctx context.Context, page *Page) (bool, error) {
	first, isEmpty := l.keyAt(page, 0), len(page.Entries) == 0
	switch {
	case isEmpty || first > l.last:
		return l.token != "" && page.Token == l.token && page.Truncated == "true", nil
	case first == l.last && l.token == "": // See dropStartKey.
		return false, nil
	case first >= l.opts.From:
		return first == l.pageStart, nil
	}
	top, err := l.g.Fetch(ctx, "", "", 1)
	return err == nil && l.keyAt(top, 0) == first, err
}

// keyAt returns the relative key of a page's entry i, or "" if that is missing or invalid.
func (l *lister) keyAt(page *Page, i int) string {
	if i < 0 || i >= len(page.Entries) {
		return ""
	}
	key, _ := l.keyOf(&page.Entries[i], page.Encoding == "url") // accept reports the error.
	return key
}
