// Package browse lists the objects, directories or buckets of a location, for `brigade ls` and
// `brigade size`, and reads or deletes its objects for `brigade cat` and `brigade rm`. Unlike a job,
// it keeps no state.
package browse

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Location is the opened source of a list job.
type Location struct {
	// Unreadable is called for each entry that cannot be examined, such as a directory without read
	// permission or a key in a list that does not exist. The listing continues. It must be set.
	Unreadable func(key string, err error)

	sides    *job.OpenedSides
	work     *transfer.Job
	requests request.Client

	env    *job.Env
	source *job.Side
	nonce  string
	empty  bool         // see IsEmpty
	sorted store.Source // the source opened with list_order=none; nil unless it listed out of order
}

// Open opens the source of the list job j. If emptyDirs is set, a file system also lists its empty
// directories. The caller must close the result.
func Open(ctx context.Context, env *job.Env, j *conf.Job, emptyDirs bool) (*Location, error) {
	env.ProtectOwn()
	ends, err := env.ResolveSides(ctx, j)
	if err != nil {
		return nil, err
	}
	if at := ends.Source.At; emptyDirs && at.Scheme == "file" {
		at.Options.Set("empty_dirs", "true")
	}
	if _, err := env.ReadList(ctx, j, ends); err != nil {
		return nil, err
	}
	return open(ctx, env, j, ends)
}

func open(ctx context.Context, env *job.Env, j *conf.Job, ends job.Sides) (*Location, error) {
	nonce, err := job.NewNonce()
	if err != nil {
		return nil, err
	}
	if j.At != 0 {
		ends = ends.For(job.SpecOf(env.Stores, j, ends))
	}
	sides, err := env.OpenSides(ctx, ends.WithoutReading(), hex.EncodeToString(nonce), 1)
	if err != nil {
		return nil, err
	}
	work, err := env.TransferJob(ctx, sides, ends, job.SpecOf(env.Stores, j, ends), nil)
	if err != nil {
		return nil, errors.Join(err, sides.Close())
	}
	env.AllowSorting(work, ends)
	return &Location{
		sides: sides, work: work, requests: env.Requests(work.Source),
		env: env, source: ends.Source, nonce: hex.EncodeToString(nonce),
	}, nil
}

// Close closes the store and the job's list.
func (l *Location) Close() error {
	if l.work.List != nil {
		return errors.Join(l.work.List.Text.Close(), l.sides.Close())
	}
	if l.sorted != nil {
		return errors.Join(l.sorted.Close(), l.sides.Close())
	}
	return l.sides.Close()
}

// Objects calls visit for each object that a copy would select, in the store's order.
func (l *Location) Objects(ctx context.Context, visit func(*store.Object) error) error {
	return l.everything(ctx, l.pruner(), func(o *store.Object) error {
		if !l.selects(o) || o.Kind == store.KindSkipped {
			return nil
		}
		return visit(o)
	})
}

// excludedDirs is a store.Pruner for the directories that a filter excludes as a whole.
type excludedDirs struct{ filter *filter.Filter }

func (e excludedDirs) PruneReason(dir string) string {
	if dir == "" {
		return ""
	}
	return e.filter.FolderReason(dir)
}

// pruner returns the store.Pruner for a listing whose excluded entries are not counted, or nil.
func (l *Location) pruner() store.Pruner {
	if disk, ok := l.work.Source.(store.DirectoryLister); ok && disk.ListsEmptyDirectories() {
		return nil // A directory with only pruned ones would be listed as empty, but a copy does not create it.
	}
	return excludedDirs{l.work.Filter}
}

// IsEmpty reports whether the location has been listed, and had no entries.
func (l *Location) IsEmpty() bool { return l.empty }

// everything calls visit once for each entry, even if the store lists its keys out of order. pruner
// may be nil.
func (l *Location) everything(ctx context.Context, pruner store.Pruner, visit func(*store.Object) error) error {
	var last *string
	track := func(o *store.Object) error {
		last = &o.Key
		return visit(o)
	}
	err := l.entries(ctx, "", pruner, track)
	l.empty = err == nil && last == nil && l.work.List == nil
	if l.work.Order.Side(err) == "" {
		return err
	}
	unordered := l.requests.Source()
	if err := l.switchOrder(ctx); err != nil {
		return err
	}
	return l.remaining(ctx, unordered, last, track)
}

// selects reports whether an entry is readable and passes the filter.
func (l *Location) selects(o *store.Object) bool {
	if o.Err == nil {
		return l.work.Filter.SourceReason(o) == ""
	}
	if l.work.Filter.FolderReason(o.Key) == "" {
		l.Unreadable(o.Key, o.Err)
	}
	return false
}

// skipAfter is the number of keys in one directory after which Directories starts a new listing
// behind that directory. It is the usual page size, so skipping never costs extra requests.
const skipAfter = 1000

// maxSeen is the number of directories that Directories remembers in a sorted listing, in case the
// listing turns out to be unordered and must be read again.
const maxSeen = 100_000

var errSkip = errors.New("skip the rest of the directory")

// Directories calls visit once for each directory directly below the location that has an entry
// that passes the filter. The name ends in a slash. The contents of large directories are skipped
// if the store can start a listing at any key.
func (l *Location) Directories(ctx context.Context, visit func(name string) error) error {
	return l.Children(ctx, "", visit, nil)
}

