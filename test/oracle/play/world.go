package play

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/oracle"
)

// world holds the state of a sequence while it is played.
type world struct {
	*Sequence
	binary, dir string
	src, dst    shelf
	history     oracle.History
	versions    atomic.Int64 // number of versions written; makes each content unique

	hurt   map[string]bool // keys that a fault affected in this pass
	veiled map[string]bool // destination keys that cannot be read
	proven map[string]bool // keys that the last pass copied or skipped
	ends   []func()        // functions that stop the faults after a run
	blind  string          // the source's listing was truncated before this key, if set
	pass   *oracle.Pass    // the current pass; nil between passes
	last   *oracle.Pass    // the last finished pass
	begun  int             // number of passes started before the current one
	job    *job            // the job on a node; nil for an import

	created  time.Time       // the base of an absolute since
	wanted   Options         // options for the next pass
	options  Options         // options of the current or last pass
	faults   []Step          // faults for the next run
	live     map[string]bool // keys that have a live writer
	everHurt map[string]bool // keys that had a fault in any pass
	strays   []string        // keys that were put only at the destination

	predicted    *oracle.DryRun // the dry run before the pass that is about to begin, or nil
	abandoned    bool           // a pass was abandoned, and none has ended since
	unfinished   bool           // a pass without since failed or was abandoned
	stoppedAfter bool           // stop_after paused the last run
	writerErr    error          // the failure of a live writer
	removing     sync.Mutex     // serializes removals, which concurrent requests may trigger
}

func newWorld(s *Sequence, binary, dir, to string) (w *world, err error) {
	w = &world{Sequence: s, binary: binary, dir: dir, hurt: map[string]bool{}, veiled: map[string]bool{}, proven: map[string]bool{},
		live: map[string]bool{}, everHurt: map[string]bool{}, created: time.Now(), wanted: Options{}}
	if w.src, err = newShelf(s.From, filepath.Join(dir, "src"), false, s.startFault()); err != nil {
		return nil, err
	}
	w.dst, err = newShelf(s.To, to, s.deletesInBatches(), s.startFault())
	if d, ok := w.dst.(*disk); ok && err == nil {
		d.escape, d.reflink = s.Escape, s.Reflink
	}
	return w, err
}

// deletesInBatches reports whether an S3 destination calls itself MinIO, so that Brigade deletes in
// batches. Brigade refuses to store both "a" and "a/b" on MinIO, which the oracle does not model.
func (s *Sequence) deletesInBatches() bool {
	for _, step := range s.Steps {
		below := func(other Step) bool { return strings.HasPrefix(other.Key, step.Key+"/") }
		if step.Do == Swap || step.Do != Rename && slices.ContainsFunc(s.Steps, below) {
			return false
		}
	}
	return !s.Watch && !s.Moves && s.Seed%4 != 0
}

// startFault returns what an S3 server does to the listings that start after a key.
func (s *Sequence) startFault() faults.StartFault {
	return []faults.StartFault{faults.StartsRight, faults.EndsEarly, faults.SkipsKeys}[s.Seed/2%3]
}

func newShelf(kind, dir string, minio bool, start faults.StartFault) (shelf, error) {
	switch kind {
	case "disk":
		return newDisk(dir)
	case "oss":
		return newOSS(), nil
	}
	return newS3(kind, minio, start), nil
}

// frontOf returns the fault injector of a store, or nil for a disk.
func frontOf(s shelf) *front {
	if b, ok := s.(*bucket); ok {
		return b.front
	}
	return nil
}

func (w *world) close() {
	if w.job != nil {
		w.job.end()
	}
	for _, s := range []shelf{w.src, w.dst} {
		if f := frontOf(s); f != nil {
			f.server.Close()
		}
	}
}

