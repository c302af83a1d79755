//go:build integration

package report

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/parquetfooter"
)

// TestForgedFilesTakeLittleMemory: nobody who verifies a file knows who made it.
func TestForgedFilesTakeLittleMemory(t *testing.T) {
	texts := recordsOf(t, "a", "b")
	long := bytes.Repeat([]byte("x"), 48<<20)
	for name, forge := range map[string]func(t *testing.T) string{
		"a quote that stays open": func(t *testing.T) string {
			t.Helper()
			return appended(t, handOver(t, CSV, signer(t), texts, nil), append([]byte(`3,"`), long...))
		},
		"commas": func(t *testing.T) string {
			t.Helper()
			return appended(t, handOver(t, CSV, signer(t), texts, nil), bytes.Repeat([]byte(","), len(long)))
		},
		"a line without end": func(t *testing.T) string {
			t.Helper()
			return appended(t, handOver(t, JSONLines, signer(t), texts, nil), append([]byte(lineStart+"3"), long...))
		},
		"a page of one letter": func(t *testing.T) string {
			t.Helper()
			return forgedParquet(t, []parquetRow{{Record: string(long[:maxPageSize+1])}})
		},
		"a dictionary": func(t *testing.T) string {
			t.Helper()
			type row struct {
				Record string `parquet:"record,dict"`
			}
			return forgedParquet(t, slices.Repeat([]row{{string(long[:100])}}, 120))
		},
		"names that share a beginning": func(t *testing.T) string {
			t.Helper()
			type row struct {
				Key string `parquet:"key,delta"`
			}
			return forgedParquet(t, slices.Repeat([]row{{string(long[:100])}}, 120))
		},
		"a large footer": func(t *testing.T) string {
			t.Helper()
			end := binary.LittleEndian.AppendUint32(nil, parquetfooter.MaxSize+1)
			file := filepath.Join(t.TempDir(), "report.parquet")
			if err := os.WriteFile(file, slices.Concat([]byte(parquetMagic), long, end, []byte(parquetMagic)), 0o600); err != nil {
				t.Fatal(err)
			}
			return file
		},
	} {
		t.Run(name, func(t *testing.T) {
			file := forge(t)
			var err error
			var v *Verdict
			if n := allocated(func() { v, err = Verify(file, "") }); n > 400<<20 {
				t.Errorf("%d MiB were allocated", n>>20)
			}
			if err == nil && v.OK || err == nil && strings.HasSuffix(file, Parquet) {
				t.Errorf("it was read: %+v", v)
			}
		})
	}
}
