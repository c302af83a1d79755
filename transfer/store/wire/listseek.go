package wire

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Ordinary clients follow continuation tokens from the start of a prefix, so that is what servers get
// right. Asked to start after a key, several omit keys or end the listing early, for example
// https://github.com/seaweedfs/seaweedfs/issues/11321.
//
// A listing with Listing.Seeks therefore starts after a key only to get a token, and uses that only if
// its page has ended at or before the listing's floor. This is called a jump. Every key that the listing
// returns comes from a later page. If no jump works, the listing reads the prefix from its start.

// seekStep is a step on a lister's way to its floor.
type seekStep int

const (
	seekNone seekStep = iota
	// seekStart jumps to the floor itself, which works if that key exists and is not the last one.
	seekStart
	// seekAcross jumps over most of the keys between the first page and the floor.
	seekAcross
	// seekConfirm checks that the token of the last jump skips no key, as it did in
	// https://github.com/minio/minio/issues/21463.
	seekConfirm
)

// maxJumps limits the requests of seekAcross. Tokens cover the rest of the way.
const maxJumps = 200

// nextSeek returns the step that must precede the request for the next page.
func (l *lister) nextSeek() seekStep {
	switch {
	case l.ahead != nil, l.anyOrder:
		return seekNone
	case l.seek == seekStart:
		return seekStart
	case l.token == "":
		return seekNone
	case l.seek == seekConfirm, l.hasFloor:
		return l.seek
	case l.hasLast && l.hasStaleToken():
		return seekStart
	}
	return seekNone
}

func (l *lister) hasStaleToken() bool {
	return l.g.TokenLife > 0 && time.Since(l.askedAt) > l.g.TokenLife
}

// seekFloor takes the steps that nextSeek returns. It may be called again after an error.
func (l *lister) seekFloor(ctx context.Context) (err error) {
	for err == nil {
		switch l.nextSeek() {
		case seekStart:
			err = l.seekStart(ctx)
		case seekAcross:
			err = l.seekAcross(ctx)
		case seekConfirm:
			err = l.seekConfirm(ctx)
		case seekNone:
			return nil
		}
	}
	return err
}

// seekStart makes the last key the floor, and positions the listing at that key or else at the start.
func (l *lister) seekStart(ctx context.Context) error {
	l.floor, l.hasFloor, l.seek = l.last, true, seekStart
	before, _ := store.After(store.JustBefore(l.floor))
	found, err := l.jump(ctx, before)
	switch {
	case err != nil:
		return err
	case found:
		l.seek = seekConfirm
	default:
		l.rewind(seekAcross)
	}
	return nil
}

// seekAcross jumps over all keys that begin like the last one, for as long as that does not pass the floor.
// It then does the same with one more character.
func (l *lister) seekAcross(ctx context.Context) error {
	for length, jumps := 1, 0; length < len(l.last) && jumps < maxJumps; {
		found := false
		if after := ValidPrefix(l.last[:length]) + store.Highest; l.last < after && after < l.floor {
			var err error
			if found, err = l.jump(ctx, after); err != nil {
				return err
			}
			jumps++
		}
		if !found {
			length++
		}
	}
	l.seek = seekConfirm
	return nil
}

// seekConfirm fetches the next page, and meanwhile asks for the key after the last one. If the page has
// skipped that key, the listing starts over without any jump.
func (l *lister) seekConfirm(ctx context.Context) error {
	l.start(ctx)
	other, err := l.firstAfter(ctx, l.last)
	if err == nil {
		err = l.awaitAhead(ctx)
	}
	if err == nil && store.Retryable(l.ahead.err) {
		err = l.ahead.err
	}
	if err != nil {
		l.stop()
		return err
	}
	l.seek = seekNone
	if l.ahead.err == nil && l.skipsKey(l.ahead.page, l.keyAt(other, 0)) {
		l.stop()
		l.rewind(seekNone)
	}
	return nil
}

// skipsKey reports whether the page after the last key should have begun with key.
func (l *lister) skipsKey(page *Page, key string) bool {
	switch {
	case key <= l.last:
		return false
	case len(page.Entries) == 0:
		return page.Truncated != "true"
	}
	return key < l.keyAt(page, 0)
}

// rewind positions the listing at the start of its prefix. The given step follows the first page.
func (l *lister) rewind(step seekStep) {
	if !l.hasFloor {
		l.floor, l.hasFloor = l.last, true
	}
	l.token, l.after, l.last, l.hasLast = "", "", "", false
	l.seek, l.skipped = step, true
}

// jump requests one key after the given one. If that is not beyond the floor, and has a token, it
// positions the listing there and returns true.
func (l *lister) jump(ctx context.Context, after string) (bool, error) {
	if after == "" {
		return false, nil
	}
	page, err := l.firstAfter(ctx, after)
	if err != nil {
		return false, err
	}
	key := l.keyAt(page, len(page.Entries)-1)
	isOnTheWay := after < key && key <= l.floor
	if !isOnTheWay || page.Truncated != "true" || page.Token == "" {
		return false, nil
	}
	l.token, l.last, l.hasLast = page.Token, key, true
	return true, nil
}

// firstAfter requests one key after the given one. The page is empty if the server rejects that start.
func (l *lister) firstAfter(ctx context.Context, after string) (*Page, error) {
	page, err := l.g.Fetch(ctx, "", l.g.Prefix+after, 1)
	if store.ClassOf(err) == store.Permanent {
		return &Page{}, nil
	}
	return page, err
}
