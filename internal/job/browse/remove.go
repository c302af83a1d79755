package browse

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// MaxRemoval is the largest number of objects that one Removal holds.
	MaxRemoval = 1_000_000
	// removeConcurrency is the number of deletions or batches in flight.
	removeConcurrency = 16
)

var errChangedSinceListing = &store.Error{
	Op: "delete", Class: store.Permanent, Err: errors.New("the object has changed since it was listed"),
}

// Selected is an object of a Removal. It is a fraction of the size of a store.Object, because a
// Removal may hold a million.
type Selected struct {
	Key  string
	Size int64

	etag     string
	modTime  time.Time
	position int64 // the number of entries up to this one in the listing, selected or not
}

// Removal is the complete set of objects that `brigade rm` is about to delete.
type Removal struct {
	Objects []Selected
	Bytes   int64 // the total size of Objects
	// Held is the number of objects under the location, including those that the filters exclude.
	Held int64
	// Ambiguous is the number of objects that are kept because another dialect would not select them.
	Ambiguous int64
}

// PlanRemoval lists the location, and returns the objects that its filters allow to be deleted.
func (l *Location) PlanRemoval(ctx context.Context) (*Removal, error) {
	_, isBucket := l.work.Source.(store.Destination)
	_, isDisk := l.work.Source.(store.FileRemover)
	switch {
	case l.source.At.Options.Get("links") == "follow":
		return nil, errors.New("links=follow would delete files outside the location; omit it")
	case !isBucket && !isDisk || l.source.At.Scheme == store.ListScheme:
		return nil, errors.New("objects cannot be deleted from a URL list or from an earlier state of a bucket")
	}
	r, position := &Removal{}, int64(0)
	err := l.everything(ctx, nil, func(o *store.Object) error {
		position++
		if o.Err == nil && !isRemovableKind(o.Kind, isDisk) {
			return nil
		}
		r.Held++
		if !l.selects(o) {
			return nil
		}
		switch why := l.work.Filter.KeepReason(o.Key); {
		case filter.IsAmbiguous(why):
			r.Ambiguous++
		case why != "":
		case len(r.Objects) == MaxRemoval:
			return fmt.Errorf("more than %d objects are selected; delete one prefix at a time, or use a lifecycle rule", MaxRemoval)
		default:
			// The strings of an entry may keep its whole page in memory.
			r.Objects = append(r.Objects, Selected{
				Key: strings.Clone(o.Key), Size: o.Size, etag: strings.Clone(o.ETag), modTime: o.ModTime, position: position,
			})
			r.Bytes += max(o.Size, 0)
		}
		return nil
	})
	return r, err
}

// isRemovableKind reports whether an entry is an object. A bucket's folder marker is one, but a
// directory or a special file is not.
func isRemovableKind(kind store.Kind, onDisk bool) bool {
	if kind == store.KindDir {
		return !onDisk
	}
	return kind != store.KindSkipped
}

// Remove deletes the objects of r, and calls done for each with the result. The calls do not overlap.
// An object that has changed since it was listed stays, because nobody has seen its new content.
func (l *Location) Remove(ctx context.Context, r *Removal, done func(o *Selected, err error)) error {
	var mu sync.Mutex
	settled := make([]bool, len(r.Objects))
	settle := func(i int, err error) {
		mu.Lock()
		defer mu.Unlock()
		settled[i] = true
		done(&r.Objects[i], err)
	}
	l.removeInBatches(ctx, r.Objects, settle)
	var workers errgroup.Group
	workers.SetLimit(removeConcurrency)
	for i := 0; i < len(r.Objects) && ctx.Err() == nil; i++ {
		if settled[i] {
			continue
		}
		workers.Go(func() error {
			settle(i, l.requests.Retry(ctx, func() error { return l.remove(ctx, &r.Objects[i]) }))
			return nil
		})
	}
	_ = workers.Wait() // settle has received the errors
	return context.Cause(ctx)
}

// remove deletes one object. It looks the object up first, because many servers ignore the condition
// of a deletion.
func (l *Location) remove(ctx context.Context, listed *Selected) error {
	source := l.requests.Source()
	now, err := listing.StatOnce(ctx, source, listed.Key)
	disk, isDisk := l.work.Source.(store.FileRemover)
	switch {
	case store.ClassOf(err) == store.NotFound:
		return nil
	case err != nil:
		return err
	case changedSinceListing(listed, &now, isDisk):
		return errChangedSinceListing
	case isDisk:
		return disk.RemoveFile(ctx, &now, func() error { return nil })
	}
	if checked, ok := source.Raw.(store.CheckedDeleter); ok && now.ETag != "" { // DeleteOnce would repeat the Stat.
		return source.Call(ctx, request.OpDelete, func(ctx context.Context) error {
			return checked.DeleteChecked(ctx, listed.Key, now.ETag)
		})
	}
	return source.DeleteOnce(ctx, listed.Key, now.ETag)
}

// changedSinceListing compares a listing entry with the object's current state. A bucket's times can
// be compared only between two listings, because a Stat may report another.
func changedSinceListing(listed *Selected, now *store.Object, compareTimes bool) bool {
	switch {
	case now.Size != listed.Size:
		return true
	case compareTimes && !now.ModTime.Equal(listed.modTime):
		return true
	}
	return now.ETag != "" && listed.etag != "" && now.ETag != listed.etag
}
