package manifest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestManifest(t *testing.T) {
	var segments []fsm.Segment
	for i := range 300 {
		segments = append(segments, fsm.Segment{Name: bytes.Repeat([]byte{byte(i)}, 32), Lines: int64(i)})
	}
	data, err := Encode(segments)
	if err != nil {
		t.Fatal(err)
	}
	got, err := Decode(data)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(segments, got); d != "" {
		t.Errorf("segments mismatch (-want +got):\n%s", d)
	}
	for _, line := range []string{"", "zz\t1", "00\t1", strings.Repeat("00", 32), strings.Repeat("00", 32) + "\t-1"} {
		if _, err := parseLine(line); err == nil {
			t.Errorf("line %q is accepted", line)
		}
	}
	if _, err := Decode([]byte("no zstd")); err == nil {
		t.Error("garbage is accepted")
	}
}

func TestFoldKeepsKeyRangesAndLostManifests(t *testing.T) {
	spool := &memSpool{}
	segment := func(n byte, first, last string, manifest bool) fsm.Segment {
		name := [32]byte{n}
		return fsm.Segment{Name: name[:], Lines: 2, Manifest: manifest, First: first, Last: last}
	}
	lost, plain := segment(1, "b", "c", true), segment(2, "a\t\"\n", "z y\tm", false)
	top, err := Append(t.Context(), spool, []fsm.Segment{lost, plain})
	if err != nil || top.Lines != 4 || top.First != plain.First || top.Last != plain.Last {
		t.Fatalf("bind = %+v, %v; want 4 lines from %q to %q", top, err, plain.First, plain.Last)
	}
	leaves, err := readOne(t.Context(), spool, top)
	if err != nil || len(leaves) != 2 || !reflect.DeepEqual(leaves[0], lost) {
		t.Fatalf("the manifest names %+v, %v; want the lost one and a new one", leaves, err)
	}
	named, err := readOne(t.Context(), spool, leaves[1])
	if err != nil || !reflect.DeepEqual(named, []fsm.Segment{plain}) {
		t.Errorf("the new manifest names %+v, %v; want %+v", named, err, plain)
	}
}

// memSpool keeps segments in memory and counts calls of Put.
type memSpool struct {
	segments map[[32]byte][]byte
	puts     int
}

func (s *memSpool) Put(_ context.Context, data []byte) ([32]byte, error) {
	if s.segments == nil {
		s.segments = map[[32]byte][]byte{}
	}
	name := sha256.Sum256(data)
	s.segments[name] = data
	s.puts++
	return name, nil
}

func (s *memSpool) Get(_ context.Context, name [32]byte) ([]byte, error) {
	data, ok := s.segments[name]
	if !ok {
		return nil, fmt.Errorf("no segment %x", name)
	}
	return data, nil
}
