package file

import (
	"os"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCachedFile(t *testing.T) {
	inMemory, err := os.CreateTemp("/dev/shm", "brigade-test-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.Remove(inMemory.Name())
	generated, err := os.Open("/proc/self/stat")
	if err != nil {
		t.Fatal(err)
	}
	for f, want := range map[*os.File]bool{inMemory: true, generated: false} {
		r, err := new(disk).section(t.Context(), f, "k", 10, store.OpenOptions{Offset: 7, Length: 3})
		if err != nil {
			t.Fatal(err)
		}
		at := r.(store.CachedFileReader).CachedFile()
		if (at.File != nil) != want || want && at.Offset != 7 {
			t.Errorf("%s: CachedFile() = %+v, want a file at offset 7: %t", f.Name(), at, want)
		}
		_ = r.Close()
	}
}
