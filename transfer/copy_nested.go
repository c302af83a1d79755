package transfer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Some servers accept both "a" and "a/b", but list only one of them. The check after a write covers
// only the keys that the task wrote, so it would miss that the write has hidden an object that was
// already settled. If the job selects both keys, the one that would hide the other therefore fails.

// hiddenKeys returns the keys that a write can hide at the destination. It is HidesNothing if the
// source cannot list such a pair either.
func (job *Job) hiddenKeys() store.Hiding {
	dst, ok := job.Destination.(store.KeyHider)
	if !ok || dst.Hides() == store.HidesNothing || !job.Source.Abilities().ListsByKeys || job.SingleKey != nil {
		return store.HidesNothing
	}
	if src, ok := job.Source.(store.KeyHider); ok && src.Hides() != store.HidesNothing {
		return store.HidesNothing
	}
	return dst.Hides()
}

// classifyNext is classify for the pair that j has just returned. It leaves a new key undecided if
// the listing cannot rule out that the key would hide others, so that only those keys cost a request.
func (t *taskRun) classifyNext(ctx context.Context, j *listing.Joiner, p listing.Pair) (scanEntry, error) {
	l := t.classify(p)
	if l.verdict != compare.Absent || l.reason != "" || t.job.Type != TypeCopy || t.job.Histories != nil ||
		t.job.hiddenKeys() != store.HidesChildren {
		return l, nil
	}
	possible, err := j.Src.MayHaveKeysBelow(ctx, p.Src.Key)
	if err != nil {
		return l, fmt.Errorf("source: %w", err)
	}
	if possible {
		l.verdict, l.dst = compare.Undecided, &store.Object{Key: p.Src.Key}
	}
	return l, nil
}

// checkNesting returns an error if creating the item's key would hide another key of the job.
func (w *keyWorker) checkNesting(ctx context.Context, it *item) error {
	if it.dst != nil {
		return nil
	}
	var hidden string
	var err error
	switch hides := w.job.hiddenKeys(); {
	case hides == store.HidesParent:
		hidden, err = w.selectedParent(ctx, it.key())
	case hides == store.HidesChildren && !it.childless && !strings.HasSuffix(it.key(), "/"):
		hidden, err = w.selectedChild(ctx, it.key())
	}
	if hidden == "" {
		if store.IsDenied(err) {
			return nil // A job cannot select a key that its credentials do not reach.
		}
		return sourceErr(err)
	}
	if w.job.List != nil { // The list may not name the other key.
		if found, err := w.statDestination(ctx, hidden); found == nil {
			return err
		}
	}
	return &store.Error{Op: "copy", Key: it.key(), Class: store.Permanent,
		Err: fmt.Errorf("the destination cannot list both this key and %q; rename or exclude one of them", hidden)}
}

// selectedChild returns a key below key+"/" that the job selects at the source, or "".
func (w *keyWorker) selectedChild(ctx context.Context, key string) (string, error) {
	opts := store.ListOptions{From: store.Next(key + "/"), To: key + "0", Page: listing.ShortPage} // "0" follows "/"
	p := listing.NewPager(w.requests.Source(), opts)
	defer p.Close()
	for {
		o, err := p.Peek(ctx)
		if o == nil || err != nil {
			return "", err
		}
		if w.job.excludeReason(o) == "" {
			return o.Key, nil
		}
		p.Take()
	}
}

// selectedParent returns a key that the job selects at the source and that names one of the
// directories of the given key, or "".
func (w *keyWorker) selectedParent(ctx context.Context, key string) (string, error) {
	for i := 1; i < len(key)-1; i++ {
		if key[i] != '/' || w.job.plainDirectories.has(key[:i]) {
			continue
		}
		o, err := w.requests.Source().Stat(ctx, key[:i])
		if o.Key = key[:i]; err == nil && w.job.excludeReason(&o) == "" {
			return o.Key, nil
		}
		if err != nil && store.ClassOf(err) != store.NotFound && !store.IsDenied(err) {
			return "", err
		}
		if w.task.Changes == nil { // A follower runs for as long as its job.
			w.job.plainDirectories.add(key[:i])
		}
	}
	return "", nil
}

// recentDirectories remembers the latest directories that have no object of the same name.
type recentDirectories struct {
	mu    sync.Mutex
	names [128]string
	next  int
}

func (r *recentDirectories) has(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.names[:], name)
}

func (r *recentDirectories) add(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.names[:], name) {
		r.names[r.next], r.next = name, (r.next+1)%len(r.names)
	}
}
