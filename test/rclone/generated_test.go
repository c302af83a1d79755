//go:build integration

package rclone_test

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/seeds"
)

// The outcomes of a line, apart from the intended differences.
const (
	same     = "same effect"
	refused  = "refused, with advice that works"
	rejected = "rejected by the tool"
)

// TestGeneratedLinesHaveTheSameEffect runs random command lines with their own tool and with Brigade.
// LINES_SEED holds one or more first seeds, and LINES_N the number of lines from each. A subtest's name is
// its seed.
func TestGeneratedLinesHaveTheSameEffect(t *testing.T) {
	t.Parallel()
	firsts, n := strings.Fields(os.Getenv("LINES_SEED")), uint64(1)
	if len(firsts) == 0 {
		firsts, n = []string{fmt.Sprint(seeds.For(t) % 1e9)}, 40
	}
	if given, err := strconv.ParseUint(os.Getenv("LINES_N"), 10, 64); err == nil {
		n = given
	}
	s, outcomes, total := newStage(t), map[string]int{}, 0
	for _, text := range firsts {
		first, err := strconv.ParseUint(text, 10, 64)
		must(t, err)
		for seed := first; seed < first+n; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				total++
				c := &comparison{t: t, stage: s, sample: generate(seed)}
				outcome := c.compare()
				outcomes[outcome]++
				t.Logf("%s: %s", outcome, c.theirs.line)
			})
		}
	}
	for _, outcome := range slices.Sorted(maps.Keys(outcomes)) {
		t.Logf("%5d %s", outcomes[outcome], outcome)
	}
	if accepted := total - outcomes[rejected]; accepted >= 1000 && outcomes[refused]*20 > accepted {
		t.Errorf("Brigade refused %d of the %d lines that the tools accept, want at most 5%%", outcomes[refused], accepted)
	}
}

// comparison holds the runs of one sample.
type comparison struct {
	*sample
	t            *testing.T
	stage        *stage
	before       state
	theirs, ours result
	// reworded is set once advice has changed what the line asks for. It must then only succeed.
	reworded bool
}

// compare runs the line with both programs, and returns the outcome.
func (c *comparison) compare() string {
	c.before = c.stage.fill(c.t, c.contents)
	c.theirs = c.stage.run(c.t, c.tool, c.args)
	if again := c.stage.fill(c.t, c.contents); !maps.Equal(again, c.before) {
		c.t.Fatalf("the second fill differs from the first: %s", changes(c.before, again))
	}
	if within(c.dst, "disk") && (c.verb == "sync" || c.verb == "mirror") {
		time.Sleep(250 * time.Millisecond) // Brigade keeps the files that were created just before it started.
	}
	args := c.args
	if c.ownArgs != nil {
		args = c.ownArgs
	}
	if c.moves() {
		args = append(slices.Clone(args), "--move-min-age=0s") // only to save time
	}
	c.runBrigade(args)
	if !c.accepted() {
		return rejected
	}
	// Nothing is lost by an error if the tool has silently done nothing, but it still counts as a refusal.
	wasRefused := c.isRefusal()
	for step := 0; c.isRefusal(); step++ {
		c.t.Logf("refusal: %s", c.ours.stderr)
		if args = c.followAdvice(args); args == nil || step == 3 {
			if c.foundNothing() {
				return refused
			}
			c.fail("Brigade refuses the line, and has no advice that works")
		}
		c.runBrigade(args)
	}
	if c.reworded {
		if c.ours.code != 0 && c.ours.code != 4 && c.intended(exitCode) < 0 {
			c.fail("the advised line fails")
		}
		return refused
	}
	outcome := c.explain()
	if wasRefused {
		return refused
	}
	return outcome
}

// accepted reports whether the tool has carried out the line.
func (c *comparison) accepted() bool {
	if c.verb == "check" {
		return c.theirs.code == 0 || c.theirs.code == 1 && !strings.Contains(c.theirs.stderr, "CRITICAL")
	}
	return c.theirs.code == 0 || c.reportsNothingDone()
}

// reportsNothingDone reports whether the tool's exit code is an answer that scripts test for.
func (c *comparison) reportsNothingDone() bool {
	const noTransfer = 9 // rclone's code for --error-on-no-transfer
	return c.theirs.code == noTransfer || c.theirs.code == 1 && (c.verb == "ls" || c.verb == "mb")
}

