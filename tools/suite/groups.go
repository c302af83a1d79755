package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// mainJob holds the tests of make test that run the real program, by package. All other tests of the
// packages that run it belong to make test-all.
var mainJob = map[string][]string{
	"test/cluster":     {"TestLeaderKilledMidJob", "TestJobSendsEmail"},
	"test/e2e":         {"TestSecondRunSkipsEverything", "TestKilledTowardsDisk", "TestSync", differsAsRoot},
	"test/oracle/play": {"TestSequences", "TestMoveSequences"},
	"test/released":    {"TestReleasedData"},
	"test/watch":       {"TestCutoverAfterLostEvents"},
}

// differsAsRoot is the only one of those tests that the long suite repeats.
const differsAsRoot = "TestOwnersAreKept"

func inMainJob(p *pkg) bool { return mainJob[p.dir] != nil }

func mainJobTests() []string { return slices.Concat(slices.Collect(maps.Values(mainJob))...) }

// hasTimers reports whether a package runs many nodes in one process. Their elections never settle if
// that process is short of CPU time, so it runs with a higher priority than other unit tests. With
// the race detector, it also runs before the other tests that have timers.
func hasTimers(p *pkg) bool { return p.dir == "cluster" }

// longOnly holds the packages that make test does not even compile. Their tests need other servers or
// root, or import a large SDK.
var longOnly = []string{"test/fakes/gcs", "test/netlab"}

// slowFirst holds the packages whose tests take the longest, mostly by waiting. They start first, so
// that the others fill their idle time.
var slowFirst = []string{
	"test/cluster", "test/e2e", "test/matrix", "test/chaos", "test/watch",
	"cluster", "cmd/internal/ctl", "cmd/internal/nodecmd", "api", "cmd/internal/importjob", "cmd/internal/tree", "scheduler", "fsm",
	"transfer", "transfer/store/s3",
}

// noRace holds the packages that start no goroutines, or that count allocations.
var noRace = []string{"cmd/internal/tree/allocs", "conf", "conf/ossimport", "conf/osstransfer", "fsm", "notify", "tally", "transfer/listformat"}

// heavy matches the tests that use seconds of CPU time, most of them in simulated time. The race
// detector would make them up to 30 times slower.
const heavy = "^TestHeavy"

// group is one run of "go test".
type group struct {
	name     string
	packages []*pkg
	flags    []string // selects the tests, and says how many run at once
	env      []string

	race        bool
	inMemory    bool // temporary files go to the scratch directory
	runsProgram bool
	nice        int  // lowers its priority, so that it fills the time in which other groups wait
	first       bool // the groups with normal priority start only after this one has ended
}

// shortGroups returns the groups of make test.
func shortGroups(all []*pkg) []group {
	others := choose(all, func(p *pkg) bool { return !p.runsProgram() && !slices.Contains(longOnly, p.dir) })
	return []group{
		{name: "the real program", packages: choose(all, inMainJob), runsProgram: true, flags: []string{"-short", "-p=3", "-run", anyOf(mainJobTests())}},
		{name: "Raft and gossip", packages: choose(others, hasTimers), inMemory: true, flags: []string{"-short", "-parallel=10", "-skip", heavy}},
		{
			name: "the application", packages: choose(others, func(p *pkg) bool { return !hasTimers(p) && !p.needsDisk() }), inMemory: true, nice: 4,
			flags: []string{"-short", "-p=4", "-parallel=12", "-skip", heavy},
		},
		{name: "the engine", packages: choose(others, (*pkg).needsDisk), nice: 4, flags: []string{"-short", "-p=2", "-parallel=4", "-skip", heavy}},
	}
}

