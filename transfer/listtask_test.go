package transfer

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestBatchWithRecordThatCannotBeNoted is not advanced: its key would be counted, and nobody would know which it was.
func TestBatchWithRecordThatCannotBeNoted(t *testing.T) {
	b := newBatch("", 0, time.Now())
	b.add(&keyResult{Record: record.Record{Key: "k", ModTime: time.Unix(1<<40, 0)}})
	run := bareRun(&taskEnv{engine: &Engine{}, job: &Job{}, task: &Task{}})
	if _, err := run.advance(context.Background(), b, true, nil); err == nil {
		t.Error("advanced")
	}
}

// TestTaskLines: a task takes the lines it was given, in turn, and no others.
func TestTaskLines(t *testing.T) {
	const total = 5
	text := ""
	for i := range total {
		text += fmt.Sprintf("k%d\t%d\t0\t0\te\t\t%d\td\t\t\n", i, i, compare.Differs)
	}
	run := bareRun(&taskEnv{job: &Job{}, task: &Task{}})
	for _, c := range []struct {
		from, to int64
		keys, ok bool
	}{
		{0, 5, true, true}, {0, 5, false, true}, {1, 4, true, true}, {4, 5, false, true}, {5, 5, true, true}, {0, 0, false, true},
		{0, 6, false, false}, {3, 2, false, false}, {-1, 2, false, false}, {6, 6, false, false},
	} {
		l := &taskLines{text: text, parse: run.listedItem}
		err := l.bound(c.from, c.to, c.keys)
		if (err == nil) != c.ok {
			t.Errorf("%+v: bound() = %v, want success = %v", c, err, c.ok)
		}
		if err != nil {
			continue
		}
		if n := int64(len(l.sizes)); n != c.to-c.from || c.keys != (len(l.keys) > 0) && n > 0 {
			t.Errorf("%+v: %d lines, %d keys", c, n, len(l.keys))
		}
		for i := c.from; i < c.to; i++ {
			it, ok, err := l.take()
			if err != nil || !ok || it.line != i+1 || it.src.Key != fmt.Sprintf("k%d", i) || it.src.Size != i || it.dst.ETag != "d" {
				t.Fatalf("%+v: entry %d: take() = %+v, %v, %v, want the next line with its key, size and destination ETag", c, i, it, ok, err)
			}
		}
		if _, ok, err := l.take(); ok || err != nil {
			t.Errorf("%+v: %v at the end, %v", c, ok, err)
		}
	}
	bad := &taskLines{text: text + "k\tnot\tan\tentry\n", parse: run.listedItem}
	if err := bad.bound(0, total+1, false); err == nil {
		t.Error("a bad line is found only when its turn comes")
	}
}

// TestCutOfAListIsSorted: the lines of a list are in any order, and what a task wrote is looked for in that of the keys.
func TestCutOfAListIsSorted(t *testing.T) {
	for sorted, want := range map[bool]string{true: "bca", false: "abc"} {
		c := &openCut{}
		for _, key := range []string{"b", "c", "a"} {
			c.addEntry(&scanEntry{src: &store.Object{Key: key, Size: 2}, verdict: compare.Absent}, sorted)
		}
		l := &taskLines{text: string(c.lines()), parse: bareRun(&taskEnv{job: &Job{}, task: &Task{}}).listedItem}
		if err := l.bound(0, 3, true); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, key := range l.keys {
			got += key
		}
		if got != want || c.objects != 3 || c.bytes != 6 {
			t.Errorf("sorted %v: %q, %d objects, %d bytes", sorted, got, c.objects, c.bytes)
		}
	}
}

// DecodeRecords yields the records of a segment.
func DecodeRecords(data []byte) iter.Seq2[record.Record, error] {
	return func(yield func(record.Record, error) bool) {
		text, err := record.Decompress(data)
		if err != nil {
			yield(record.Record{}, err)
			return
		}
		dec := json.NewDecoder(bufio.NewReader(bytes.NewReader(text)))
		for {
			var r record.Record
			err := dec.Decode(&r)
			if err == io.EOF {
				return
			}
			if err != nil {
				yield(record.Record{}, fmt.Errorf("decode record: %w", err))
				return
			}
			if !yield(r, nil) {
				return
			}
		}
	}
}
