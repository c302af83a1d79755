// Package destinations keeps the record of destinations that the local jobs of a state directory share.
//
// The jobs of a cluster have one state, so the rules of package fsm see all entries of a record. A local
// job has a state of its own. As a [Member], it publishes the entries that can restrict other jobs, and
// loads those of the others into its state. The same rules then decide on both hosts.
//
// The record is one file, which is replaced atomically under a lock. It has its own copy of the segments
// that the entries refer to, so it outlasts the jobs' states. See DESIGN.md.
package destinations

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
)

// Record is the record of one state directory. It is not safe for concurrent use, but any number of
// Records may use the same directory.
type Record struct {
	StateDir string // an absolute path
	// Peek reads the state of a job, which may be running. It returns nil if the job has no state.
	Peek func(id string) (*fsm.Machine, *spool.Local, error)
	// Warnf reports a job whose state cannot be read.
	Warnf func(format string, args ...any)

	text     []byte // the file as it was last read or written
	contents contents
}

// contents is the form of the record's file. Every entry has an ID, and is that of a disowned job that
// has left at index 1.
type contents struct {
	Level        int                `json:"level"` // the highest feature level that the entries may use
	ID           uint64             `json:"id"`    // random
	Destinations []*fsm.Destination `json:"destinations"`
	// Rebuilt describes the entries that were taken from the jobs' states when the record was created.
	Rebuilt map[string]fsm.Digests `json:"rebuilt,omitempty"`
	// Addresses is fsm.Carrier.Addresses.
	Addresses map[string]string `json:"addresses,omitempty"`
	Links     fsm.Links         `json:"links,omitzero"`
	// FormerRoutes holds the routes of the jobs whose states have been removed.
	FormerRoutes []fsm.Route `json:"former_routes,omitempty"`
	// Surveyed holds the switchTimes as of the last survey.
	Surveyed []int64 `json:"surveyed,omitempty"`
}

// Dir returns the directory that holds the record of a state directory.
func Dir(stateDir string) string { return filepath.Join(stateDir, "destinations", "record") }

func (r *Record) file() string { return filepath.Join(Dir(r.StateDir), "entries.json") }

func (r *Record) segments() *spool.Local { return spool.View(filepath.Join(Dir(r.StateDir), "spool")) }

// Read returns all records of destinations. It writes nothing, unless it has to convert the state of an
// earlier release.
func (r *Record) Read(ctx context.Context) ([]*fsm.Destination, error) {
	found, err := r.load()
	if found || err != nil {
		return r.contents.Destinations, err
	}
	if jobs, _ := os.ReadDir(filepath.Join(r.StateDir, "jobs")); len(jobs) > 0 {
		err = r.Create(ctx)
	}
	return r.contents.Destinations, err
}

// Create creates the record unless it exists.
func (r *Record) Create(ctx context.Context) error {
	if found, err := r.load(); found || err != nil {
		return err
	}
	return r.update(ctx, func(*contents) error { return nil })
}

// Release applies the commands to the record.
func (r *Record) Release(ctx context.Context, commands ...fsm.ReleaseDestination) error {
	return r.update(ctx, func(c *contents) (err error) {
		for _, command := range commands {
			if c.Destinations, err = command.Apply(c.Destinations); err != nil {
				return err
			}
		}
		return nil
	})
}

// load reads the file, and reports whether it exists.
func (r *Record) load() (found bool, err error) {
	text, err := os.ReadFile(r.file())
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil || r.text != nil && bytes.Equal(text, r.text) {
		return err == nil, err
	}
	var c contents
	if err := json.Unmarshal(text, &c); err != nil || slices.Contains(c.Destinations, nil) {
		return false, fmt.Errorf("the record of destinations is damaged; delete %s, and it is rebuilt from the jobs' states, "+
			"without the objects that pruned jobs have moved", r.file())
	}
	if c.Level > fsm.MaxLevel {
		return false, fmt.Errorf("%s: %w", r.file(), fsm.ErrNewerLevel)
	}
	r.upgrade(&c)
	r.text, r.contents = text, c
	return true, nil
}

