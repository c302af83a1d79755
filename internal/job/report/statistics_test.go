package report

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"strings"
	"testing"
)

func TestForgedStatisticsAreFound(t *testing.T) {
	file := handOver(t, Parquet, signer(t), recordsOf(t, "a", "b"), nil)
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	footer := data[len(data)-8-int(binary.LittleEndian.Uint32(data[len(data)-8:])):]
	copy(footer, bytes.Replace(footer, []byte("failed"), []byte("copied"), 1)) // the largest outcome
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
	if v := verified(t, file); v.OK || !strings.Contains(strings.Join(v.Problems, ""), "the column outcome was modified") {
		t.Errorf(`Verify() problems = %q, want "the column outcome was modified"`, v.Problems)
	}
}

func TestAddedColumnIsRefused(t *testing.T) {
	type wider struct {
		parquetRow
		Approved string `parquet:"approved,plain"`
	}
	if _, err := Verify(forgedParquet(t, []wider{{Approved: "yes"}}), ""); !errors.Is(err, errForeignFile) {
		t.Errorf("got %v, want a refusal", err)
	}
}

// TestOwnStatisticsHold covers several row groups, one of several pages, with empty and missing values.
func TestOwnStatisticsHold(t *testing.T) {
	f, err := os.Create(t.TempDir() + "/report.parquet")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	long := make([]string, 400)
	for i := range long {
		long[i] = strings.Repeat("ü", 400+i)
	}
	sheet, n := newParquetEncoder(f), int64(0)
	for _, group := range [][]string{{"a", "b"}, {"c"}, long, {"\xff", "z"}} {
		for _, text := range recordsOf(t, group...) {
			n++
			err = errors.Join(err, sheet.encode([]row{{n: n, text: text}})())
		}
		err = errors.Join(err, sheet.flush(), sheet.out.Flush())
	}
	if err := errors.Join(err, sheet.end(&Seal{})); err != nil {
		t.Fatal(err)
	}
	o, err := open(f)
	if err != nil {
		t.Fatal(err)
	}
	for range n {
		if r, err := o.next(); err != nil || r.disagrees != "" {
			t.Fatalf("next() = %+v, %v; want a record whose columns agree", r, err)
		}
	}
}
