package audit

import (
	"bytes"
	"encoding/json"

	"github.com/klauspost/compress/zstd"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// markOrigin appears in the record of every object that came from a URL list.
const markOrigin = `"origin":`

// mayHoldSecret reports whether records may contain a URL, either as an object's origin or as its
// key.
func mayHoldSecret(text []byte) bool {
	// The end of the mark is ruled out faster, because "g" is much rarer in records than "o".
	return bytes.Contains(text, []byte(`gin":`)) && bytes.Contains(text, []byte(markOrigin)) || bytes.IndexByte(text, '?') >= 0
}

// RedactRecord returns a copy of a record with the passwords and signatures in its URLs redacted.
func RedactRecord(line []byte) json.RawMessage {
	if !mayHoldSecret(line) {
		return bytes.Clone(line)
	}
	r, err := record.Decode(line)
	if err != nil {
		return bytes.Clone(line) // the consumer will report the malformed record
	}
	origin, key := store.RedactURLs(r.Origin), store.RedactKey(r.Key)
	if origin == r.Origin && key == r.Key {
		return bytes.Clone(line)
	}
	if key != r.Key {
		r.Key, r.KeyBase64 = key, nil
	}
	r.Origin = origin
	var shown bytes.Buffer
	enc := json.NewEncoder(&shown)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(r); err != nil {
		return bytes.Clone(line)
	}
	return bytes.TrimSpace(shown.Bytes())
}

// redactSegment returns a compressed segment with its records redacted, so that users can share it.
// text is the decompressed content of packed.
func redactSegment(packed, text []byte) ([]byte, error) {
	if !mayHoldSecret(text) {
		return packed, nil
	}
	var shown []byte
	for line := range bytes.Lines(text) {
		shown = append(append(shown, RedactRecord(line)...), '\n')
	}
	enc, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	return enc.EncodeAll(shown, nil), enc.Close()
}
