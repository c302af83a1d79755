package move

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// maxListingAge is how long an entry of the destination's listing confirms that a copy exists.
	maxListingAge = 10 * time.Second
	listingPage   = 500
	// minPageUses is the number of keys that a page must serve to cost less than a Stat for each.
	minPageUses = 12
)

// Nominee is an object that a move task is about to delete.
type Nominee struct {
	Record *record.Record // the committed record of its copy

	objection  error            // a reason to keep it that concerns the whole task; nil for none
	unanswered []*record.Record // the writes of its key that may still take effect
	listed     *store.Object    // its copy in a listing of the destination; nil if there is no such entry
	listedAt   time.Time        // when that listing began
}

// Task prepares the nominees of one move task, in order, with the requests that they can share.
type Task struct {
	Rules
	env        Env
	unanswered map[string][]*record.Record // by Record.RawKey

	objection error
	checked   time.Time // when the task last looked for an opposite move
	cleaned   *string   // the directory whose claims were removed last

	page   []store.Object
	read   time.Time // when the request for page began
	credit int       // the keys that pages have served, minus minPageUses for each page
}

// NewTask returns the Task for one run of a move task. segments hold the records of unanswered writes
// that Copies and MeetTemporary have made.
func (r Rules) NewTask(env Env, segments [][]byte) (*Task, error) {
	t := &Task{Rules: r, env: env, unanswered: map[string][]*record.Record{}}
	for _, segment := range segments {
		for line, damage := range record.Lines(segment) {
			late, err := record.Decode(line)
			if err := cmp.Or(damage, err); err != nil {
				return nil, fmt.Errorf("read the unanswered writes: %w", err)
			}
			t.unanswered[late.RawKey()] = append(t.unanswered[late.RawKey()], late)
		}
	}
	return t, nil
}

// Prepare completes n, just before it is dispatched. left is the number of keys that follow it.
func (t *Task) Prepare(ctx context.Context, n *Nominee, left int) error {
	key := n.Record.RawKey()
	if !t.env.Requests().Source().Raw.Abilities().HasDirectories() {
		if err := t.guardAgainstOpposite(ctx, key); err != nil {
			return err
		}
		t.removeClaims(ctx, parent(key))
	}
	// A destination inside the source may have become visible there only with its first copy.
	nested, err := t.env.Once(ctx, "nested after a copy", func() (bool, error) { return t.writesIntoSource(ctx, t.env, key) })
	if request.IsAborted(err) {
		return err
	}
	n.objection = cmp.Or(t.objection, err)
	if nested {
		n.objection = errSameObject
	}
	if len(t.unanswered) > 0 {
		n.unanswered = slices.Concat(t.unanswered[key], t.unanswered[intentsOf(key)])
	}
	if t.Options.trusts(n.Record) && !t.Options.Handoff {
		n.listed = t.findCopy(ctx, key, left)
		n.listedAt = t.read
	}
	return nil
}

// findCopy returns the entry for key in a recent listing of the destination. It returns nil if a
// Stat has to decide, which also reports any error.
func (t *Task) findCopy(ctx context.Context, key string, left int) *store.Object {
	to := t.env.Requests().Destination()
	if a := to.Raw.Abilities(); !a.ListsByKeys || a.Order != store.OrderBytes || t.Follower {
		return nil
	}
	if len(t.page) == 0 || key > t.page[len(t.page)-1].Key || t.Now().Sub(t.read) > maxListingAge/2 {
		if t.credit < 0 || left < minPageUses {
			return nil
		}
		t.read, t.credit = t.Now(), t.credit-minPageUses
		t.page, _ = listing.PageAt(ctx, to, key, min(2*left, listingPage))
	}
	i, found := slices.BinarySearchFunc(t.page, key, func(o store.Object, key string) int {
		return strings.Compare(o.Key, key)
	})
	if !found {
		return nil
	}
	t.credit++
	return &t.page[i]
}
