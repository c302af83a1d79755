package localrun

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestLogIsRotatedWhileItIsOpen(t *testing.T) {
	l := &logFile{name: filepath.Join(t.TempDir(), "log"), limit: 3}
	for i := range 10 {
		fmt.Fprint(l, i)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{l.name: "89", l.name + ".old": "4567"} {
		if got, err := os.ReadFile(name); string(got) != want {
			t.Errorf("ReadFile(%s) = %q, %v, want %q", name, got, err, want)
		}
	}
}
