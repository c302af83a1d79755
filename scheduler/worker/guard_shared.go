package worker

import (
	"context"
	"hash/maphash"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The suffixes under which protection caches the records that have a Record.Former.
const (
	lastName   = "\x00last"   // the record repeats the job's last copy
	leftName   = "\x00left"   // the record describes a destination-only object that is, or may be, the job's copy
	failedName = "\x00failed" // the pass did not replace the job's copy, and its record does not describe it
	formerName = "\x00former" // the record only shows that the job has had the key
)

// sharing implements transfer.Sharing. It reads the job's own records for each object under another job's
// destination, and those of the other jobs only for the job's own copies.
type sharing struct {
	own, others *protection

	mu      sync.Mutex
	current *fsm.Sharing
}

func newSharing(first *fsm.Sharing, spool transfer.Spool) *sharing {
	reader := func() *protection {
		return &protection{spool: &impatientSpool{Spool: spool}, seed: maphash.MakeSeed(), shared: true}
	}
	s := &sharing{own: reader(), others: reader(), current: &fsm.Sharing{}}
	s.update(first)
	return s
}

// update replaces the records with those of another assignment, unless that is older. next may be nil.
func (s *sharing) update(next *fsm.Sharing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if next == nil || next.Index < s.current.Index {
		return
	}
	var others []fsm.Filling
	for _, n := range next.Neighbors {
		if !n.Single {
			others = append(others, n.Copies)
		}
	}
	s.current = next
	s.own.update(next.Own)
	s.others.update(others)
}

// IsOwn implements transfer.Sharing.
func (s *sharing) IsOwn(dst *store.Object, stored time.Time) transfer.Certainty {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	own, etag := transfer.No, s.own.hash(dst.ETag)
	consult := func(name string, judge func(filledKey) transfer.Author) {
		if own == transfer.Yes {
			return
		}
		err := s.own.each(ctx, dst.Key, name, true, func(k filledKey) bool {
			own = max(own, certaintyOf(judge(k)))
			return own != transfer.Yes
		})
		if err != nil {
			own = transfer.Maybe
		}
	}
	byCopy := func(k filledKey) transfer.Author { return k.authorOf(dst, etag, stored) }
	consult("", byCopy)
	consult(lastName, byCopy)
	consult(leftName, func(k filledKey) transfer.Author { return k.authorOfLeft(dst, etag) })
	consult(failedName, func(filledKey) transfer.Author { return transfer.AuthorAlike })
	return own
}

// certaintyOf returns whether an object with the given author is the job's unchanged copy.
func certaintyOf(author transfer.Author) transfer.Certainty {
	switch author {
	case transfer.AuthorJob, transfer.AuthorEqual:
		return transfer.Yes
	case transfer.AuthorAlike:
		return transfer.Maybe
	default:
		return transfer.No
	}
}

// authorOfLeft is like authorOf for the record of a destination-only object, which has its listing entry.
func (k filledKey) authorOfLeft(dst *store.Object, etag uint64) transfer.Author {
	if k.size != dst.Size || k.etag != etag || !record.SameTime(time.Unix(0, k.modified), dst.ModTime) {
		return transfer.AuthorUnknown
	}
	return k.author
}

// IsNeeded implements transfer.Sharing.
func (s *sharing) IsNeeded(key string) (needed transfer.Certainty, job string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.current.Neighbors {
		switch {
		case n.Single && key == string(n.Copies.Prefix):
			return transfer.Yes, ""
		case n.Single, n.Complete, n.Keys.JobOf(key) == "":
		default:
			needed, job = transfer.Maybe, n.Keys.JobOf(key)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	found := false
	err := s.others.each(ctx, key, formerName, false, func(filledKey) bool {
		found = true
		return false
	})
	switch {
	case found:
		return transfer.Yes, ""
	case err != nil:
		return transfer.Maybe, job
	}
	return needed, job
}

// addShared completes the entries of r in keys with what only sharing needs.
func (p *protection) addShared(keys map[uint64]filledKey, r *record.Record) {
	if !r.ShowsCopy() {
		return
	}
	key := r.RawKey()
	keys[p.hash(key+formerName)] = filledKey{}
	if c := r.LastCopy; c != nil {
		copied := record.Record{Size: c.Size, ModTime: c.ModTime, ETag: c.ETag, StoredAt: c.StoredAt}
		keys[p.hash(key+lastName)] = p.describe(&copied)
	}
	switch r.Outcome {
	case record.Filtered:
		if r.DescribesCopy() {
			keys[p.hash(key)] = p.describe(r)
		}
	case record.Failed, record.Changed, record.Vanished:
		keys[p.hash(key+failedName)] = filledKey{}
	case record.Extra:
		left := filledKey{size: r.Size, modified: r.ModTime.UnixNano(), etag: p.hash(r.Version)}
		switch {
		case r.Former == record.FormerCopy, r.ToDelete(): // The job may have had no neighbor in that pass.
			left.author = transfer.AuthorEqual
		case r.Former == record.FormerMaybe:
			left.author = transfer.AuthorAlike
		}
		keys[p.hash(key+leftName)] = left
	default:
	}
}

// impatientSpool asks only once for a segment that cannot be read, instead of once for each key in it.
type impatientSpool struct {
	transfer.Spool
	failures sync.Map // the error for each such segment, by name
}

// Get implements transfer.Spool.
func (s *impatientSpool) Get(ctx context.Context, name [32]byte) ([]byte, error) {
	if failure, failed := s.failures.Load(name); failed {
		return nil, failure.(error)
	}
	data, err := s.Spool.Get(ctx, name)
	if err != nil {
		s.failures.Store(name, err)
	}
	return data, err
}