// Children is like Directories for the names that start with prefix. It also calls visitObject, unless
// that is nil, for each selected object directly below the location.
func (l *Location) Children(ctx context.Context, prefix string, visit func(name string) error, visitObject func(*store.Object) error) error {
	can := l.work.Source.Abilities()
	ordered := can.Order == store.OrderBytes && l.work.List == nil
	canSkip := ordered && can.CanSeek()
	seen, from, repeats := map[string]bool{}, "", 0
	if canSkip {
		from = startBefore(prefix)
	}
	for {
		err := l.entries(ctx, from, nil, func(o *store.Object) error {
			if !strings.HasPrefix(o.Key, prefix) {
				return pastPrefix(canSkip, o.Key, prefix)
			}
			name := o.Key[:strings.IndexByte(o.Key, '/')+1]
			isObject := name == "" && visitObject != nil && o.Kind != store.KindSkipped
			if isObject {
				name = o.Key
			}
			if seen[name] {
				repeats++
				if behind := name + "\U0010FFFF"; canSkip && repeats >= skipAfter && o.Key < behind {
					from, repeats = store.Next(behind), 0
					return errSkip
				}
				return nil
			}
			if !l.selects(o) || name == "" {
				return nil
			}
			if ordered && len(seen) >= maxSeen {
				clear(seen) // The keys of a directory are adjacent.
			}
			seen[name], repeats = true, 0
			if isObject {
				return visitObject(o)
			}
			return visit(name)
		})
		if errors.Is(err, errPastPrefix) {
			return nil
		}
		if l.work.Order.Side(err) != "" {
			if err := l.switchOrder(ctx); err != nil {
				return err
			}
			from, ordered, canSkip = "", false, false
		} else if !errors.Is(err, errSkip) {
			return err
		}
	}
}

// startBefore returns the start of a listing that includes the key prefix itself. A store can only start
// after a key.
func startBefore(prefix string) string {
	_, size := utf8.DecodeLastRuneInString(prefix)
	before := strings.TrimRight(prefix[:len(prefix)-size], ".") // Some servers reject the name ".".
	if before == "" {
		return ""
	}
	return store.Next(before)
}

var errPastPrefix = errors.New("no later key has the prefix")

// pastPrefix returns errPastPrefix if a key without the prefix shows that a listing can end.
func pastPrefix(ordered bool, key, prefix string) error {
	if ordered && key > prefix {
		return errPastPrefix
	}
	return nil
}

// ObjectsWithPrefix is like Objects for the keys that start with prefix.
func (l *Location) ObjectsWithPrefix(ctx context.Context, prefix string, visit func(*store.Object) error) error {
	can := l.work.Source.Abilities()
	seeks := can.Order == store.OrderBytes && can.CanSeek() && l.work.List == nil
	visited := false
	if seeks && prefix != "" {
		err := l.entries(ctx, startBefore(prefix), nil, func(o *store.Object) error {
			if !strings.HasPrefix(o.Key, prefix) {
				return pastPrefix(true, o.Key, prefix)
			}
			if !l.selects(o) || o.Kind == store.KindSkipped {
				return nil
			}
			visited = true
			return visit(o)
		})
		if errors.Is(err, errPastPrefix) {
			return nil
		}
		if visited || l.work.Order.Side(err) == "" {
			return err
		}
	}
	return l.Objects(ctx, func(o *store.Object) error {
		if !strings.HasPrefix(o.Key, prefix) {
			return nil
		}
		return visit(o)
	})
}

// Place returns the bucket and the path that were opened.
func (l *Location) Place() store.Location { return l.source.At }

// entries calls visit for each entry of the location, without filtering. A listing starts at the
// key from. pruner may be nil.
func (l *Location) entries(
	ctx context.Context, from string, pruner store.Pruner, visit func(*store.Object) error,
) error {
	switch {
	case l.work.SingleKey != nil:
		return l.stat(ctx, &store.Object{Key: *l.work.SingleKey}, visit)
	case l.work.List != nil:
		return l.listed(ctx, visit)
	}
	opts := store.ListOptions{From: from, Whole: true, Pruner: pruner}
	if from != "" { // Directories may soon skip again, so reading ahead would be wasted.
		opts.First = skipAfter
	}
	pager := listing.NewPager(l.requests.Source(), opts)
	defer pager.Close()
	for {
		o, err := pager.Peek(ctx)
		if err != nil || o == nil {
			return err
		}
		if err := visit(o); err != nil {
			return err
		}
		pager.Take()
	}
}

// listed looks up each line of the job's key list or URL list in the store.
func (l *Location) listed(ctx context.Context, visit func(*store.Object) error) error {
	list := l.work.List
	_, version, err := keylist.StatStored(ctx, list.Text)
	if err != nil {
		return err
	}
	text, err := list.Text.Open(ctx, version, 0)
	if err != nil {
		return err
	}
	defer text.Close()
	for lines := keylist.NewLineReader(text, 0); ; {
		next, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the list: %w", err)
		}
		line, ok, err := list.Parse(next)
		// The warning about the list has named any invalid lines.
		if ok && line.Problem == "" && l.work.Filter.KeyReason(line.Key) == "" {
			err = l.stat(ctx, line.Object(), visit)
		}
		if err != nil {
			return err
		}
	}
}

// stat looks up one object and calls visit with it. An error that concerns only that object is
// passed in the object's Err field.
func (l *Location) stat(ctx context.Context, named *store.Object, visit func(*store.Object) error) error {
	o, err := listing.Stat(ctx, l.requests.Source(), named.Name())
	if class := store.ClassOf(err); err != nil && class != store.NotFound && class != store.Permanent {
		return err
	}
	o.Key, o.Err = named.Key, err
	return visit(&o)
}
