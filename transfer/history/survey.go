package history

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// surveyConcurrency is the number of locks that a survey reads at once.
const surveyConcurrency = 16

// Survey holds the totals of the histories that a job selects at its source.
type Survey struct {
	Versions int64 `json:"versions"`
	Markers  int64 `json:"delete_markers"`
	// These fields count the versions whose copies would be locked; a LockSurvey omits the locks that
	// are already in place. A version can have both a retention and a legal hold.
	Compliance Locked `json:"compliance,omitzero"`
	Governance Locked `json:"governance,omitzero"`
	LegalHold  Locked `json:"legal_hold,omitzero"`
}

// Locked counts the versions with one kind of lock.
type Locked struct {
	Versions int64     `json:"versions"`
	Bytes    int64     `json:"bytes"`
	Until    time.Time `json:"until,omitzero"` // the end of the longest retention; zero for legal holds
}

// Add adds the totals of another survey.
func (s *Survey) Add(other Survey) {
	s.Versions += other.Versions
	s.Markers += other.Markers
	s.Compliance.add(other.Compliance)
	s.Governance.add(other.Governance)
	s.LegalHold.add(other.LegalHold)
}

func (l *Locked) add(other Locked) {
	l.Versions += other.Versions
	l.Bytes += other.Bytes
	if other.Until.After(l.Until) {
		l.Until = other.Until
	}
}

func (s *Survey) addLock(lock store.VersionLock, size int64) {
	switch lock.Mode {
	case store.LockCompliance:
		s.Compliance.add(Locked{1, size, lock.Until})
	case store.LockGovernance:
		s.Governance.add(Locked{1, size, lock.Until})
	}
	if lock.LegalHold {
		s.LegalHold.add(Locked{Versions: 1, Bytes: size})
	}
}

// Survey counts the source's histories in the range of opts whose keys the function selects accepts.
// If the job preserves locks, it reads that of every version. It skips untrusted histories.
func (s *Stores) Survey(ctx context.Context, opts versions.Options, selects func(key string) bool) (Survey, error) {
	return s.survey(ctx, opts, selects, s.Locks)
}

// Count is like Survey, but reads no locks.
func (s *Stores) Count(ctx context.Context, opts versions.Options, selects func(key string) bool) (Survey, error) {
	return s.survey(ctx, opts, selects, false)
}

func (s *Stores) survey(ctx context.Context, opts versions.Options, selects func(string) bool, locks bool) (Survey, error) {
	via := request.Plain(s.Source).Source()
	opts.Call, opts.Show = versions.Through(via), store.FeatureRetention.If(locks)
	scanner := versions.NewScanner(s.Source, opts)
	defer scanner.Close()
	var mu sync.Mutex // guards the locks in total
	var total Survey
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(surveyConcurrency)
	finish := func(err error) (Survey, error) {
		err = cmp.Or(reads.Wait(), err)
		return total, err
	}
	for {
		h, err := scanner.Next(ctx)
		switch {
		case errors.Is(err, io.EOF):
			return finish(nil)
		case err != nil:
			return finish(err)
		case h.Err != nil || !selects(h.Key):
			continue
		}
		total.Versions += h.Len - h.Markers
		total.Markers += h.Markers
		if !locks {
			continue
		}
		for v, err := range h.Newest(ctx) {
			if err != nil {
				return finish(err)
			}
			if v.Marker {
				continue
			}
			reads.Go(func() (err error) {
				lock, listed := listedLock(v.Listed)
				if !listed {
					lock, err = readLock(ctx, via, s.Source, v.Key, v.ID)
				}
				mu.Lock()
				defer mu.Unlock()
				total.addLock(lock, v.Size)
				return err
			})
		}
	}
}

