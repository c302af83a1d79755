package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/test/needs"
)

// The outcomes of a test, as go test names them.
const (
	passed  = "pass"
	failed  = "fail"
	skipped = "skip"
)

// slowestShown is the number of slow tests that the summary lists.
const slowestShown = 5

// result describes a top-level test that has ended, or a subtest that was skipped.
type result struct {
	Package, Test string
	Outcome       string
	Seconds       float64 // without the time that a parallel test waited to start
	Reason        string  // why the test was skipped
}

// report prints the progress of concurrent runs of go test, and collects their results.
type report struct {
	out      io.Writer
	noSkips  bool // whether a skipped test is an error
	packages int  // the number of packages that will run

	mu      sync.Mutex
	ended   int // the number of packages that have ended
	results []result
}

func (r *report) add(res result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results = append(r.results, res)
}

func (r *report) print(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprint(r.out, text)
}

// endPackage prints a line for a package, after the output of its failed tests.
func (r *report) endPackage(name, outcome string, seconds float64, failures string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended++
	word := "ok"
	if outcome == failed {
		word = "FAIL"
		// A package can also fail to build, crash or time out.
		if !slices.ContainsFunc(r.results, func(res result) bool { return res.Package == name && res.Outcome == failed }) {
			r.results = append(r.results, result{Package: name, Test: "(the whole package)", Outcome: failed})
		}
	}
	fmt.Fprintf(r.out, "%s[%3d/%d] %-4s %s %.1fs\n", failures, r.ended, r.packages, word, name, seconds)
}

// summarize prints the slowest, skipped and failed tests, and the totals. It returns an error for
// skipped tests if those are not allowed.
func (r *report) summarize(took time.Duration) error {
	slices.SortStableFunc(r.results, func(a, b result) int { return cmp.Compare(b.Seconds, a.Seconds) })
	fmt.Fprintf(r.out, "\nfinished in %v; the slowest tests:\n", took.Round(time.Second))
	for _, res := range r.results[:min(slowestShown, len(r.results))] {
		fmt.Fprintf(r.out, "%7.1fs  %s %s\n", res.Seconds, res.Package, res.Test)
	}
	counts, reasons, long := map[string]int{}, map[string]int{}, 0
	var failures []string
	for _, res := range r.results {
		switch {
		case res.Reason == needs.LongReason:
			long++
			continue
		case res.Outcome == skipped:
			reasons[res.Reason]++
		case res.Outcome == failed:
			failures = append(failures, "  "+res.Package+" "+res.Test+"\n")
		}
		counts[res.Outcome]++
	}
	if long > 0 {
		fmt.Fprintf(r.out, "left to make test-all: %d tests of these packages, and the other packages\n", long)
	}
	if len(reasons) > 0 {
		fmt.Fprintln(r.out, "skipped (on Debian or Ubuntu, sudo test/setup.sh install provides missing programs):")
	}
	for _, reason := range slices.Sorted(maps.Keys(reasons)) {
		fmt.Fprintf(r.out, "%7d  %s\n", reasons[reason], reason)
	}
	if len(failures) > 0 {
		slices.Sort(failures)
		fmt.Fprint(r.out, "failed:\n", strings.Join(failures, ""))
	}
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", counts[passed], counts[failed], counts[skipped])
	if r.noSkips && len(reasons) > 0 {
		return errors.New("no test may be skipped with CI=true")
	}
	return nil
}
