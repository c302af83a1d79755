package localcmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestMigrateNamesMinIODataDirectory(t *testing.T) {
	const format, erasure = ".minio.sys/format.json", `{"version":"1","format":"xl-single"}`
	for name, c := range map[string]struct {
		files  map[string]string
		source string
		want   bool
	}{
		"drive":            {map[string]string{format: erasure, "docs/a/part.1": "x"}, "", true},
		"bucket":           {map[string]string{format: `{"format":"xl"}`, "docs/a/part.1": "x"}, "docs", true},
		"prefix":           {map[string]string{format: erasure, "docs/2026/a/part.1": "x"}, "docs/2026", true},
		"detached bucket":  {map[string]string{"docs/a/xl.meta": "XL2 \x01\x00\x03\x00"}, "docs", true},
		"plain files mode": {map[string]string{format: `{"format":"fs"}`, "docs/a": "x"}, "docs", false},
		"namesake":         {map[string]string{"docs/a/xl.meta": "a spreadsheet"}, "docs", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir()) // migrate writes its report there.
			b, drive := treetest.NewBench(t), t.TempDir()
			for name, content := range c.files {
				path := filepath.Join(drive, name)
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			for _, flag := range []string{"--yes", "--final"} {
				out, log := b.Run(exitcode.OK, "migrate", filepath.Join(drive, c.source), filepath.Join(b.Dir, "to"), "--yes", flag)
				warned := strings.Contains(log, "warning: the source is MinIO's data directory")
				listed := strings.Contains(out+log, "MinIO's objects: ")
				if warned != c.want || listed != c.want {
					t.Errorf("migrate %s: warned = %t, listed = %t, want both %t:\n%s", flag, warned, listed, c.want, log+out)
				}
			}
		})
	}
}
