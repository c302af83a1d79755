package objectcopy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// appendTo adds 20 bytes to an object, whose store must be locked or idle.
func appendTo(s *memstore.Store, key string) {
	s.Keep(key, slices.Concat(s.Objects[key].Data, content(20, 9)), store.PutOptions{})
}

func TestGrowingFileReplacesOnlyWhatItExtends(t *testing.T) {
	start := func(n int) func([]byte) []byte { return func(file []byte) []byte { return file[:len(file)-n] } }
	otherEnd := func(file []byte) []byte { return append(bytes.Clone(file[:len(file)-2]), ^file[len(file)-2]) }
	longer := func(file []byte) []byte { return slices.Concat(file, make([]byte, 5000)) }
	noSums := func(_ *copyBench, copied *memstore.Object) { copied.Sums = store.Checksums{} }
	for _, c := range []struct {
		name, key string
		copied    func(file []byte) []byte
		change    func(*copyBench, *memstore.Object)
		replaces  bool
	}{
		{"a longer copy", "dump", longer, nil, false},
		{"a shorter copy with another end", "dump", otherEnd, nil, false},
		{"the same without checksums", "dump", otherEnd, noSums, false},
		{"a copy of the beginning", "data.csv", start(1), nil, true},
		{"the same without checksums", "data.csv", start(1), noSums, true},
		{"a rotated log", "app.log", longer, nil, true},
		{"a log that the job names", "dump", longer, func(b *copyBench, _ *memstore.Object) { b.job.Logs.Patterns = []string{"d*"} }, true},
		{"a copy that cannot be looked up", "data.csv", start(1), func(b *copyBench, _ *memstore.Object) { b.job.WriteOnly = true }, false},
	} {
		for _, w := range ways() {
			if !w.src.Caps.ExactModTime {
				continue
			}
			for _, size := range []int{10, 500, 1500} {
				t.Run(fmt.Sprintf("%s/%s/%d", c.name, w.name, size), func(t *testing.T) {
					w := freshWay(w.name)
					b, file := newCopyBench(t, w.from, w.to), content(size, 1)
					old := c.copied(file)
					w.src.Set(c.key, file)
					w.dst.Set(c.key, old)
					if c.change != nil {
						c.change(b, w.dst.Objects[c.key])
					}
					w.src.Fail(memstore.Fault{Op: "open", Key: c.key, Times: -1, Do: func() { appendTo(w.src, c.key) }})
					res := b.copy(t.Context(), w.src.Listed(c.key), new(w.dst.Listed(c.key)))
					got := w.dst.Data(c.key)
					if c.replaces && (res.Outcome != record.Copied || len(got) < size || !bytes.HasPrefix(w.src.Data(c.key), got)) {
						t.Errorf("Copy() = %s, %v with %d bytes; want the beginning of the file", res.Outcome, res.Err, len(got))
					}
					if !c.replaces && (res.Outcome != record.Changed || !errors.Is(res.Err, errUnfinished) || !bytes.Equal(got, old)) {
						t.Errorf("Copy() = %s, %v; want %v, and the old copy", res.Outcome, res.Err, errUnfinished)
					}
				})
			}
		}
	}
}

// writtenFiles is a source whose files may be open for writing.
type writtenFiles struct {
	*memstore.Disk
	open, hidden bool // hidden is set if the source cannot see writers
}

func (s *writtenFiles) HasWriter(string) bool     { return s.open && !s.hidden }
func (s *writtenFiles) MayHaveWriter(string) bool { return s.open || s.hidden }

// A compressor pauses between its writes for longer than a copy takes.
func TestFileThatGrowsInBursts(t *testing.T) {
	for name, c := range map[string]struct {
		open, hidden, grewSinceListing, wasChanging, finished bool
		age                                                   time.Duration
		want                                                  record.Outcome
		waited                                                time.Duration
	}{
		"open for writing":      {open: true, want: record.Changed, waited: 700 * time.Millisecond},
		"grown since listing":   {grewSinceListing: true, want: record.Changed, waited: 700 * time.Millisecond},
		"tried again":           {wasChanging: true, want: record.Changed, waited: 700 * time.Millisecond},
		"finished just now":     {wasChanging: true, finished: true, want: record.Copied, waited: idleTime},
		"open, but long idle":   {open: true, age: writerIdleTime, want: record.Copied},
		"open, and pausing":     {open: true, age: time.Minute, want: record.Changed},
		"another user's writer": {open: true, hidden: true, want: record.Changed, waited: 700 * time.Millisecond},
		"another user's file":   {hidden: true, finished: true, want: record.Copied, waited: idleTime},
		"no sign of any writer": {want: record.Copied},
	} {
		t.Run(name, func(t *testing.T) {
			src, dst := &writtenFiles{Disk: memstore.NewDisk(), open: c.open, hidden: c.hidden}, memstore.New()
			src.Set("dump", content(30, 1))
			dst.Set("dump", content(500, 2))
			listed := src.Listed("dump")
			if c.grewSinceListing {
				appendTo(src.Store, "dump")
			}
			b := newCopyBench(t, src, dst)
			var waited time.Duration
			b.node.Now = func() time.Time { return src.Listed("dump").ModTime.Add(c.age) }
			b.node.Sleep = func(_ context.Context, d time.Duration) error {
				waited += d
				if waited > 500*time.Millisecond && !c.finished {
					appendTo(src.Store, "dump")
				}
				return nil
			}
			res, _ := Copy(t.Context(), b.env(b), Request{Source: &listed, Existing: new(dst.Listed("dump")), WasChanging: c.wasChanging})
			if res.Outcome != c.want || waited != c.waited {
				t.Errorf("Copy() = %s, %v after %v; want %s after %v", res.Outcome, res.Err, waited, c.want, c.waited)
			}
		})
	}
}

func TestLongerFileThatIsRenamedIntoPlace(t *testing.T) {
	src, dst := &writtenFiles{Disk: memstore.NewDisk(), hidden: true}, memstore.New()
	write := func(size int) { src.Set("state", content(size, 1), func(o *store.Object) { o.Identity = int64(size) }) }
	write(30)
	dst.Set("state", content(500, 2))
	b := newCopyBench(t, src, dst)
	b.node.Now = func() time.Time { return src.Listed("state").ModTime }
	b.node.Sleep = func(context.Context, time.Duration) error {
		write(40)
		return nil
	}
	b.copied(b.copy(t.Context(), src.Listed("state"), new(dst.Listed("state"))), src.Store, dst, "state")
}
