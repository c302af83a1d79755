package worker

import (
	"cmp"
	"context"
	"hash/maphash"
	"slices"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// stampGuard puts the restrictions of a job's destination on its open job. It must follow stampPass.
func stampGuard(opened *transfer.Job, j *fsm.Job, spool transfer.Spool) {
	guard := cmp.Or(j.Guard, &fsm.Guard{})
	if guard.Shared != nil && opened.Deletes != nil {
		opened.Deletes.Others = guard.KeepReason
	}
	since, keys := guard.Since, guard.Protected
	if j.ProtectSince != 0 { // The job's own cutover binds it even if the record has been released.
		since, keys = min(j.ProtectSince, cmp.Or(since, j.ProtectSince)), fsm.Spans{{Job: j.ID}}
	}
	if since != 0 {
		opened.ProtectSince = timeOf(since).Add(opened.SourceOffset)
		opened.Protection = &protection{keys: keys, spool: spool, filled: j.Filled, seed: maphash.MakeSeed()}
	}
}

// maxCachedKeys limits the memory for the keys of segments that have been read, to about 25 MB.
const maxCachedKeys = 1 << 20

// protection implements transfer.Protection. It reads records only when an object is missing on one
// side, which is rare.
type protection struct {
	keys   fsm.Spans
	spool  transfer.Spool
	filled []fsm.Filling
	seed   maphash.Seed

	mu       sync.Mutex
	segments []*filledSegment // newest first for each job; nil until the manifests have been expanded
	cached   int              // total length of their maps
}

// filledSegment is one segment of fsm.Job.Filled.
type filledSegment struct {
	fsm.Segment
	prefix, within string // see fsm.Filling
	// present says, by the hash of a key, whether the last record of that key left an object at the
	// destination. It is nil if the segment is not in memory.
	present map[uint64]bool
}

// Covers implements transfer.Protection.
func (p *protection) Covers(key string) bool { return p.keys.JobOf(key) != "" }

// Filled implements transfer.Protection.
func (p *protection) Filled(ctx context.Context, key string) (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.expand(ctx); err != nil {
		return false, record.SpoolError(ctx, "read the records from before the cutover", record.SegmentLost, err)
	}
	for _, s := range p.segments {
		rest, below := strings.CutPrefix(key, s.prefix)
		recorded := s.within + rest
		if !below || !mayHold(&s.Segment, recorded) {
			continue
		}
		if err := p.load(ctx, s); err != nil {
			return false, record.SpoolError(ctx, "read the records from before the cutover", record.SegmentLost, err)
		}
		if present, known := s.present[maphash.String(p.seed, recorded)]; known {
			return present, nil
		}
	}
	return false, nil
}

func (p *protection) expand(ctx context.Context) error {
	if p.segments != nil {
		return nil
	}
	var segments []*filledSegment
	for _, f := range p.filled {
		leaves, err := manifest.Leaves(ctx, p.spool, f.Records)
		if err != nil {
			return err
		}
		for _, s := range slices.Backward(leaves) {
			segments = append(segments, &filledSegment{Segment: s, prefix: string(f.Prefix), within: string(f.Within)})
		}
	}
	p.segments = segments
	return nil
}

// mayHold reports whether a key may be in a segment. Its bounds are meant for display, so they count
// only if nothing in them can have been shortened, masked or replaced.
func mayHold(s *fsm.Segment, key string) bool {
	exact := func(bound string) bool { return bound != "" && !strings.ContainsAny(bound, "…?*") }
	return !(exact(s.First) && key < s.First || exact(s.Last) && key > s.Last)
}

func (p *protection) load(ctx context.Context, s *filledSegment) error {
	if s.present != nil {
		return nil
	}
	data, err := p.spool.Get(ctx, [32]byte(s.Name))
	if err != nil {
		return err
	}
	present := map[uint64]bool{}
	for line, err := range record.Lines(data) {
		var r *record.Record
		if err == nil {
			r, err = record.Decode(line)
		}
		if err != nil {
			return err
		}
		if r.Outcome == record.Copied || r.Outcome == record.Skipped || r.Outcome == record.Deleted {
			present[maphash.String(p.seed, r.RawKey())] = r.Outcome != record.Deleted
		}
	}
	if p.cached > maxCachedKeys {
		for _, other := range p.segments {
			other.present = nil
		}
		p.cached = 0
	}
	s.present, p.cached = present, p.cached+len(present)
	return nil
}
