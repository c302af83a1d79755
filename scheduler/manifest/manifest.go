// Package manifest reads and writes lists of segments. A manifest is a segment in the spool that
// lists other segments, and replaces a long list of them in the replicated state. [Reader] reads
// the lines of a list whether or not it has manifests, and [Writer] turns lines into a list.
//
// This package is not a supported API; only api/client is.
package manifest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// maxManifestText is the maximum decompressed size of a manifest, which is enough for about 800,000
// segments.
const maxManifestText = 64 << 20

// manifestMark is appended to a line that refers to another manifest.
const manifestMark = "\tm"

// encodeWindow is the zstd window size in bytes. The default would allocate many megabytes for each
// manifest, and a parent job writes several for each bucket.
const encodeWindow = 256 << 10

// Encode returns the compressed content of a manifest that lists the given segments, one "hex TAB
// lines" entry per line. An entry for another manifest continues with "TAB m", which versions
// without nested manifests reject. At level 2 and above, the segment's first and last keys follow,
// each quoted and preceded by a TAB. At level 4, another TAB and the segment's totals may follow.
func Encode(segments []fsm.Segment) ([]byte, error) {
	var text bytes.Buffer
	for _, s := range segments {
		mark := ""
		if s.Manifest {
			mark = manifestMark
		}
		if s.Last != "" || s.Totals != "" {
			mark += fmt.Sprintf("\t%q\t%q", s.First, s.Last)
		}
		if s.Totals != "" {
			mark += "\t" + s.Totals
		}
		fmt.Fprintf(&text, "%x\t%d%s\n", s.Name, s.Lines, mark)
	}
	enc, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(encodeWindow))
	if err != nil {
		return nil, fmt.Errorf("start zstd: %w", err)
	}
	defer enc.Close()
	data := enc.EncodeAll(text.Bytes(), nil)
	if len(data) > record.MaxSegment {
		return nil, fmt.Errorf("encode manifest of %d segments: %d bytes exceeds the maximum segment size", len(segments), len(data))
	}
	return data, nil
}

// Decode is the inverse of Encode.
func Decode(data []byte) ([]fsm.Segment, error) {
	dec, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxManifestText))
	if err != nil {
		return nil, fmt.Errorf("start zstd: %w", err)
	}
	defer dec.Close()
	text, err := dec.DecodeAll(data, nil)
	if err != nil {
		return nil, fmt.Errorf("decompress manifest: %w", err)
	}
	var segments []fsm.Segment
	lines := bufio.NewScanner(bytes.NewReader(text))
	for lines.Scan() {
		s, err := parseLine(lines.Text())
		if err != nil {
			return nil, fmt.Errorf("manifest line %d: %w", len(segments)+1, err)
		}
		segments = append(segments, s)
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	return segments, nil
}

// readOne fetches and decodes a single manifest, without expanding nested ones.
func readOne(ctx context.Context, spool transfer.Spool, seg fsm.Segment) ([]fsm.Segment, error) {
	name, err := protocol.EngineSegment(seg)
	if err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	data, err := spool.Get(ctx, name.Name)
	if err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	return Decode(data)
}

func parseLine(line string) (fsm.Segment, error) {
	name, count, ok := strings.Cut(line, "\t")
	if !ok {
		return fsm.Segment{}, fmt.Errorf("missing tab separator")
	}
	count, keys, hasKeys := strings.Cut(count, "\t\"")
	var first, last, totals string
	if hasKeys {
		first, last, _ = strings.Cut(`"`+keys, "\t") // A quoted key has no TAB.
		last, totals, _ = strings.Cut(last, "\t")
		var errs [2]error
		first, errs[0] = strconv.Unquote(first)
		last, errs[1] = strconv.Unquote(last)
		if err := errors.Join(errs[:]...); err != nil {
			return fsm.Segment{}, fmt.Errorf("invalid key range: %w", err)
		}
	}
	count, manifest := strings.CutSuffix(count, manifestMark)
	raw, err := hex.DecodeString(name)
	if err != nil || len(raw) != 32 {
		return fsm.Segment{}, fmt.Errorf("invalid segment name %q", name)
	}
	n, err := strconv.ParseInt(count, 10, 64)
	if err != nil || n < 0 {
		return fsm.Segment{}, fmt.Errorf("invalid line count %q", count)
	}
	return fsm.Segment{Name: raw, Lines: n, Manifest: manifest, First: first, Last: last, Totals: totals}, nil
}

// leafSegments is the maximum number of segments in a leaf manifest. Each Append rewrites the last
// leaf.
const leafSegments = 4096

// Append returns a single manifest for a list of segments, which may start with the manifest from a
// previous call. Only the last leaf of that manifest is rewritten, together with the new segments.
// The cost therefore does not depend on the total length, which may be hundreds of millions of
// segments.
//
// A manifest that cannot be read is kept as an entry, so that its loss does not block compaction,
// and its records become available again if it reappears.
func Append(ctx context.Context, spool transfer.Spool, list []fsm.Segment) (fsm.Segment, error) {
	var leaves, rest []fsm.Segment
	for _, seg := range list {
		if !seg.Manifest {
			rest = append(rest, seg)
			continue
		}
		inner, err := readOne(ctx, spool, seg)
		if err != nil && ctx.Err() != nil {
			return fsm.Segment{}, err
		}
		if leaves, err = appendLeaves(ctx, spool, leaves, rest); err != nil {
			return fsm.Segment{}, err
		}
		if rest = nil; len(inner) > 0 && inner[0].Manifest {
			leaves = append(leaves, inner...)
		} else {
			leaves = append(leaves, seg)
		}
	}
	leaves, err := appendLeaves(ctx, spool, leaves, rest)
	if err != nil {
		return fsm.Segment{}, err
	}
	if len(leaves) == 1 {
		return leaves[0], nil
	}
	return put(ctx, spool, leaves)
}

// appendLeaves adds segments to a list of leaf manifests. It fills the last leaf first, and then
// creates new ones.
func appendLeaves(ctx context.Context, spool transfer.Spool, leaves, segments []fsm.Segment) ([]fsm.Segment, error) {
	if n := len(leaves); n > 0 && len(segments) > 0 {
		last, err := readOne(ctx, spool, leaves[n-1])
		if err != nil && ctx.Err() != nil {
			return nil, err
		}
		if len(last) > 0 && len(last) < leafSegments && !last[0].Manifest {
			leaves, segments = leaves[:n-1], append(last, segments...)
		}
	}
	for some := range slices.Chunk(segments, leafSegments) {
		leaf, err := put(ctx, spool, some)
		if err != nil {
			return nil, err
		}
		leaves = append(leaves, leaf)
	}
	return leaves, nil
}

// put writes a manifest for the given segments, which may themselves be manifests, to the spool.
func put(ctx context.Context, spool transfer.Spool, segments []fsm.Segment) (fsm.Segment, error) {
	data, err := Encode(segments)
	if err != nil {
		return fsm.Segment{}, err
	}
	name, err := spool.Put(ctx, data)
	if err != nil {
		return fsm.Segment{}, fmt.Errorf("store manifest in the spool: %w", err)
	}
	m := fsm.Segment{Name: name[:], Manifest: true}
	for _, s := range segments {
		m.Lines += s.Lines
	}
	m.First, m.Last = keyRangeOf(segments)
	return m, nil
}

// keyRangeOf returns the range that encloses the keys of all segments. It returns empty strings if
// the range of any segment is unknown.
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
