package spool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	repairTick  = time.Second
	usedTimeout = 10 * time.Second // timeout for determining which segments are in use
)

// MaintainReplicas keeps a second copy of this node's segments until ctx ends. The callback named
// used returns the segments in use. If it fails, as it does without a quorum, all local segments
// count as in use.
//
// MaintainReplicas runs a check within seconds of losing a peer, and another a little later for
// segments whose commands were still in flight. Otherwise it checks every Config.RepairInterval.
func (s *Shared) MaintainReplicas(ctx context.Context, used func(context.Context) (map[[32]byte]bool, error)) {
	every := s.conf.RepairInterval
	soon := every / 10
	interval := min(repairTick, soon)
	var peers []Peer
	var failed bool // whether the previous check failed
	retries := backoff.ExponentialBackOff{InitialInterval: interval, Multiplier: 2, MaxInterval: soon}
	due, followUp := time.Now().Add(soon), false
	for range tick.Every(ctx, interval) {
		before := peers
		peers = s.eligiblePeers()
		lost := slices.ContainsFunc(before, func(p Peer) bool { return !slices.Contains(peers, p) })
		if lost || len(before) == 0 && len(peers) > 0 {
			due, followUp = time.Now(), true
			retries.Reset()
		}
		if time.Now().Before(due) || len(peers) == 0 || s.closed() || !s.conf.Cluster.Settled(time.Now()) {
			continue
		}
		err := s.repair(ctx, used)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			if failed { // One failure is normal while a new peer is starting.
				s.conf.Logger.Warn("some segments may have only one copy", "error", err)
			}
			due = time.Now().Add(retries.NextBackOff())
		case followUp:
			due, followUp = time.Now().Add(soon), false
			retries.Reset()
		default:
			due = time.Now().Add(every)
			retries.Reset()
		}
		failed = err != nil
	}
}

// repair runs one check for MaintainReplicas.
func (s *Shared) repair(ctx context.Context, used func(context.Context) (map[[32]byte]bool, error)) error {
	usedCtx, cancel := context.WithTimeout(ctx, usedTimeout)
	names, unknown := used(usedCtx)
	cancel()
	if unknown != nil {
		s.conf.Logger.Debug("treating all segments as in use", "reason", unknown)
	}
	made, err := s.replenish(ctx, func(name [32]byte) bool { return unknown != nil || names[name] })
	if made > 0 {
		s.conf.Logger.Info("re-replicated segments", "segments", made)
	}
	return err
}

func (s *Shared) replenish(ctx context.Context, inUse func(name [32]byte) bool) (made int, err error) {
	segments, err := s.listLocal(ctx, inUse)
	if err != nil {
		return 0, fmt.Errorf("replicate segments: %w", err)
	}
	if len(segments) == 0 {
		return 0, nil
	}
	p := &spread{spool: s, segments: segments}
	p.survey(ctx, spoolCopies-1)
	p.fill(ctx)
	if err := errors.Join(ctx.Err(), p.err()); err != nil && p.backlog.Segments > 0 {
		return p.sent, fmt.Errorf("replicate segments: %w", err)
	}
	return p.sent, nil
}