// do performs a step. Only steps that run the program return breaches.
func (w *world) do(s Step) ([]oracle.Breach, error) {
	switch s.Do {
	case Run, Next, Restart, Retry, Verify:
		return w.runStep(s)
	case Follow, Cutover, StrictCutover:
		return w.watchStep(s)
	case Write:
		// A later pass does not check a bucket's old objects again, so they count as proven.
		w.proven[s.Key] = s.Old && w.From != "disk" && w.last != nil
		return nil, w.write(s.Key, s.Size, s.Old)
	case Remove:
		if err := w.remove(s.Key); err != nil || !w.wanted.has(Delete) || w.Watch {
			return nil, err
		}
		return nil, w.age(s.Key)
	case Stray:
		w.meddle(s.Key)
		return nil, w.stray(s)
	case Stale:
		w.meddle(s.Key)
		return nil, w.stale(s.Key)
	case Newer:
		w.meddle(s.Key)
		return nil, w.newer(s.Key)
	case Rename:
		return nil, w.rename(s.Key, s.To)
	case Release, RollBack, Exchange, Rest:
		return nil, w.rollbackStep(s)
	case Link:
		return nil, w.link(s.Key, s.To)
	case Swap:
		return nil, w.swap(s)
	case Tag:
		return nil, w.tag(s)
	case Age:
		return nil, w.ageExtras()
	case Set:
		w.wanted[s.Option] = s.Values
	default:
		w.faults = append(w.faults, s)
	}
	return nil, nil
}

// meddle records, for the passes that may still continue, that another client replaced a
// destination key.
func (w *world) meddle(key string) {
	for _, p := range []*oracle.Pass{w.pass, w.last} {
		if p == nil {
			continue
		}
		p.Tampered[key] = true
		if p.Aside != nil {
			p.Aside.Meddled[key] = true
		}
	}
}

// content returns data that differs from every other version.
func (w *world) content(size int) []byte {
	mark := fmt.Sprintf("%04d ", w.versions.Add(1))
	return []byte(strings.Repeat(mark, size/len(mark)+1)[:size])
}

// month is how long ago old objects were modified.
const month = 30 * 24 * time.Hour

// write writes an object to the source.
func (w *world) write(key string, size int, old bool) error {
	if w.From == "disk" && !possible("disk", key, w.sourceKeys("")) {
		return nil // A file or directory has taken the name.
	}
	now, there := w.history.Now(key)
	modified := time.Now()
	if old {
		modified = modified.Add(-month)
	}
	// Stores report times to the second, so a second write within the same second is detected only
	// if the size changes (see docs/reference/comparison.md).
	if there && len(now.Data) == size && w.From != "disk" && modified.Sub(now.Modified) < 2*time.Second {
		size++
	}
	if old && w.From != "disk" && w.last != nil {
		// Only its size can show that an object with an old time differs from its copy.
		dst, err := w.dst.all()
		if err != nil {
			return err
		}
		for size == len(dst.Objects[key].Data) || size == len(now.Data) {
			size++
		}
	}
	o := oracle.Object{Data: w.content(size), Modified: modified}
	return w.history.Change(key, &o, func() (err error) {
		o, err = w.src.put(key, o.Data, modified, w.decoyTime())
		return err
	})
}

// stale writes an older version of an object to the destination. If a pass has already confirmed
// the object, the older version gets a different size. Without a common checksum, Brigade may
// otherwise miss the replacement (see docs/reference/comparison.md).
func (w *world) stale(key string) error {
	now, ok := w.history.Now(key)
	if !ok || !w.can(key) {
		return nil
	}
	size := len(now.Data)
	if w.proven[key] {
		size++
	}
	older := now.Modified.Add(-month)
	at := time.Now()
	if w.To == "disk" {
		at = older
	}
	_, err := w.dst.put(key, w.content(size), at, recorded(older))
	return err
}

// stray writes an object to the destination that does not exist at the source.
func (w *world) stray(s Step) error {
	if !w.can(s.Key) {
		return nil
	}
	w.strays = append(w.strays, s.Key)
	at := time.Now()
	// The last pass may still be retried.
	for _, p := range []*oracle.Pass{w.pass, w.last} {
		if p != nil && p.Deletes != nil {
			p.Deletes.Came[s.Key] = true
		}
	}
	if s.Old && w.pass == nil {
		at = at.Add(-month)
	}
	_, err := w.dst.put(s.Key, w.content(s.Size), at, "")
	return err
}

