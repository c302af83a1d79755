// Package hardlink keeps the names of a hard-linked file linked at the destination.
//
// It works in two steps. While a pass copies, each node's [Tracker] links the later names of a file
// to the copy that it made for the first, which saves time and space but guarantees nothing: other
// nodes and earlier passes make copies of their own. At the end of the pass, one node collects the
// names in a [Set] and corrects the destination. Neither step stores or sends a [store.FileID], so
// nodes need not agree on device numbers, and a crash loses nothing.
//
// This package is not a supported API; only api/client is.
package hardlink

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// How is the method that a record shows for a name that was linked instead of copied.
const How = "link"

const (
	// waitReport is how often a task that waits for another name of its file reports progress.
	waitReport = 5 * time.Second
	// A write within one tick of the file system's clock after another leaves the ctime unchanged.
	ctimeStep       = 20 * time.Millisecond
	coarseCtimeStep = 2 * time.Second // for file systems that store whole seconds
)

// Tracker remembers the copies that one node has made of files with several names. It forgets a
// file once it has seen all of them. The zero value is ready, and is safe for concurrent use.
type Tracker struct {
	mu    sync.Mutex
	files map[store.FileID]*trackedFile
}

// trackedFile is one source file. Its fields belong to the goroutine that has sent to turn.
type trackedFile struct {
	turn chan struct{}
	seen uint64 // the number of names that have had their turn

	key      string // the name of the copy; "" if there is none
	src, dst store.FileStatus
	proof    Proof
}

// Proof describes how a copy was verified. It holds for every name of that copy.
type Proof struct {
	Sums                       store.Checksums
	SourceChecked, SentChecked string
	Lost                       []store.Loss
}

// Turn is the exclusive right to copy or link one name of a source file.
type Turn struct {
	Source store.FileStatus // the source file when the turn began

	tracker  *Tracker
	file     *trackedFile
	from, to store.FileSystem
	key      string
	began    time.Time
}

// Enter waits until no other name of the file at key is being copied. It returns nil if the file has
// only one name or cannot be examined. Otherwise the caller must call Leave. Before it has
// to wait, Enter calls release, which should give up anything that the other copy may need.
func (t *Tracker) Enter(ctx context.Context, lease limit.Lease, from, to store.FileSystem, key string, release func()) (*Turn, error) {
	first, ok := linkedStatus(from, key)
	if !ok {
		return nil, nil
	}
	file := t.track(first.ID)
	if err := file.acquire(ctx, lease, release); err != nil {
		return nil, err
	}
	turn := &Turn{tracker: t, file: file, from: from, to: to, key: key, began: time.Now()}
	turn.Source, ok = linkedStatus(from, key)
	if !ok || turn.Source.ID != first.ID {
		<-file.turn
		return nil, nil
	}
	return turn, nil
}

// linkedStatus returns the status of key, and whether it is a regular file with several names.
func linkedStatus(from store.FileSystem, key string) (store.FileStatus, bool) {
	s, err := from.Status(key)
	return s, err == nil && s.Links > 1 && s.Mode.IsRegular()
}

func (t *Tracker) track(id store.FileID) *trackedFile {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.files == nil {
		t.files = map[store.FileID]*trackedFile{}
	}
	if t.files[id] == nil {
		t.files[id] = &trackedFile{turn: make(chan struct{}, 1)}
	}
	return t.files[id]
}

func (f *trackedFile) acquire(ctx context.Context, lease limit.Lease, release func()) error {
	select {
	case f.turn <- struct{}{}:
		return nil
	default:
	}
	release()
	ticker := time.NewTicker(waitReport)
	defer ticker.Stop()
	for {
		select {
		case f.turn <- struct{}{}:
			return nil
		case <-ticker.C:
			// The holder may belong to another task, which is revoked if it stalls.
			limit.ReportProgress(lease, 1)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// CanLink reports whether there is a copy of the version that src describes, and neither the source
// file nor that copy has been touched since it was made. A nil Turn cannot link.
func (u *Turn) CanLink(src *store.Object) bool {
	if u == nil {
		return false
	}
	otherNameWasCopied := u.file.key != "" && u.file.key != u.key
	isListedVersion := src.Size == u.Source.Size && src.ModTime.Equal(u.Source.ModTime)
	if !otherNameWasCopied || !isListedVersion {
		return false
	}
	now, err := u.from.Status(u.key)
	if err != nil || !now.Untouched(u.file.src) {
		return false
	}
	now, err = u.to.Status(u.file.key)
	return err == nil && now.Untouched(u.file.dst)
}

// Link links the turn's name to the earlier copy. CanLink must have returned true.
func (u *Turn) Link(ctx context.Context, opts store.PutOptions) (store.Object, Proof, error) {
	o, err := u.to.Link(ctx, u.file.key, u.file.dst, u.key, opts)
	proof := u.file.proof
	proof.Lost = slices.Clone(proof.Lost)
	return o, proof, err
}

// Remember offers the file that this turn wrote or linked to the names that follow. It does nothing
// unless the copy is certain to hold the current content of the source.
func (u *Turn) Remember(wrote *store.Object, proof Proof) {
	src, err := u.from.Status(u.key)
	if err != nil || !src.Untouched(u.Source) || mayHideWrite(src.Changed, u.began) {
		return
	}
	dst, err := u.to.Status(u.key)
	if err != nil {
		return
	}
	isAsWritten := dst.Size == src.Size && dst.Changed.Equal(wrote.Written)
	if isAsWritten {
		u.file.key, u.file.src, u.file.dst, u.file.proof = u.key, src, dst, proof
	}
}

// mayHideWrite reports whether a file's ctime is so close to the start of its copy that a write
// during the copy could have left it unchanged.
func mayHideWrite(ctime, began time.Time) bool {
	step := ctimeStep
	if ctime.Nanosecond() == 0 {
		step = coarseCtimeStep
	}
	return began.Sub(ctime).Abs() < step
}

// Leave ends the turn, if there is one.
func (u *Turn) Leave() {
	if u == nil {
		return
	}
	u.file.seen++
	if u.file.seen >= u.Source.Links {
		u.tracker.mu.Lock()
		delete(u.tracker.files, u.Source.ID)
		u.tracker.mu.Unlock()
	}
	<-u.file.turn
}

// Untouched reports whether the ctime shows no change between two descriptions of one key. The ctime
// of a file with several names changes whenever another of them is replaced, so for such a file it
// is enough that the key still names the same one.
func Untouched(was, now *store.Object) bool {
	if was.Written.Equal(now.Written) {
		return true
	}
	hasOtherNames := (was.Features|now.Features)&store.FeatureHardLink != 0
	return hasOtherNames && was.Identity == now.Identity
}
