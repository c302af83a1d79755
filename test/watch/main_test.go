//go:build integration

package watch_test

import (
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
)

// finding marks a bug in the program, as opposed to a failure of the test's own tools.
const finding = "FINDING:"

// timeout limits one wait. It is far more than any wait needs, even on a busy machine.
const timeout = 3 * time.Minute

var (
	program     driver.Program
	nodeProgram driver.Program // starts nodes
	diskDir     string         // a temporary directory that BRIGADE_SCRATCH does not move into memory
)

func TestMain(m *testing.M) {
	binary.Main(func(path, dir string) (int, error) {
		program.Path, diskDir = path, dir
		nodeProgram = driver.Program{Path: path, Env: []string{binary.ShortLeases}}
		if err := binary.UseScratch(); err != nil {
			return 1, err
		}
		return m.Run(), nil
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// envNumber returns the value of an environment variable, or usual if it is not set.
func envNumber(t *testing.T, name string, usual int) int {
	t.Helper()
	if os.Getenv(name) == "" {
		return usual
	}
	n, err := strconv.Atoi(os.Getenv(name))
	must(t, err)
	return n
}

// await calls check until it returns nil.
func await(t *testing.T, limit time.Duration, what string, check func() error) {
	t.Helper()
	for began := time.Now(); ; {
		err := check()
		waited := time.Since(began)
		if err == nil {
			if waited > time.Second {
				t.Logf("%v until %s", waited.Round(100*time.Millisecond), what)
			}
			return
		}
		if waited > limit {
			t.Fatalf("%s timed out after %v waiting until %s: %v", finding, waited.Round(time.Second), what, err)
		}
		time.Sleep(min(100*time.Millisecond+waited/10, 2*time.Second))
	}
}