// longGroups returns the groups that make test-all adds. The race detector would only slow down the
// tests that run the program, whose code the other packages test with it.
func longGroups(all []*pkg, race bool) []group {
	programs, others := choose(all, (*pkg).runsProgram), choose(all, not((*pkg).runsProgram))
	done := slices.DeleteFunc(mainJobTests(), func(name string) bool { return name == differsAsRoot })
	sequential := func(p *pkg) bool { return slices.Contains(noRace, p.dir) }
	concurrent := choose(others, not(sequential))
	application := choose(concurrent, func(p *pkg) bool { return !hasTimers(p) && !p.needsDisk() })
	withHeavy := choose(concurrent, (*pkg).hasHeavyTests)
	isCommand := func(p *pkg) bool { return strings.HasPrefix(p.dir, "cmd/") }
	return []group{
		{name: "Raft and gossip", packages: choose(concurrent, hasTimers), race: race, inMemory: true, first: true, flags: []string{"-parallel=4", "-skip", heavy}},
		{name: "the real program", packages: choose(programs, inMainJob), runsProgram: true, flags: []string{"-p=2", "-skip", anyOf(done)}},
		{name: "the other harnesses", packages: choose(programs, not(inMainJob)), runsProgram: true, flags: []string{"-p=1"}},
		{
			name: "the application", packages: application, race: race, inMemory: true, runsProgram: true,
			flags: []string{"-p=2", "-parallel=4", "-skip", heavy},
		},
		{name: "the engine", packages: choose(concurrent, (*pkg).needsDisk), race: race, nice: 4, flags: []string{"-p=2", "-skip", heavy}},
		{name: "sequential code", packages: choose(others, sequential), nice: 4, flags: []string{"-p=1"}},
		// These send requests to a node, whose deadlines would expire at a low priority.
		{name: "large commands", packages: choose(withHeavy, isCommand), flags: []string{"-p=1", "-run", heavy}},
		{name: "simulations", packages: choose(withHeavy, not(isCommand)), nice: 10, flags: []string{"-p=1", "-run", heavy}},
	}
}

// figureGroups returns a group that runs the tests with speed targets one at a time. It leaves out
// the tests named TestFigure, which make figures runs itself.
func figureGroups(all []*pkg) []group {
	var names []string
	measured := choose(all, func(p *pkg) bool { return len(p.figureTests()) > 0 })
	for _, p := range measured {
		names = append(names, p.figureTests()...)
	}
	return []group{{
		name: "figures", packages: measured, runsProgram: true, env: []string{"BRIGADE_FIGURES=1"},
		flags: []string{"-p=1", "-parallel=1", "-run", anyOf(names), "-skip", "^TestFigure"},
	}}
}

// choose returns the packages that match, with those of slowFirst at the start.
func choose(all []*pkg, matches func(*pkg) bool) []*pkg {
	rank := func(p *pkg) uint { return uint(slices.Index(slowFirst, p.dir)) } // -1 becomes the highest
	chosen := slices.DeleteFunc(slices.Clone(all), not(matches))
	slices.SortStableFunc(chosen, func(a, b *pkg) int { return cmp.Compare(rank(a), rank(b)) })
	return chosen
}

func not(matches func(*pkg) bool) func(*pkg) bool { return func(p *pkg) bool { return !matches(p) } }

// anyOf returns a pattern for -run that matches exactly the given names.
func anyOf(names []string) string { return "^(" + strings.Join(names, "|") + ")$" }

// command returns a go command for the group's packages.
func (g *group) command(ctx context.Context, args ...string) *exec.Cmd {
	// AWS_CA_BUNDLE would be parsed every time a store is opened. The TLS tests provide their own.
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "AWS_CA_BUNDLE=") })
	if g.race {
		// CRC-64 is the only checksum that is not in assembly. The detector would check its every lookup.
		args, env = append(args, "-race", "-gcflags=hash/crc64=-race=false"), append(env, "CGO_ENABLED=1")
	}
	for _, p := range g.packages {
		args = append(args, "./"+p.dir)
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	if g.nice > 0 {
		cmd = exec.CommandContext(ctx, "nice", append([]string{"-n", strconv.Itoa(g.nice), "go"}, args...)...)
	}
	cmd.Env, cmd.Stderr = slices.Concat(env, g.env), os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	return cmd
}

// compile fills the build cache. Less garbage collection makes the compiler faster.
func (g *group) compile(ctx context.Context) error {
	cmd := g.command(ctx, "list", "-test", "-export", "-f", "{{/* nothing */}}")
	cmd.Env = append(cmd.Env, "GOGC=400", "GOMEMLIMIT=1GiB")
	return cmd.Run()
}

// run runs the tests. It disables Go's cache of results, which cannot see a change to the program or
// to a server. go vet belongs to make lint.
func (g *group) run(ctx context.Context, env []string, scratch string, r *report) error {
	cmd := g.command(ctx, append([]string{"test", "-json", "-count=1", "-vet=off", "-timeout=60m"}, g.flags...)...)
	cmd.Env = append(cmd.Env, env...)
	if g.inMemory {
		// With less garbage collection, these tests and their servers need a tenth less CPU time.
		cmd.Env = append(cmd.Env, "TMPDIR="+scratch, "GOGC=300")
	}
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := errors.Join(r.read(events), cmd.Wait()); err != nil {
		return fmt.Errorf("test %s: %w", g.name, err)
	}
	return nil
}