// age backdates a destination object, so that the job can be sure that it predates the pass. Files
// need no backdating, because their times have subsecond precision.
func (w *world) age(key string) error {
	if b, ok := w.dst.(*bucket); ok {
		return b.age(key)
	}
	return nil
}

// recorded formats a time as the value of the mtime metadata.
func recorded(t time.Time) string { return fmt.Sprintf("%d.%09d", t.Unix(), t.Nanosecond()) }

// can reports whether the destination can store key.
func (w *world) can(key string) bool {
	return possible(w.destinationKind(), key, append(w.history.Keys(), w.strays...))
}

// altered returns a copy of data with one bit flipped.
func altered(data []byte) []byte {
	data = bytes.Clone(data)
	if len(data) > 0 {
		data[len(data)/2] ^= 1
	}
	return data
}

// inject starts a fault, which lasts until the run ends.
func (w *world) inject(s Step) error {
	side := w.dst
	if s.Do == Lock || s.Do == Hide || s.Do == Move || s.Do == Return || s.Do == Vanish {
		side = w.src
	}
	if s.Do != FailOnce && s.Do != Veil && s.Do != Return {
		w.hurt[s.Key], w.everHurt[s.Key], w.proven[s.Key] = true, true, false
	}
	if s.Do == Blind {
		w.blind = s.Key
		frontOf(w.src).end(s.Key)
		return nil
	}
	if s.Do == Grow || s.Do == Rewrite || s.Do == Vanish && w.From == "disk" {
		return w.startWriter(s)
	}
	if s.Do == Veil {
		w.veiled[s.Key] = true
	}
	frontOf(side).set(s.Key, w.trouble(s))
	return nil
}

// trouble returns the request hooks that implement a step's fault.
func (w *world) trouble(s Step) *trouble {
	at := func(method string, status int, code string, times int) func(string) (int, string) {
		var mu sync.Mutex
		return func(m string) (int, string) {
			mu.Lock()
			defer mu.Unlock()
			if m != method || times == 0 {
				return 0, ""
			}
			times--
			return status, code
		}
	}
	must := func(err error) {
		if err != nil {
			panic(fmt.Sprintf("%s: %v", s, err)) // this aborts the handler's connection
		}
	}
	switch s.Do {
	case Refuse:
		return &trouble{answer: at("PUT", 400, "InvalidArgument", -1)}
	case FailOnce:
		return &trouble{answer: at("PUT", 500, "InternalError", 1)}
	case Lock:
		return &trouble{answer: at("GET", 403, "AccessDenied", -1)}
	case Hide, Veil:
		return &trouble{answer: at("GET", 404, "NoSuchKey", -1)}
	case Alter:
		return &trouble{after: func() { must(w.dst.(*bucket).alter(s.Key, altered)) }}
	case Scramble:
		return &trouble{change: scramble}
	case Revert:
		return &trouble{after: func() { must(w.stale(s.Key)) }}
	case Return:
		var once sync.Once
		return &trouble{before: func() { once.Do(func() { must(w.comeBack(s.Key)) }) }}
	case Vanish:
		return &trouble{before: func() { must(w.remove(s.Key)) }}
	case Lose:
		return &trouble{after: func() { must(w.dst.remove(s.Key)) }}
	}
	return &trouble{before: func() { must(w.write(s.Key, 1+int(w.versions.Load())%500, false)) }}
}

// comeBack restores an object that was removed from the source. Its copy must then not be deleted.
func (w *world) comeBack(key string) error {
	if _, there := w.history.Now(key); there {
		return nil
	}
	if _, held := w.pass.Before.Objects[key]; held && w.pass.Deletes != nil {
		w.pass.Deletes.Came[key] = true
	}
	return w.write(key, 100, true)
}
