package manifest

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestWalkKeepsPositionsAroundLostSegments(t *testing.T) {
	ctx, spool := t.Context(), &memSpool{}
	w := Writer{Spool: spool}
	for _, line := range []string{"a", "b", "c", "d", "e"} {
		if err := w.Add(ctx, []byte(line)); err != nil {
			t.Fatal(err)
		}
		if err := w.Flush(ctx); err != nil {
			t.Fatal(err)
		}
	}
	fold := func(list ...fsm.Segment) fsm.Segment {
		m, err := put(ctx, spool, list)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	bc := fold(w.List[1:3]...)
	list := []fsm.Segment{w.List[0], fold(bc, fold(w.List[3:]...))}
	delete(spool.segments, [32]byte(bc.Name))
	delete(spool.segments, [32]byte(w.List[3].Name))

	read := func(r Reader, in Range) (got []string, err error) {
		err = r.Walk(ctx, in, func(s fsm.Segment, at int64) error {
			text, lost, err := r.Text(ctx, s, nil)
			if lost {
				text = fmt.Appendf(nil, "lost %d", s.Lines)
			}
			got = append(got, fmt.Sprintf("%d: %s", at, bytes.TrimSpace(text)))
			return err
		})
		return got, err
	}
	strict, tolerant := Reader{Get: spool.Get}, Reader{Get: spool.Get, IsLost: func(error) bool { return true }}
	for _, c := range []struct {
		reader Reader
		in     Range
		want   []string
	}{
		{tolerant, All(list...), []string{"0: a", "1: lost 2", "3: lost 1", "4: e"}},
		{tolerant, Range{list, 2, 4}, []string{"1: lost 2", "3: lost 1"}},
		{strict, Range{list, 4, 5}, []string{"4: e"}},
	} {
		if got, err := read(c.reader, c.in); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("reading [%d, %d) = %q, %v; want %q", c.in.From, c.in.To, got, err, c.want)
		}
	}
	for _, in := range []Range{{list, 1, 2}, {list, 3, 4}} {
		if _, err := read(strict, in); err == nil {
			t.Errorf("reading the lost line %d without IsLost succeeded, want an error", in.From)
		}
	}
}

func TestWriterLimitsTheSizeOfSegments(t *testing.T) {
	w := Writer{Spool: &memSpool{}}
	line := make([]byte, record.MaxText/2-1)
	for range 3 {
		if err := w.Add(t.Context(), line); err != nil {
			t.Fatal(err)
		}
	}
	if len(w.List) != 1 || w.List[0].Lines != 2 || len(w.text) != len(line)+1 {
		t.Errorf("the writer stored %+v and holds %d bytes, want one segment of 2 lines and %d bytes", w.List, len(w.text), len(line)+1)
	}
}
