package report

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// allocated is how many bytes something allocates.
func allocated(do func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func appended(t *testing.T, file string, text []byte) string {
	t.Helper()
	f, err := os.OpenFile(file, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.Write(text); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	return file
}

func forgedParquet[T any](t *testing.T, rows []T) string {
	t.Helper()
	var b bytes.Buffer
	w := parquet.NewGenericWriter[T](&b, parquet.Compression(&parquet.Zstd))
	if _, err := w.Write(rows); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "report.parquet")
	if err := os.WriteFile(file, b.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestRunsOfLevels: five bytes can stand for two billion values.
func TestRunsOfLevels(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		levels []byte
		want   uint64
	}{
		{nil, 0}, {[]byte{10, 1}, 5}, {[]byte{3, 0xff}, 8}, {[]byte{10, 1, 5, 0, 0}, 21}, {append(binary.AppendUvarint(nil, 1<<31), 1), rowsPerGroup * 2},
	} {
		if n := runsIn(c.levels); n != c.want {
			t.Errorf("%v: %d values, want %d", c.levels, n, c.want)
		}
	}
}

// TestSumsInAnyOrder: records are sorted in a file, and come as they please to who signs. There may be more names than a statement has.
func TestSumsInAnyOrder(t *testing.T) {
	t.Parallel()
	var records []record.Record
	for i := range 1000 {
		records = append(records, record.Record{Key: fmt.Sprint(i), Outcome: record.Failed, Class: fmt.Sprint("class ", i%300), Size: int64(i)},
			record.Record{Key: fmt.Sprint(i), Outcome: record.Outcome(fmt.Sprint("outcome ", i%200)), Size: 1})
	}
	sum := func() *Sums {
		s := newAggregator(time.Time{}, time.Time{})
		for i := range records {
			s.addRecord(&records[i])
		}
		return &s.Sums
	}
	one := sum()
	slices.Reverse(records)
	if two := sum(); !sameSums(one, two) {
		t.Errorf("totals depend on the order of the records:\nforward:  %v\nreversed: %v", one, two)
	}
	if len(one.Failures) != maxClasses+1 || len(one.Outcomes) != maxClasses+1 || !strings.HasPrefix(one.Names()[0], "failed") {
		t.Errorf("%d classes and %d outcomes: %v", len(one.Failures), len(one.Outcomes), one.Names()[:3])
	}
}
