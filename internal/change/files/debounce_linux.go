package files

import (
	"cmp"
	"context"
	"io"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

// A file is reported when it has had no event for quietTime, so that it is rarely copied while it is
// being written. A file that keeps changing is reported after maxDelay.
const (
	quietTime = 250 * time.Millisecond
	maxDelay  = 5 * time.Second
)

// activity holds the times of a name's unreported events.
type activity struct {
	first, last time.Time
	rights      bool // the permissions of a directory may have changed
}

// touch records an event for a name.
func (f *feed) touch(ctx context.Context, name string) error {
	if !f.live {
		return nil
	}
	a, known := f.pending[name]
	if !known && (f.Ignores != nil && f.Ignores(f.key(name)) || f.Guard.Covers(f.path(name)) != nil) {
		return nil
	}
	a.last = time.Now()
	if !known {
		a.first = a.last
	}
	f.pending[name] = a
	if len(f.pending) < change.MaxBatch {
		return nil
	}
	return f.release(ctx, 0)
}

// touchMarker records that a directory may be empty or gone, if the job copies empty directories.
func (f *feed) touchMarker(ctx context.Context, name string) error {
	if name == "." || f.Location.Options.Get("empty_dirs") != "true" {
		return nil
	}
	return f.touch(ctx, name+"/")
}

// touchRights records that the permissions of a directory may have changed, if the job needs to know.
func (f *feed) touchRights(ctx context.Context, name string) error {
	if !f.DirRights || !f.live {
		return nil
	}
	a := f.pending[name+"/"]
	a.first, a.rights = cmp.Or(a.first, time.Now()), true
	f.pending[name+"/"] = a
	return f.touch(ctx, name+"/")
}

// release reports the names that are overdue, or have had no event for the given time.
func (f *feed) release(ctx context.Context, quiet time.Duration) error {
	var changes []change.Change
	now := time.Now()
	for name, a := range f.pending {
		if now.Sub(a.last) < quiet && now.Sub(a.first) < maxDelay {
			continue
		}
		delete(f.pending, name)
		key := f.key(name)
		switch {
		case len(key) > change.MaxKey:
			f.sink.Dropped(1)
		case !strings.HasSuffix(name, "/"), a.rights, f.emptyOrGone(name):
			changes = append(changes, change.Change{Key: key})
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return f.sink.Add(ctx, changes...)
}

func (f *feed) key(name string) string {
	if f.Location.Options.Get("names") == "escape" && name != "./" {
		return escape.Key(name)
	}
	return name
}

func (f *feed) emptyOrGone(name string) bool {
	dir, err := f.openDir(name)
	if err != nil {
		return isGone(err)
	}
	defer dir.Close()
	_, err = dir.Readdirnames(1)
	return err == io.EOF
}
