//go:build integration

package buckets_test

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/servers"
)

// brigade is the path of the program.
var brigade string

func TestMain(m *testing.M) {
	binary.Main(func(path, _ string) (int, error) {
		brigade = path
		if err := binary.UseScratch(); err != nil {
			return 1, err
		}
		return m.Run(), nil
	})
}

// usualSeeds is the number of sequences, from seed 1 on, that run unless ORACLE_N is set.
const usualSeeds = 6

var (
	versityGW = server{start: servers.StartVersityGW}
	minIO     = server{start: servers.StartMinIO, minio: true}
)

// TestSequences runs ORACLE_N sequences, starting at ORACLE_SEED.
func TestSequences(t *testing.T) { playSeeds(t, versityGW, versityGW) }

// TestSeedsThatFoundBugs repeats each of those seeds between the servers on which it failed.
func TestSeedsThatFoundBugs(t *testing.T) {
	for _, c := range []struct {
		bug      string
		seed     uint64
		from, to server
	}{
		{"the repeated removal of a marker failed", 1024, minIO, versityGW},
		{"a leading marker was written twice", 1094, minIO, minIO},
		{"a leading marker was written out of order", 1094, minIO, versityGW},
		{"a copied marker was called surplus", 1098, minIO, versityGW},
		{"versions under a null version were not found", 1102, versityGW, versityGW},
	} {
		t.Run(c.bug, func(t *testing.T) {
			t.Parallel()
			newWorld(t, draw(c.seed, c.from.minio), c.from, c.to).play()
		})
	}
}

func playSeeds(t *testing.T, from, to server) {
	forSeeds(t, usualSeeds, func(t *testing.T, seed uint64) { newWorld(t, draw(seed, from.minio), from, to).play() })
}

// forSeeds runs a subtest for each selected seed, which by default are 1 to usual.
func forSeeds(t *testing.T, usual uint64, run func(t *testing.T, seed uint64)) {
	first := uint64(1)
	if os.Getenv("ORACLE_N") != "" {
		first = uint64(time.Now().UnixNano())
	}
	first = number(t, "ORACLE_SEED", first)
	for i := range number(t, "ORACLE_N", usual) {
		t.Run(fmt.Sprint("seed=", first+i), func(t *testing.T) {
			t.Parallel()
			run(t, first+i)
		})
	}
}

// number returns the value of an environment variable, or usual if it is not set.
func number(t *testing.T, name string, usual uint64) uint64 {
	if os.Getenv(name) == "" {
		return usual
	}
	n, err := strconv.ParseUint(os.Getenv(name), 10, 64)
	must(t, err)
	return n
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
