//go:build integration

package operators

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/seeds"
)

const (
	// timeout limits the waits that must succeed. It is far more than they need on a busy machine.
	timeout = 3 * time.Minute
	// sequencesPerNode keeps the records that outlive jobs below the node's limits.
	sequencesPerNode = 250
)

var programPath string

func TestMain(m *testing.M) {
	binary.Main(func(path, _ string) (int, error) {
		programPath = path
		return m.Run(), nil
	})
}

func TestSequences(t *testing.T) {
	// A node allows 64 long polls per token.
	runSequences(t, 30, 40, nil, func(t *testing.T, total *totals) func(*testing.T, uint64) {
		servers := [2]*s3Server{startS3(t), startS3(t)}
		n := startNode(t, scratchDir(t), binary.ShortLeases)
		return func(t *testing.T, seed uint64) { newSequence(t, seed, n, servers, total).play() }
	})
}

// fixedMigrations holds the seeds that have found a fault in the program or the model. A change to the
// stories gives them other steps.
var fixedMigrations = []uint64{
	69, 181, 2283, // the advice needed too many attempts
	2041,             // there was no remedy for a neighbor that keeps failing
	2063, 2119, 2161, // a client's write made the model forget facts of the switch
	5011, // the model did not let a switch cover excluded paths
	2286, // a delete marker hid an application's object
}

func TestMigrations(t *testing.T) {
	runSequences(t, 20, 60, fixedMigrations, func(t *testing.T, total *totals) func(*testing.T, uint64) {
		n := startNode(t, scratchDir(t)) // It is never killed, so short leases would only make it fragile.
		_, err := n.api.Set(t.Context(), map[string]string{"allow_move": "on"})
		must(t, err)
		return func(t *testing.T, seed uint64) { newWorld(t, seed, n, total).play() }
	})
}

// setUp starts a node, and returns the function that plays a sequence on it.
type setUp func(*testing.T, *totals) (play func(t *testing.T, seed uint64))

// runSequences runs sequences with consecutive seeds and, unless OPERATORS_SEED is set, with the fixed ones.
// The environment overrides count and parallel.
func runSequences(t *testing.T, count, parallel uint64, fixed []uint64, prepare setUp) {
	t.Parallel()
	first := envNumber(t, "OPERATORS_SEED", seeds.For(t)%1e9)
	count, parallel = envNumber(t, "OPERATORS_N", count), envNumber(t, "OPERATORS_PARALLEL", parallel)
	var all []uint64
	if os.Getenv("OPERATORS_SEED") == "" {
		isDrawn := func(seed uint64) bool { return seed >= first && seed < first+count }
		all = slices.DeleteFunc(slices.Clone(fixed), isDrawn)
	}
	for i := range count {
		all = append(all, first+i)
	}
	var total totals
	for batch := range slices.Chunk(all, sequencesPerNode) {
		t.Run("node", func(t *testing.T) { playAll(t, batch, parallel, prepare(t, &total)) })
	}
	for _, name := range slices.Sorted(maps.Keys(total.counts)) {
		t.Logf("%6d %s", total.counts[name], name)
	}
	for _, fault := range slices.Sorted(maps.Keys(total.faults)) {
		t.Errorf("%s: seeds %v", fault, total.faults[fault])
	}
	if total.verdicts == 0 {
		t.Errorf("%d sequences gave no positive verdict, want at least one", count)
	}
}

// playAll plays each seed in a subtest.
func playAll(t *testing.T, batch []uint64, parallel uint64, play func(*testing.T, uint64)) {
	running := make(chan struct{}, parallel)
	var wg sync.WaitGroup
	for _, seed := range batch {
		running <- struct{}{}
		wg.Go(func() {
			defer func() { <-running }()
			t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) { play(t, seed) })
		})
	}
	wg.Wait()
}

// totals holds the results of all sequences. Its methods are safe for concurrent use.
type totals struct {
	mu       sync.Mutex
	verdicts int                 // the number of positive verdicts that were checked
	counts   map[string]int      // the number of verdicts and other events, by name
	faults   map[string][]uint64 // the seeds of the failed sequences, by kind of violation
}

func (t *totals) count(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = map[string]int{}
	}
	t.counts[name]++
}

func (t *totals) countVerdict(name string) {
	t.count("verdict: " + name)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.verdicts++
}

func (t *totals) addFault(fault string, seed uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.faults == nil {
		t.faults = map[string][]uint64{}
	}
	t.faults[fault] = append(t.faults[fault], seed)
}

// scratchDir returns a temporary directory in BRIGADE_SCRATCH, or else in memory if possible.
func scratchDir(t *testing.T) string {
	dir, err := os.MkdirTemp(cmp.Or(os.Getenv("BRIGADE_SCRATCH"), "/dev/shm"), "brigade-operators-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	return dir
}

// envNumber returns the value of an environment variable, or usual if it is not set.
func envNumber(t *testing.T, name string, usual uint64) uint64 {
	t.Helper()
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
