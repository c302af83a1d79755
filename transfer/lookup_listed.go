package transfer

import (
	"context"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/internal/keyset"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The keys of a key list are often close together, or new in a small bucket. One page of a listing then
// replaces hundreds of Stats.

// listSweeper finds the keys of a key list in the listings of the two stores. Either sweep may be nil.
type listSweeper struct {
	t        *taskRun
	src, dst *listing.Sweep
}

// newListSweeper returns the sweeper for a task's keys, or nil if each needs its own requests.
func (t *taskRun) newListSweeper(keys []string) *listSweeper {
	if t.job.Histories != nil || t.job.Order.ConfirmsByStat() {
		return nil
	}
	s := &listSweeper{t: t, src: listing.NewSweep(t.requests.Source(), keys, listing.ByQuickListing)} // A Stat follows.
	if !t.job.WriteOnly {
		s.dst = listing.NewSweep(t.requests.Destination(), keys, t.copyLookup())
	}
	return s
}

// find adds to entry what the listings show about the object src, which comes from a line of the list.
func (s *listSweeper) find(ctx context.Context, src *store.Object, entry *listEntry) (err error) {
	key := src.Key
	if s == nil || objectcopy.IsAmbiguousKey(key) || strings.HasSuffix(key, "/") { // Servers list those in many ways.
		return nil
	}
	if src.Name() == key {
		if entry.source, _, err = s.src.Find(ctx, key); err != nil {
			return err
		}
	}
	entry.copy, entry.copyKnown, err = s.dst.Find(ctx, key)
	return err
}

// sweep is like find for an item, and also checks whether a new key would hide others.
func (s *listSweeper) sweep(ctx context.Context, it *item) error {
	key, entry := it.key(), it.listEntry
	if err := s.find(ctx, it.src, entry); err != nil {
		return err
	}
	if entry.copyKnown && entry.copy == nil && s.t.mustKeepChildren() && !s.dst.MayHaveKeysBelow(key) {
		dirs, err := s.t.job.listDirectories.load(ctx, s.t)
		it.childless = dirs != nil && !dirs.Has(key) // Another task may have written such keys since the listing.
		return err
	}
	return nil
}

func (s *listSweeper) close() {
	if s != nil {
		s.src.Close()
		s.dst.Close()
	}
}

// copyLookup returns the method by which a task looks for the existing copies of its keys. A copy that a
// quick listing omits is found by the conditional write that follows, or by the check that replaces that.
func (t *taskRun) copyLookup() listing.Method {
	switch {
	case t.job.SingleKey != nil:
		return listing.ByStat
	case t.traits.ReadOnly: // No write follows.
		return listing.ByListing
	case proof.HidingOf(t.job.Destination) == store.HidesChildren: // The write could hide an omitted key.
		return listing.ByListing
	}
	return listing.ByQuickListing
}

// mustKeepChildren reports whether the task's writes could hide keys below them.
func (t *taskRun) mustKeepChildren() bool {
	return t.policy.checksHiding && proof.HidingOf(t.job.Destination) == store.HidesChildren
}

// listedSource returns the source's listing entry if that can replace a Stat, and otherwise nil.
func (n *listEntry) listedSource() *store.Object {
	switch o := n.source; {
	case o == nil, o.Kind != store.KindObject:
		return nil
	case n.size >= 0 && n.size != o.Size, n.digest != "" && n.digest != o.Sums.MD5: // The listing may lag, or lack the MD5.
		return nil
	}
	o := *n.source
	o.Sums.Provisional = o.Sums.Provisional && n.digest == ""
	return &o
}

// listBytesPerDirectory sizes the filter of a listDirectories. A shorter line seldom names a new directory.
const listBytesPerDirectory = 32

// listDirectories holds the names of the directories that the keys of a job's list are in.
type listDirectories struct {
	reading turn
	read    bool
	names   *keyset.Set
}

// load returns the names, and reads the list if no other task on this node has. They are nil if that fails.
// It returns an error only if the task must end.
func (d *listDirectories) load(ctx context.Context, t *taskRun) (*keyset.Set, error) {
	if err := d.reading.take(ctx); err != nil {
		return nil, err
	}
	defer d.reading.release()
	if d.read {
		return d.names, nil
	}
	names, err := t.asScan("", "").readListDirectories(ctx)
	if request.IsAborted(err) {
		return nil, err
	}
	if d.read = true; err == nil {
		d.names = names
	}
	return d.names, nil
}

func (t *taskRun) readListDirectories(ctx context.Context) (*keyset.Set, error) {
	size, _, err := t.job.List.Text.Stat(t.requests.WithHooks(ctx))
	if err != nil {
		return nil, err
	}
	names := keyset.NewFilter(size / listBytesPerDirectory)
	_, err = t.eachLine(ctx, func(line keylist.Line) error {
		if t.stopping() {
			return ErrStopped
		}
		for dir := parent(line.Key); dir != ""; dir = parent(dir[:len(dir)-1]) {
			names.Add(dir[:len(dir)-1])
		}
		return nil
	})
	return names, err
}
