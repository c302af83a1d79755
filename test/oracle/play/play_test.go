//go:build integration

package play_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/oracle/play"
)

var program play.Program

func TestMain(m *testing.M) {
	binary.Main(func(path, dir string) (code int, err error) {
		program.Path = path
		if program.Node, err = play.StartNode(path, dir); err != nil {
			return 1, err
		}
		return m.Run(), program.Node.Stop()
	})
}

// number reads a setting of the run.
func number(t *testing.T, name string, usual uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return usual
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("cannot parse %s as an unsigned integer: %v", name, err)
	}
	return n
}

// atOnce is how many sequences go on at the same time: some wait, as the program does after a failure.
const atOnce = 8

// known is how many sequences, from seed 1 on, are played unless ORACLE_N is set.
const known = 60

// TestSequences plays them; with ORACLE_SEED and ORACLE_N so many from that on.
// With -failfast it stops at the first finding, and does not shrink it.
func TestSequences(t *testing.T) { playSeeds(t, play.Draw, known, atOnce) }

// TestSequencesWithWatch is like TestSequences, for jobs that follow changes. Those mostly wait.
func TestSequencesWithWatch(t *testing.T) { playSeeds(t, play.DrawWatch, 15, 2*atOnce) }

// TestMoveSequences is like TestSequences, for jobs that move objects.
func TestMoveSequences(t *testing.T) { playSeeds(t, play.DrawMove, known, 2*atOnce) }

func playSeeds(t *testing.T, draw func(seed uint64) *play.Sequence, usual uint64, concurrency int) {
	playSeedsWith(t, draw, usual, slices.Repeat([]play.Program{program}, concurrency))
}

// playSeedsWith plays as many sequences at a time as there are programs.
func playSeedsWith(t *testing.T, draw func(seed uint64) *play.Sequence, usual uint64, programs []play.Program) {
	first := uint64(1)
	if os.Getenv("ORACLE_N") != "" {
		first = uint64(time.Now().UnixNano())
	}
	first, n := number(t, "ORACLE_SEED", first), number(t, "ORACLE_N", usual)
	t.Logf("seeds %d to %d", first, first+n-1)
	failFast := flag.Lookup("test.failfast").Value.String() == "true"
	var next atomic.Int64
	found := kinds{seeds: map[string][]uint64{}, known: map[string]bool{}}
	var workers sync.WaitGroup
	for _, program := range programs {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < int(n); i = int(next.Add(1)) - 1 {
				if failFast && t.Failed() {
					return
				}
				s := draw(first + uint64(i))
				found.playOne(t, program, s, !failFast && !s.Watch) // Each finding of a watch takes a timeout.
			}
		})
	}
	workers.Wait()
	found.tell(t)
}

// kinds are the seeds that found a kind of thing.
type kinds struct {
	mu    sync.Mutex
	seeds map[string][]uint64
	known map[string]bool // by pair and promise
}

// tell lists them.
func (k *kinds) tell(t *testing.T) {
	for _, kind := range slices.Sorted(maps.Keys(k.seeds)) {
		t.Logf("%3d  %s  %v", len(k.seeds[kind]), kind, k.seeds[kind])
	}
}

// playOne plays the sequence of a seed. The first that breaks a promise between two kinds of stores is made shorter.
func (k *kinds) playOne(t *testing.T, program play.Program, s *play.Sequence, shrink bool) {
	seed := s.Seed
	dir := filepath.Join(t.TempDir(), fmt.Sprint(seed))
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Error(err)
		return
	}
	defer os.RemoveAll(dir)
	found := play.Play(s, program, dir)
	if found == nil {
		return
	}
	if shrink && k.isNew(found) {
		found = play.Shrink(found, program, dir)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.seeds[found.Kind()] = append(k.seeds[found.Kind()], seed)
	t.Errorf("%s\n", found)
}

// isNew reports whether nothing like it was found before.
func (k *kinds) isNew(f *play.Finding) bool {
	if f.Err != nil {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	like := fmt.Sprint(f.Pair, f.Breaches[0].Promise)
	known := k.known[like]
	k.known[like] = true
	return !known
}
