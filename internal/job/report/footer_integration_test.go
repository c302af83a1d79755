//go:build integration

package report

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/parquetfooter"
)

// TestHeavyLargestFooterIsRead: the bounds leave room for all that the writer accepts, with long keys too.
func TestHeavyLargestFooterIsRead(t *testing.T) {
	var file bytes.Buffer
	sheet, text := newParquetEncoder(&file), recordsOf(t, strings.Repeat("k", 1024))[0]
	for range parquetfooter.MaxRowGroups {
		if err := errors.Join(sheet.encode([]row{{n: 1, text: []byte(text)}})(), sheet.flush(), sheet.out.Flush()); err != nil {
			t.Fatal(err)
		}
	}
	if sheet.encode([]row{{n: parquetfooter.MaxRowGroups*rowsPerGroup + 1, text: []byte(text)}})() == nil {
		t.Error("a record too many was taken")
	}
	if err := errors.Join(sheet.end(&Seal{}), checkFooter(bytes.NewReader(file.Bytes()), int64(file.Len()))); err != nil {
		t.Error(err)
	}
}
