package conf

import (
	"bytes"
	"compress/zlib"
	"encoding/json"
	"fmt"
	"io"

	"github.com/bucketbrigade/brigade/fsm"
)

// Sizes of a job's lists of patterns, in bytes.
const (
	packFrom           = 44 << 10  // the JSON from which they no longer fit in an ordinary log entry
	maxPacked          = 192 << 10 // after compression; it must fit in fsm.MaxPackedEntry
	maxPackedPerBucket = 32 << 10  // the same for a job that stores a copy for each of its buckets
	maxUnpacked        = 64 << 20  // more than any valid lists expand to
)

// pack moves the lists of spec to its field Packed if they are long. spec must hold only patterns.
func pack(spec fsm.FilterSpec) fsm.FilterSpec {
	text, _ := json.Marshal(spec) // Encoding strings cannot fail, nor can writing to memory.
	if len(text) < packFrom {
		return spec
	}
	var packed bytes.Buffer
	w := zlib.NewWriter(&packed)
	_, _ = w.Write(text)
	_ = w.Close()
	return fsm.FilterSpec{Patterns: spec.Patterns, IgnoreCase: spec.IgnoreCase, Packed: packed.Bytes()}
}

// Unpack returns spec with the lists that its field Packed holds, if any.
func Unpack(spec fsm.FilterSpec) (fsm.FilterSpec, error) {
	if len(spec.Packed) == 0 {
		return spec, nil
	}
	r, err := zlib.NewReader(bytes.NewReader(spec.Packed))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(r, maxUnpacked)).Decode(&spec)
	}
	if err != nil {
		return spec, fmt.Errorf("read the stored patterns: %w", err)
	}
	spec.Packed = nil
	return spec, nil
}
