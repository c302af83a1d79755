package file

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCursorAgreesWithStat(t *testing.T) {
	seed := seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	dir := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(dir, "d/d"), 0o755))
	for _, key := range []string{"f", "d/f", "d/d/f"} {
		must(t, os.WriteFile(filepath.Join(dir, key), []byte(key), 0o644))
	}
	must(t, os.Symlink("d", filepath.Join(dir, "link")))
	for _, role := range []store.Role{store.RoleSource, store.RoleDestination} {
		d := open(t, dir, role)
		for _, s := range []store.Source{d, escaped{d}} {
			cursor := s.(store.CursorSource).NewStatCursor()
			for range 500 {
				key := pick("", "d/", "d/", "d/d/", "link/", "f/", "missing/", "d//") + pick("f", "f", "d", "d/", "link", "missing", "..", "")
				got, err := cursor.Stat(t.Context(), key)
				want, wantErr := s.Stat(t.Context(), key)
				if !reflect.DeepEqual(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
					t.Fatalf("%T.Stat(%q) = %+v, %v, want %+v, %v", cursor, key, got, err, want, wantErr)
				}
			}
			cursor.Close()
		}
		d.recent.forget()
		if n := descriptorsIn(t, dir); n != 0 {
			t.Errorf("%d descriptors are open after Close, want 0", n)
		}
	}
}
