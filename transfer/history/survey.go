package history

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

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
	// These fields count the versions whose copies would be locked. A version can have both a
	// retention and a legal hold.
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
	via := request.Plain(s.Source).Source()
	opts.Call = versions.Through(via)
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
		if !s.Locks {
			continue
		}
		for v, err := range h.Newest(ctx) {
			if err != nil {
				return finish(err)
			}
			if v.Marker {
				continue
			}
			reads.Go(func() error {
				lock, err := readLock(ctx, via, s.Source, v.Key, v.ID)
				mu.Lock()
				defer mu.Unlock()
				total.addLock(lock, v.Size)
				return err
			})
		}
	}
}