// update calls change under the record's lock, brings the copies and the switches up to date, and saves the
// result if it differs.
func (r *Record) update(ctx context.Context, change func(*contents) error) error {
	lock, err := lockFile(ctx, filepath.Join(Dir(r.StateDir), "lock"))
	if err != nil {
		return fmt.Errorf("lock the record of destinations: %w", err)
	}
	defer lock.Close()
	found, err := r.load()
	next := r.contents
	if !found && err == nil {
		next, err = r.rebuild(ctx)
		r.upgrade(&next)
	}
	if err == nil {
		err = change(&next)
	}
	if err == nil {
		err = r.survey(ctx, &next)
	}
	if err != nil || found && r.isSaved(&next) {
		return err
	}
	next.Level = fsm.MaxLevel
	text, _ := json.Marshal(next) // always encodes
	if err := fsutil.WriteFile(r.file(), text); err != nil {
		return fmt.Errorf("save the record of destinations: %w", err)
	}
	r.text, r.contents = text, next
	return nil
}

// isSaved reports whether the record's file has the given contents.
func (r *Record) isSaved(c *contents) bool {
	saved := &r.contents
	switch {
	case saved.Level < carryLevel, saved.lacksNames():
		return false
	case !maps.Equal(c.Addresses, saved.Addresses), !c.Links.Equal(saved.Links):
		return false
	case !slices.Equal(c.Surveyed, saved.Surveyed), !reflect.DeepEqual(c.FormerRoutes, saved.FormerRoutes):
		return false
	}
	return slices.Equal(c.Destinations, saved.Destinations)
}

// lockFile creates a file if necessary, and waits for its lock.
func lockFile(ctx context.Context, path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	return fsutil.Lock(ctx, path)
}

// keepSegments copies the segments of w from a job's spool to the record's, and replaces each list in w
// by one manifest, so that the entry fits in a log entry. The caller must hold the lock.
func (r *Record) keepSegments(ctx context.Context, from *spool.Local, w *fsm.Writer) error {
	if len(w.Segments()) == 0 {
		return nil
	}
	to, err := spool.Open(filepath.Join(Dir(r.StateDir), "spool"))
	if err != nil {
		return err
	}
	lists := []*[]fsm.Segment{&w.Filled, &w.Moved, &w.Unsettled, &w.Sightings}
	to.Reserve = 0 // The job has kept the reserve, and its moved objects must be recorded if at all possible.
	if w.Found != nil {
		w.Found = new(*w.Found)
		lists = append(lists, &w.Found.Failed)
	}
	for _, list := range lists {
		if err := copySegments(ctx, from, to, *list); err != nil {
			return err
		}
		if len(*list) > 1 {
			all, err := manifest.Append(ctx, to, *list)
			if err != nil {
				return err
			}
			*list = []fsm.Segment{all}
		}
	}
	return nil
}

// copySegments copies segments, and those that manifests list. It skips the lost ones, because their entry
// still protects the destination.
func copySegments(ctx context.Context, from, to *spool.Local, list []fsm.Segment) error {
	return eachSegment(ctx, from, list, func(name [32]byte) error {
		if err := to.Link(ctx, from, name); !spool.IsLost(err) {
			return err
		}
		return nil
	})
}

// eachSegment calls visit for the segments in list, and for those that manifests list.
func eachSegment(ctx context.Context, in *spool.Local, list []fsm.Segment, visit func(name [32]byte) error) error {
	get := func(ctx context.Context, name [32]byte) ([]byte, error) {
		data, err := in.Get(ctx, name)
		return data, cmp.Or(visit(name), err)
	}
	return manifest.Reader{Get: get, IsLost: spool.IsLost}.Walk(ctx, manifest.All(list...), func(s fsm.Segment, _ int64) error {
		return visit([32]byte(s.Name))
	})
}

// sweep removes the segments that no entry refers to. The caller must hold the lock.
func (r *Record) sweep(ctx context.Context, c *contents) error {
	used, segments := map[[32]byte]bool{}, r.segments()
	for _, e := range entriesIn(c.Destinations) {
		err := eachSegment(ctx, segments, e.Segments(), func(name [32]byte) error {
			used[name] = true
			return nil
		})
		if err != nil {
			return err
		}
	}
	err := segments.Sweep(ctx, time.Now().Add(time.Hour), func(name [32]byte) bool { return used[name] })
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
