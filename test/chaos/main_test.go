//go:build integration

package chaos_test

import (
	"os/exec"
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
)

// program is the path of what is tested.
var program string

func TestMain(m *testing.M) {
	binary.Main(func(path, _ string) (code int, err error) {
		program = path
		return m.Run(), nil
	})
}

func execute(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q failed: %v: %s", program, args, err, out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