// LockSurvey counts the locks that replays would set.
type LockSurvey struct {
	// keys aligns the histories. It passes their versions to reads, so that a long history is not read
	// one lock at a time.
	keys  *errgroup.Group
	reads *errgroup.Group

	// OnlyListed omits the versions that have a copy, unless the listings show both locks.
	OnlyListed bool

	mu    sync.Mutex // guards total
	total Survey
}

// NewLockSurvey returns an empty survey, and a context that is canceled if a lock cannot be read. The
// caller must call Wait.
func NewLockSurvey(ctx context.Context) (*LockSurvey, context.Context) {
	s := new(LockSurvey)
	s.reads, ctx = errgroup.WithContext(ctx)
	s.keys = new(errgroup.Group)
	s.reads.SetLimit(surveyConcurrency)
	s.keys.SetLimit(surveyConcurrency)
	return s, ctx
}

// Add counts the locks of the key that src and dst represent, in the background; dst may be nil. It
// takes over r, which must be unused.
func (s *LockSurvey) Add(ctx context.Context, r *Replay, src, dst *store.Object) {
	s.keys.Go(func() error {
		defer r.Close()
		count := func(v, copied *store.Version) {
			listed := v.Listed.Shows(store.FeatureRetention)
			if s.OnlyListed && copied != nil && (!listed || !copied.Listed.Shows(store.FeatureRetention)) {
				return
			}
			s.reads.Go(func() error {
				lock, err := r.missingLock(ctx, v, copied)
				s.mu.Lock()
				defer s.mu.Unlock()
				s.total.addLock(lock, v.Size)
				return err
			})
		}
		return r.eachVersion(ctx, src, dst, count)
	})
}

// Wait returns the locks of all keys that were added.
func (s *LockSurvey) Wait() (Survey, error) {
	keysErr := s.keys.Wait()
	err := cmp.Or(s.reads.Wait(), keysErr)
	return s.total, err
}

// eachVersion calls visit for each version at the source. copied is nil unless the version is known to
// have a copy.
func (r *Replay) eachVersion(ctx context.Context, src, dst *store.Object, visit func(v, copied *store.Version)) error {
	pending, err := r.Preview(ctx, src, dst)
	switch {
	case request.IsAborted(err):
		return err
	case r.src == nil || r.src.Err != nil: // The pass copies nothing of this key.
		return ctx.Err()
	case err != nil: // Assume the worst, because the pass may be able to resolve the difference.
		pending.Versions = r.Versions()
	case dst != nil:
		err := r.eachEntry(ctx, func(entry *record.Record, src, dst *store.Listed) error {
			if e := entry.Entry; e.State == record.EntryPresent && !e.Marker {
				visit(&store.Version{Object: store.Object{Size: entry.Size, Listed: src}, ID: e.SourceID},
					&store.Version{Object: store.Object{Listed: dst}, ID: e.DestinationID})
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	for v, err := range r.src.Newest(ctx) {
		if err != nil || pending.Versions == 0 {
			return err
		}
		if !v.Marker {
			visit(&v, nil)
			pending.Versions--
		}
	}
	return nil
}

// missingLock returns the parts of a version's lock that its copy lacks. copied is nil if it has no copy.
func (r *Replay) missingLock(ctx context.Context, v, copied *store.Version) (want store.VersionLock, err error) {
	want, listed := listedLock(v.Listed)
	if !listed {
		want, err = readLock(ctx, r.Requests.Source(), r.Stores.Source, r.key, v.ID)
	}
	if err != nil || copied == nil || want == (store.VersionLock{}) {
		return want, err
	}
	have, listed := listedLock(copied.Listed)
	if !listed {
		have, err = readLock(ctx, r.Requests.Destination(), r.Stores.Destination, r.key, copied.ID)
	}
	if err != nil { // A lock that cannot be read counts as missing.
		return want, ctx.Err()
	}
	want.LegalHold = want.LegalHold && !have.LegalHold
	if retains(have, want) {
		want = store.VersionLock{LegalHold: want.LegalHold}
	}
	return want, nil
}
