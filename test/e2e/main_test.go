//go:build integration

// Package e2e_test drives the real binary against real servers. Every test runs at a size that suits CI; tests named
// TestFigure run at full size with BRIGADE_FIGURES=1, which is how `make figures` measures what the product promises.
package e2e_test

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/servers"
)

// suite is what the tests of this package share. It is set once, before any of them runs.
type suite struct {
	binary  string
	sink    func() (path string, err error) // builds the synthetic S3 server, once
	full    bool                            // run at full size
	disk    string                          // disk is a temporary folder outside BRIGADE_SCRATCH.
	gateway servers.Shared
	azurite servers.SharedAzurite
	figures figures
}

var shared suite

func TestMain(m *testing.M) {
	busy.RaiseParallel()
	binary.Main(func(path, dir string) (code int, err error) {
		shared.binary, shared.full = path, figure.Enforced()
		shared.sink = sync.OnceValues(func() (string, error) { return binary.Build("test/sink/cmd", filepath.Join(dir, "sink")) })
		shared.disk = dir
		if err := binary.UseScratch(); err != nil {
			return 1, err
		}
		code = m.Run()
		if shared.full {
			err = shared.figures.save(filepath.Join("..", "..", "figures"))
		}
		return code, errors.Join(err, shared.gateway.Stop(), shared.azurite.Stop())
	})
}

// parallelInCI lets a figure run beside other tests, unless it is measured at full size.
func parallelInCI(t *testing.T) {
	if !shared.full {
		busy.Parallel(t)
	}
}

// diskDir is t.TempDir for tests that need a real file system, which BRIGADE_SCRATCH may not be.
func diskDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp(shared.disk, "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// size picks the full size, or the one for CI.
func size[T any](full, ci T) T {
	if shared.full {
		return full
	}
	return ci
}
