package manifest

import (
	"context"
	"fmt"
	"math"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// Range selects the lines at positions [From, To) in a list of segments. A line's position is the
// number of lines before it, which does not change when the list is compacted into a manifest.
type Range struct {
	List     []fsm.Segment
	From, To int64
}

// All returns the range of all lines in the given segments.
func All(list ...fsm.Segment) Range { return Range{list, 0, math.MaxInt64} }

// Reader reads lists of segments, and expands the manifests in them.
type Reader struct {
	Get func(ctx context.Context, name [32]byte) ([]byte, error)
	// IsLost reports whether an error from Get means that the segment is lost and that reading
	// continues without it. If IsLost is nil, every error ends the reading.
	IsLost func(error) bool
}

// Walk calls visit for each segment in the range, with the position of its first line. It replaces
// a manifest by the segments that it lists, and visits the manifest itself only if it is lost. Walk
// reads only the manifests that overlap the range, and no other segments.
func (r Reader) Walk(ctx context.Context, in Range, visit func(s fsm.Segment, at int64) error) error {
	return r.walk(ctx, in, 0, visit)
}

// walk is like Walk for a list whose first line is at the given position.
func (r Reader) walk(ctx context.Context, in Range, at int64, visit func(s fsm.Segment, at int64) error) error {
	for _, s := range in.List {
		if len(s.Name) != 32 {
			return fmt.Errorf("invalid segment name length %d", len(s.Name))
		}
		if s.Lines == 0 || at+s.Lines > in.From && at < in.To {
			if err := r.expand(ctx, s, in, at, visit); err != nil {
				return err
			}
		}
		at += s.Lines
	}
	return nil
}

// expand visits s or, if s is a readable manifest, the segments that it lists.
func (r Reader) expand(ctx context.Context, s fsm.Segment, in Range, at int64, visit func(s fsm.Segment, at int64) error) error {
	if !s.Manifest {
		return visit(s, at)
	}
	data, lost, err := r.get(ctx, s, "manifest")
	if err != nil {
		return err
	}
	if lost {
		return visit(s, at)
	}
	if in.List, err = Decode(data); err != nil {
		return err
	}
	return r.walk(ctx, in, at, visit)
}

func (r Reader) get(ctx context.Context, s fsm.Segment, kind string) (data []byte, lost bool, err error) {
	data, err = r.Get(ctx, [32]byte(s.Name))
	switch {
	case err == nil:
		return data, false, nil
	case r.IsLost != nil && r.IsLost(err):
		return nil, true, nil
	}
	return nil, false, fmt.Errorf("read %s: %w", kind, err)
}

// Data returns the compressed content of a segment that Walk visited, or reports that it is lost.
func (r Reader) Data(ctx context.Context, s fsm.Segment) (data []byte, lost bool, err error) {
	if s.Manifest {
		return nil, true, nil
	}
	return r.get(ctx, s, "segment")
}

// Text is like Data, but decompresses the content. It overwrites and returns buf if that is large
// enough.
func (r Reader) Text(ctx context.Context, s fsm.Segment, buf []byte) (text []byte, lost bool, err error) {
	data, lost, err := r.Data(ctx, s)
	if lost || err != nil {
		return nil, lost, err
	}
	text, err = record.DecompressInto(buf, data)
	return text, false, err
}

// Leaves returns a list of segments in which each manifest is replaced by the segments that it lists.
func Leaves(ctx context.Context, spool transfer.Spool, list []fsm.Segment) (leaves []fsm.Segment, err error) {
	err = Reader{Get: spool.Get}.Walk(ctx, All(list...), func(s fsm.Segment, _ int64) error {
		leaves = append(leaves, s)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return leaves, nil
}

// Read returns the segments that a manifest lists, expanding nested manifests recursively.
func Read(ctx context.Context, spool transfer.Spool, seg fsm.Segment) ([]fsm.Segment, error) {
	seg.Manifest = true
	return Leaves(ctx, spool, []fsm.Segment{seg})
}
