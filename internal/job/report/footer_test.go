package report

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"pgregory.net/rapid"

	"github.com/bucketbrigade/brigade/internal/leaf/parquetfooter"
)

func framed(footer []byte) *bytes.Reader {
	length := binary.LittleEndian.AppendUint32(nil, uint32(len(footer)))
	return bytes.NewReader(slices.Concat([]byte(parquetMagic), footer, length, []byte(parquetMagic)))
}

func TestFootersThatExpandAreRefused(t *testing.T) {
	const n = 1 << 20
	emptyStructs := slices.Concat(binary.AppendUvarint([]byte{0xfc}, n), make([]byte, n+2))
	for name, footer := range map[string][]byte{
		"schema":     slices.Concat([]byte{0x29}, emptyStructs),
		"row groups": slices.Concat([]byte{0x49}, emptyStructs),
		"columns":    slices.Concat([]byte{0x49, 0x1c, 0x19}, emptyStructs),
		"nesting":    bytes.Repeat([]byte{0xfc}, n),
	} {
		if f := framed(footer); !errors.Is(checkFooter(f, f.Size()), errForeignFile) {
			t.Errorf("%s: not refused", name)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		f := framed(rapid.SliceOf(rapid.Byte()).Draw(t, "footer"))
		if n := allocated(func() { _ = checkFooter(f, f.Size()) }); n > parquetfooter.MaxSize {
			t.Fatalf("%d bytes were allocated", n)
		}
	})
}

// TestLongRowsAreReadOneByOne: pages that are each small enough must not add up.
func TestLongRowsAreReadOneByOne(t *testing.T) {
	f, err := os.Create(t.TempDir() + "/report.parquet")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w := parquet.NewGenericWriter[parquetRow](f, parquet.Compression(&parquet.Zstd), parquet.SkipPageBounds("record"), parquet.DataPageStatistics(false))
	rows := []parquetRow{{Record: strings.Repeat("x", 1<<20)}}
	for range 64 {
		if _, err := w.Write(rows); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	o, err := open(f)
	if err != nil {
		t.Fatal(err)
	}
	if n := allocated(func() { _, err = o.next() }); err != nil || n > 32<<20 {
		t.Errorf("%d MiB were allocated for the first row: %v", n>>20, err)
	}
}
