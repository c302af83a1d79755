//go:build integration

package record

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/bucketbrigade/brigade/test/seeds"
)

// TestRecordsAreJSON holds what is written out by hand to encoding/json, in both directions, for records with any of their fields set.
func TestRecordsAreJSON(t *testing.T) {
	seed := seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 1))
	written, read := 0, 0
	var reused Decoder
	for range 30_000 {
		r := randomRecord(t, random)
		var want bytes.Buffer
		enc := json.NewEncoder(&want)
		enc.SetEscapeHTML(false)
		if err := enc.Encode(r); err != nil {
			t.Fatal(err)
		}
		line := bytes.TrimSuffix(want.Bytes(), []byte("\n"))
		if got, ok := appendRecord(nil, r, nil); ok {
			written++
			if !bytes.Equal(got, line) {
				t.Fatalf("written\n%s, want\n%s", got, line)
			}
		}
		var known, scanned Record
		if err := json.Unmarshal(line, &known); err != nil {
			t.Fatal(err)
		}
		if s := newScanner(string(line)); s.record(&scanned) {
			read++
			if !reflect.DeepEqual(scanned, known) {
				t.Fatalf("%s is read as\n%+v, want\n%+v", line, scanned, known)
			}
		}
		if got, err := DecodeHead(line); err != nil || got != (Head{known.RawKey(), known.Outcome, known.Size}) {
			t.Fatalf("the head of %s is read as %+v, %v", line, got, err)
		}
		for _, decode := range []func([]byte) (*Record, error){Decode, reused.Decode} {
			if got, err := decode(line); err != nil || !reflect.DeepEqual(*got, known) {
				t.Fatalf("%s is read as\n%+v, %v, want\n%+v", line, got, err, known)
			}
		}
	}
	if written < 1000 || read < 1000 {
		t.Errorf("%d were written and %d read without encoding/json: a field of Record that is new is to be added to appendRecord", written, read)
	}
}
