// Command mutate measures how well the quick tests guard the safety code. It drops or negates one term
// of one condition at a time, and reports each such mutant that the untagged tests of its package miss.
//
// Usage, from the root of the repository:
//
//	mutate [flags] [FILE...]
//
// The default files are those under "Safety code" in docs/dev/code-map.md. The checkout is not changed.
//
// General mutation tools replace operators instead of terms, and compile once for each mutant. This one
// compiles all mutants of a package into one test binary, and selects one with an environment variable.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// requiredPercent is the share of the mutants that the tests must catch.
const requiredPercent = 90

// options holds the command line.
type options struct {
	files  []string
	count  int    // size of the sample; 0 means all mutants
	seed   uint64 // selects the sample
	beside bool   // only the tests that are named after the mutated file run
	run    string // regular expression that selects the tests instead
}

func main() {
	var o options
	flag.IntVar(&o.count, "n", 100, "number of mutants to draw at random; 0 means all")
	flag.Uint64Var(&o.seed, "seed", uint64(time.Now().Unix()), "seed of the sample")
	flag.BoolVar(&o.beside, "beside", false, "run only the tests in FILE_test.go and FILE_*_test.go")
	flag.StringVar(&o.run, "run", "", "run only the tests that match this regular expression")
	flag.Parse()
	o.files = flag.Args()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options, out io.Writer) error {
	all, err := findMutants(o.files)
	if err != nil {
		return err
	}
	chosen := sample(all, o.count, o.seed)
	fmt.Fprintf(out, "testing %d of %d mutants, seed %d\n", len(chosen), len(all), o.seed)

	byPackage := map[string][]mutant{}
	for _, m := range chosen {
		dir := filepath.Dir(m.position.Filename)
		byPackage[dir] = append(byPackage[dir], m)
	}
	total := 0
	for _, dir := range slices.Sorted(maps.Keys(byPackage)) {
		caught, err := testPackage(ctx, o, dir, byPackage[dir], out)
		if err != nil {
			return fmt.Errorf("%s: %w", dir, err)
		}
		fmt.Fprintf(out, "%s: caught %d of %d\n", dir, caught, len(byPackage[dir]))
		total += caught
	}
	fmt.Fprintf(out, "the tests caught %d of %d mutants\n", total, len(chosen))
	if 100*total < requiredPercent*len(chosen) {
		return fmt.Errorf("the tests must catch at least %d%%", requiredPercent)
	}
	return nil
}

// findMutants returns all mutants of the files or, if there are none, of the safety code.
func findMutants(files []string) (all []mutant, err error) {
	if len(files) == 0 {
		files, err = safetyFiles(".")
		if err != nil {
			return nil, err
		}
	}
	for _, path := range files {
		mutants, err := mutantsOf(path)
		if err != nil {
			return nil, err
		}
		all = append(all, mutants...)
	}
	if len(all) == 0 {
		return nil, errors.New("the files have no conditions")
	}
	return all, nil
}

// sample draws count mutants, and keeps their order.
func sample(all []mutant, count int, seed uint64) []mutant {
	if count <= 0 || count >= len(all) {
		return all
	}
	indexes := rand.New(rand.NewPCG(seed, 0)).Perm(len(all))[:count]
	slices.Sort(indexes)
	var chosen []mutant
	for _, i := range indexes {
		chosen = append(chosen, all[i])
	}
	return chosen
}