func (c *comparison) isRefusal() bool {
	if c.reportsNothingDone() && c.ours.code == 1 {
		return false
	}
	return (c.ours.code == 1 || c.ours.code == 2) && maps.Equal(c.ours.after, c.before)
}

// foundNothing reports whether Brigade fails because a location is not what the line takes it for, and the tool
// has done nothing either. No advice can help then.
func (c *comparison) foundNothing() bool {
	return maps.Equal(c.theirs.after, c.before) && regexp.MustCompile(`does not exist|no object has|not an object|not a directory`).MatchString(c.ours.stderr)
}

// runBrigade runs a line as the guides recommend, and checks the rules for every run.
func (c *comparison) runBrigade(args []string) {
	var env []string
	if c.tool == "rclone" {
		env = []string{"BRIGADE_PATTERNS=rclone"}
	}
	c.ours = c.stage.run(c.t, "brigade", args, env...)
	mayMove := !c.accepted() || c.has("--ignore-existing")
	for path, content := range c.before {
		_, theyKeep := c.theirs.after[path]
		_, weKeep := c.ours.after[path]
		if theyKeep && !weKeep && !c.reworded && !isFolder(path) && !(mayMove && c.wasMoved(content)) {
			c.fail("only Brigade deletes " + path)
		}
	}
	printed := c.ours.stdout + c.ours.stderr
	if strings.Contains(printed, c.stage.servers["nas"].SecretKey) {
		c.fail("Brigade prints a secret")
	}
	if c.has("-q", "--quiet", "--only-show-errors") && !c.has("--dry-run") && c.verb != "cat" && c.ours.code == 0 && printed != "" {
		c.t.Errorf("a quiet run prints something: %s", c.ours)
	}
}

// wasMoved reports whether the line is a move, and Brigade's destination has the given content.
func (c *comparison) wasMoved(content string) bool {
	for path, found := range c.ours.after {
		if c.moves() && within(path, c.dst) && body(found) == content {
			return true
		}
	}
	return false
}

// body returns an entry of a state without its properties.
func body(entry string) string {
	content, _, _ := strings.Cut(entry, ";")
	return content
}

// explain returns the outcome of a line that both programs have run.
func (c *comparison) explain() string {
	if c.verb == "cat" && c.ours.stdout != c.before[c.src] {
		c.fail("the output is not the object")
	}
	countsMarker := c.has("--summarize") && c.before.has(c.src+"/")
	if c.printsResult() && !countsMarker && !slices.Equal(resultLines(c.ours.stdout), resultLines(c.theirs.stdout)) {
		c.fail("the outputs differ")
	}
	paths := differing(c.theirs.after, c.ours.after)
	if (c.theirs.code == 0) != (c.ours.code == 0) {
		paths = append(paths, exitCode)
	}
	first := len(differences)
	for _, path := range paths {
		i := c.intended(path)
		if i < 0 {
			c.fail("unlisted difference in " + path)
		}
		first = min(first, i)
	}
	if len(paths) == 0 {
		return same
	}
	return "intended difference: " + differences[first].name
}

func (c *comparison) fail(problem string) {
	c.t.Helper()
	c.t.Fatalf("%s\nbefore: %s\ntheirs: %s\nours:   %s\n%s\n%s", problem, strings.Join(differing(nil, c.before), " "),
		changes(c.before, c.theirs.after), changes(c.before, c.ours.after), c.theirs, c.ours)
}

// differing returns the paths in which two states differ, in order.
func differing(a, b state) (paths []string) {
	for _, path := range slices.Concat(slices.Collect(maps.Keys(a)), slices.Collect(maps.Keys(b))) {
		if a.has(path) != b.has(path) || a[path] != b[path] {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func (s state) has(path string) bool {
	_, ok := s[path]
	return ok
}

// changes lists the paths that were created (+), deleted (-) and changed (~).
func changes(before, after state) string {
	var list []string
	for _, path := range differing(before, after) {
		sign := "~"
		if !before.has(path) {
			sign = "+"
		} else if !after.has(path) {
			sign = "-"
		}
		list = append(list, sign+path+after[path][len(body(after[path])):])
	}
	return strings.Join(list, " ")
}
