package scheduler

import (
	"context"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
)

const (
	// treeLevel is the level of the state from which on manifests may name manifests.
	treeLevel = 1
	// leafSegments is how many segments a manifest names before another one is begun. Each fold writes the last one again.
	leafSegments = 4096
)

// bind makes one manifest of a list of segments that begins with the manifest of the fold before, if there was one. What that names is
// not written again: only the end of it is, with what is new. So a fold costs the same however long the list has become, and the list may
// have hundreds of millions of segments.
//
// A manifest that cannot be read is named as it is, so that its loss does not stop all folding, and
// its records count again if it returns.
func bind(ctx context.Context, spool transfer.Spool, list []fsm.Segment) (fsm.Segment, error) {
	var leaves, rest []fsm.Segment
	for _, seg := range list {
		if !seg.Manifest {
			rest = append(rest, seg)
			continue
		}
		inner, err := readOneManifest(ctx, spool, seg)
		if err != nil && ctx.Err() != nil {
			return fsm.Segment{}, err
		}
		if leaves, err = bindLeaves(ctx, spool, leaves, rest); err != nil {
			return fsm.Segment{}, err
		}
		if rest = nil; len(inner) > 0 && inner[0].Manifest {
			leaves = append(leaves, inner...)
		} else {
			leaves = append(leaves, seg)
		}
	}
	leaves, err := bindLeaves(ctx, spool, leaves, rest)
	if err != nil {
		return fsm.Segment{}, err
	}
	if len(leaves) == 1 {
		return leaves[0], nil
	}
	return putManifest(ctx, spool, leaves)
}

// bindLeaves names segments in manifests behind others, the last of which takes them in while it has room.
func bindLeaves(ctx context.Context, spool transfer.Spool, leaves, segments []fsm.Segment) ([]fsm.Segment, error) {
	if n := len(leaves); n > 0 && len(segments) > 0 {
		last, err := readOneManifest(ctx, spool, leaves[n-1])
		if err != nil && ctx.Err() != nil {
			return nil, err
		}
		if len(last) > 0 && len(last) < leafSegments && !last[0].Manifest {
			leaves, segments = leaves[:n-1], append(last, segments...)
		}
	}
	for some := range slices.Chunk(segments, leafSegments) {
		leaf, err := putManifest(ctx, spool, some)
		if err != nil {
			return nil, err
		}
		leaves = append(leaves, leaf)
	}
	return leaves, nil
}

// putManifest stores a manifest of segments, or of manifests.
func putManifest(ctx context.Context, spool transfer.Spool, segments []fsm.Segment) (fsm.Segment, error) {
	data, err := EncodeManifest(segments)
	if err != nil {
		return fsm.Segment{}, err
	}
	name, err := spool.Put(ctx, data)
	if err != nil {
		return fsm.Segment{}, fmt.Errorf("spool manifest: %w", err)
	}
	m := fsm.Segment{Name: name[:], Manifest: true}
	for _, s := range segments {
		m.Lines += s.Lines
	}
	m.First, m.Last = keyRangeOf(segments)
	return m, nil
}

// keyRangeOf returns the range that encloses the keys of all segments, or nothing if that of any
// segment is unknown.
func keyRangeOf(segments []fsm.Segment) (first, last string) {
	for i, s := range segments {
		if s.Last == "" {
			return "", ""
		}
		if i == 0 {
			first = s.First
		}
		first, last = min(first, s.First), max(last, s.Last)
	}
	return first, last
}
