package cluster

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// repairGrace is how long after gossip gave up a member its copies are replaced. It is short,
	// because a surplus copy costs little and the next crash may take the last one.
	repairGrace = 5 * time.Second
	repairTick  = time.Second
	usedTimeout = 10 * time.Second // for learning which segments are in use
	appliedLook = 20 * time.Millisecond
)

// Tend keeps a second copy of this node's segments until ctx ends. The function used returns the
// segments in use. If it fails, as it does without a quorum, all local segments count as in use.
//
// Tend checks seconds after a peer is lost, and once more a little later for the segments whose
// commands were still on the way. Otherwise it checks every Timing.Replenish.
func (s *SharedSpool) Tend(ctx context.Context, used func(context.Context) (map[[32]byte]bool, error)) {
	every := s.node.net.conf.Timing.Replenish
	soon := every / 10
	interval := min(repairTick, soon)
	tick := time.NewTicker(interval)
	defer tick.Stop()
	var peers []string
	due, retry, followUp := time.Now().Add(soon), interval, false
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		before := peers
		peers = s.peerProcesses()
		lost := slices.ContainsFunc(before, func(p string) bool { return !slices.Contains(peers, p) })
		if lost || len(before) == 0 && len(peers) > 0 {
			due, retry, followUp = time.Now(), interval, true
		}
		if time.Now().Before(due) || len(peers) == 0 || s.closed() || !s.settled(time.Now()) {
			continue
		}
		switch err := s.repair(ctx, used); {
		case ctx.Err() != nil:
		case err != nil:
			s.log.Warn("segments may have one copy only", "error", err)
			due, retry = time.Now().Add(retry), min(2*retry, soon)
		case followUp:
			due, retry, followUp = time.Now().Add(soon), interval, false
		default:
			due, retry = time.Now().Add(every), interval
		}
	}
}

// repair is one check of Tend.
func (s *SharedSpool) repair(ctx context.Context, used func(context.Context) (map[[32]byte]bool, error)) error {
	asking, cancel := context.WithTimeout(ctx, usedTimeout)
	names, unknown := used(asking)
	cancel()
	if unknown != nil {
		s.log.Debug("treating all segments as in use", "reason", unknown)
	}
	made, err := s.replenish(ctx, func(name [32]byte) bool { return unknown != nil || names[name] })
	if made > 0 {
		s.log.Info("second copies made again", "segments", made)
	}
	return err
}

// peerProcesses returns the gossip names of the other nodes that are alive and are not leaving. A
// node that restarts gets a new name.
func (s *SharedSpool) peerProcesses() []string {
	var names []string
	for _, m := range s.node.net.table.alive() {
		if m.Cluster == s.node.net.origin.cluster() && !m.Leaving {
			names = append(names, gossipName(m.ID, m.Start))
		}
	}
	return names
}

// settled reports whether every absent member has been away for repairGrace. One that restarts at
// once comes back with its segments.
func (s *SharedSpool) settled(now time.Time) bool {
	servers, _, err := s.node.configuration()
	if err != nil {
		return false
	}
	for _, m := range s.node.net.table.all() {
		member := slices.ContainsFunc(servers, func(v Server) bool { return v.ID == m.ID })
		if !m.Alive && !m.Leaving && member && now.Sub(m.Since) < repairGrace {
			return false
		}
	}
	return true
}

// Replenish sends each local segment in used to a peer, unless a peer that stays already has it, and
// returns the number sent. It sends nothing if no peer is alive.
func (s *SharedSpool) Replenish(ctx context.Context, used map[[32]byte]bool) (made int, err error) {
	return s.replenish(ctx, func(name [32]byte) bool { return used[name] })
}

func (s *SharedSpool) replenish(ctx context.Context, inUse func(name [32]byte) bool) (made int, err error) {
	segments, err := s.listLocal(ctx, inUse)
	if err != nil {
		return 0, fmt.Errorf("replenish: %w", err)
	}
	if len(segments) == 0 {
		return 0, nil
	}
	p := &spread{spool: s, segments: segments}
	p.survey(ctx, spoolCopies-1)
	p.fill(ctx)
	if err := errors.Join(ctx.Err(), p.err()); err != nil && p.backlog.Segments > 0 {
		return p.sent, fmt.Errorf("replenish: %w", err)
	}
	return p.sent, nil
}

func parseName(text string) (name [32]byte, ok bool) {
	raw, err := hex.DecodeString(text)
	if err != nil || len(raw) != len(name) {
		return name, false
	}
	return [32]byte(raw), true
}

// UpToDate waits until this node's state has what the leader's had when it was asked: whoever removes what the state does
// not name has to know all of it. It fails without a leader, and when ctx ends.
func (n *Node) UpToDate(ctx context.Context) error {
	leader := n.LeaderID()
	if leader == "" {
		return errors.New("there is no leader")
	}
	if leader == n.net.nodeID {
		return n.Verify(ctx)
	}
	var there memberStatus
	if err := n.Call(ctx, leader, statusPath, struct{}{}, &there); err != nil {
		return fmt.Errorf("ask the leader: %w", err)
	}
	tick := time.NewTicker(appliedLook)
	defer tick.Stop()
	for n.raft.AppliedIndex() < there.Applied {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("this node's state is at %d, the leader's at %d", n.raft.AppliedIndex(), there.Applied)
		}
	}
	return nil
}
