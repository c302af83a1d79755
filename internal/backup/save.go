package backup

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/snapshot"
)

// Source is the content of a snapshot.
type Source struct {
	Node     string           // ID of the node that saves the snapshot
	State    *fsm.Machine     // must not change during the save
	Position cluster.Position // Raft position of State
	Stale    bool             // set if no leader confirmed that State is current
	Keys     []keyring.Key    // all of the node's keys, the current one first; must not be empty
	// Segment returns a segment from any node. If no node has it, the error wraps
	// spool.ErrNoSegment or spool.ErrCorrupt.
	Segment func(ctx context.Context, name [32]byte) ([]byte, error)
}

// Save writes a snapshot to w, one segment at a time, and returns how many segments no node had.
// After an error, w holds a stream that every reader rejects.
func Save(ctx context.Context, w io.Writer, src Source) (missing int, err error) {
	header := describe(src.State, src.Node, src.Position)
	header.Version, header.Stale = buildinfo.Version(), src.Stale
	keys := neededKeys(src.State, src.Keys)
	for _, key := range keys {
		header.Keys = append(header.Keys, key.ID())
	}
	sealer, err := keys[0].Sealer()
	if err != nil {
		return 0, err
	}
	out, err := snapshot.NewWriter(w, header, sealer)
	if err != nil {
		return 0, err
	}
	segments := &segmentFetcher{get: src.Segment, missing: map[[32]byte]error{}}
	err = out.WriteState(src.State.Snapshot())
	if err == nil {
		err = writeSegments(ctx, out, src.State, segments)
	}
	if err != nil {
		_ = out.Abort(err) // If w is broken, the reader sees a truncated stream instead.
		return 0, err
	}
	return len(segments.missing), out.Finish(int64(len(segments.missing)))
}

// neededKeys returns the key that encrypts the file, followed by the other keys with which secrets
// in the state are encrypted. The first is the key that is current in the state, which can briefly
// differ from the node's current key during a rotation.
func neededKeys(machine *fsm.Machine, held []keyring.Key) (keys []keyring.Key) {
	machine.Read(func(s *fsm.State) {
		first := held[0]
		for _, key := range held {
			if key.ID() == s.Keys().Current {
				first = key
			}
		}
		keys = append(keys, first)
		seen := map[string]bool{first.ID(): true}
		for _, key := range held {
			id := key.ID()
			if !seen[id] && len(s.SealedWith(id))+len(s.SettingsSealedWith(id))+len(s.RemotesSealedWith(id)) > 0 {
				keys = append(keys, key)
			}
			seen[id] = true
		}
	})
	return keys
}

func writeSegments(ctx context.Context, out *snapshot.Writer, state *fsm.Machine, segments *segmentFetcher) error {
	used, err := job.UsedSegments(ctx, state, segments)
	if err != nil && (!errors.Is(err, job.ErrSegmentsUnknown) || len(segments.missing) == 0) {
		return err
	}
	for name := range used {
		data, err := segments.Get(ctx, name)
		switch {
		case spool.IsLost(err):
		case err != nil:
			return fmt.Errorf("read segment %x: %w", name, err)
		default:
			if err := out.WriteSegment(data); err != nil {
				return err
			}
		}
	}
	return ctx.Err() // A fetch that was canceled looks like a missing segment.
}

// segmentFetcher is a read-only spool that records which segments are missing. Once a segment is
// missing, it stays missing. Otherwise a manifest could turn up later, and the segments that it
// lists would be omitted without being counted.
type segmentFetcher struct {
	get     func(ctx context.Context, name [32]byte) ([]byte, error)
	missing map[[32]byte]error
}

// Get implements transfer.Spool.
func (f *segmentFetcher) Get(ctx context.Context, name [32]byte) ([]byte, error) {
	if err := f.missing[name]; err != nil {
		return nil, err
	}
	data, err := f.get(ctx, name)
	if spool.IsLost(err) { // A leaving node may have moved the segment to a node that was already asked.
		data, err = f.get(ctx, name)
	}
	if spool.IsLost(err) {
		f.missing[name] = spool.ErrNoSegment
	}
	return data, err
}

// Put implements transfer.Spool.
func (*segmentFetcher) Put(context.Context, []byte) ([32]byte, error) {
	return [32]byte{}, errors.ErrUnsupported
}
