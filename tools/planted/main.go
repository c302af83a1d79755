// Command planted checks that the tests can find bugs. It plants known bugs in the program, and
// fails unless the chaos tests or the random sequences find each one within ten minutes. The source
// tree is not modified: all patches go into one build through an overlay, and PLANTED_BUG enables
// one of them.
//
// Run it from the root of the repository. The arguments name the bugs to plant; the default is all
// of them.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const limit = 10 * time.Minute

// hunter is a test that derives its faults from a seed.
type hunter struct {
	pkg, test string
	env       string // environment variables, with a format verb for the seed
	finding   *regexp.Regexp
	maxRuns   int // how often the test may run before the bug counts as missed; 0 for no limit
}

var (
	chaos     = hunter{"test/chaos", "TestChaos", "CHAOS_MINUTES=2 CHAOS_SEED=%d", regexp.MustCompile(`FINDING: .*\n.*`), 0}
	sequences = hunter{"test/oracle/play", "TestSequences$", "ORACLE_N=100 ORACLE_SEED=%d00", regexp.MustCompile(`.*\n +but .*`), 0}

	// powerLoss cuts the power at fixed moments, and so must find a bug in its first run.
	powerLoss = hunter{chaos.pkg, "TestPowerLoss", "CHAOS_SEED=%d", chaos.finding, 1}
	// fewSequences must find a bug within 200 sequences.
	fewSequences = hunter{sequences.pkg, sequences.test, sequences.env, sequences.finding, 2}
	// bucketSequences must find a bug within 20 sequences.
	bucketSequences = hunter{"test/oracle/buckets", sequences.test, "ORACLE_N=5 ORACLE_SEED=%d0", chaos.finding, 4}
	// switchedHistories is a table, so one run must find a bug.
	switchedHistories = hunter{"transfer", "TestAppendAfterASwitch", "TEST_SEED=%d", regexp.MustCompile(`FAIL: .*/.*\n.*`), 1}
	// moves and powerLossMoves must find a bug within 100 sequences.
	moves          = hunter{sequences.pkg, "TestMoveSequences$", sequences.env, sequences.finding, 1}
	powerLossMoves = hunter{sequences.pkg, "TestMoveSequencesWithPowerLoss", sequences.env, sequences.finding, 1}
	// moveTables are the quick tests beside the code of a move, which ignore the seed.
	moveTables = hunter{"transfer/internal/move", ".", "TEST_SEED=%d", regexp.MustCompile(`--- FAIL: .*`), 1}
	// shortChaos suits a bug that the checks at the end of a run find, whatever its faults.
	shortChaos = hunter{chaos.pkg, chaos.test, "CHAOS_SEED=%d", chaos.finding, 0}
	// cutovers may need several runs, because a kill that moves the subscription also opens a gap.
	cutovers = hunter{"test/watch", "TestCutover", "WATCH_SEED=%d", chaos.finding, 0}
	// alerts uses no randomness, so one run must find a bug.
	alerts = hunter{"internal/node/notices", "TestFailedScheduledJob", "TEST_SEED=%d", regexp.MustCompile(`notices within .*`), 1}
	// groupClashes is a table, so one run must find a bug.
	groupClashes = hunter{"internal/job/users", "TestGroupOfTheDestination", "TEST_SEED=%d", moveTables.finding, 1}
	// These three are tables, so one run must find a bug.
	streamsToDisk       = hunter{"transfer", "TestStreamToDisk", "TEST_SEED=%d", moveTables.finding, 1}
	journalRestarts     = hunter{"transfer", "TestJournalKnows", "TEST_SEED=%d", moveTables.finding, 1}
	interruptedSwitches = hunter{"internal/job/switchover", "TestInterrupted", "TEST_SEED=%d", moveTables.finding, 1}
	// So are these.
	copyTables  = hunter{"transfer/internal/objectcopy", ".", "TEST_SEED=%d", moveTables.finding, 1}
	switchWaves = hunter{"fsm", "TestSwitchedAt", "TEST_SEED=%d", moveTables.finding, 1}
	redirects   = hunter{"transfer/store/urllist", "TestRedirect", "TEST_SEED=%d", moveTables.finding, 1}
	exposures   = hunter{"transfer/store/wire", "TestIsPublic", "TEST_SEED=%d", moveTables.finding, 1}
	startupLogs = hunter{"cluster", "TestFirstCommand", "TEST_SEED=%d", moveTables.finding, 1}
	// noHunter marks an additional patch for a bug that needs more than one.
	noHunter hunter
)

// chaosWith returns a hunter for a bug that only one operation or fault reveals. pattern matches its name.
func chaosWith(pattern string) hunter {
	return hunter{chaos.pkg, chaos.test, "CHAOS_MINUTES=1 CHAOS_ONLY=" + pattern + " CHAOS_SEED=%d", chaos.finding, 0}
}

// failedSeed matches the first line of a sequence that has a finding.
var failedSeed = regexp.MustCompile(`: seed (\d+): `)

// sequencesPlayed returns a phrase that counts the sequences up to the first one with a finding, or
// "" if the output has no such sequence. The count starts at the first seed of the given run.
func sequencesPlayed(out []byte, firstRun int) string {
	var counts []int
	for _, match := range failedSeed.FindAllSubmatch(out, -1) {
		seed, _ := strconv.Atoi(string(match[1]))
		counts = append(counts, seed-100*firstRun+1)
	}
	if len(counts) == 0 {
		return ""
	}
	return fmt.Sprintf(" and %d sequences", slices.Min(counts))
}

func main() {
	seed, parallel := flag.Int("seed", 1, "the first seed"), flag.Int("parallel", 3, "number of bugs to test concurrently")
	flag.Parse()
	if err := run(flag.Args(), *seed, *parallel); err != nil {
		fmt.Fprintln(os.Stderr, "planted:", err)
		os.Exit(1)
	}
}

func run(names []string, seed, parallel int) error {
	wanted := slices.DeleteFunc(slices.Clone(bugs), func(b bug) bool {
		return b.hunter == noHunter || len(names) > 0 && !slices.Contains(names, b.name)
	})
	for _, name := range names {
		if !slices.ContainsFunc(wanted, func(b bug) bool { return b.name == name }) {
			return fmt.Errorf("unknown bug %q; see tools/planted/bugs.go", name)
		}
	}
	dir, err := filepath.Abs("bin/planted-bugs")
	if err != nil {
		return err
	}
	if err := build(dir, wanted); err != nil {
		return err
	}
	var hunts errgroup.Group
	hunts.SetLimit(parallel)
	missed := make([]error, len(wanted))
	for i, b := range wanted {
		hunts.Go(func() error {
			missed[i] = hunt(dir, b, seed)
			return nil
		})
	}
	hunts.Wait()
	return errors.Join(missed...)
}

// patch applies all bugs and returns the content of the changed files, by path.
func patch() (map[string]string, error) {
	files := map[string]string{}
	for _, b := range bugs {
		if b.file == "" {
			continue
		}
		if files[b.file] == "" {
			text, err := os.ReadFile(b.file)
			if err != nil {
				return nil, err
			}
			files[b.file] = string(text)
		}
		if n := strings.Count(files[b.file], b.before); n != 1 {
			return nil, fmt.Errorf("%s: %q must occur exactly once in %s, found %d; update the patch", b.name, b.before, b.file, n)
		}
		files[b.file] = strings.Replace(files[b.file], b.before, strings.ReplaceAll(b.after, "BUG", fmt.Sprintf("(plantedBug == %q)", b.name)), 1)
		pkg := filepath.Dir(b.file)
		files[filepath.Join(pkg, "plantedbug.go")] = "package " + filepath.Base(pkg) + `; import "os"; var plantedBug = os.Getenv("PLANTED_BUG")`
	}
	return files, nil
}

// build builds the program and the test binaries in dir. The test binaries also contain the planted
// bugs, as they would contain real ones.
func build(dir string, wanted []bug) error {
	files, err := patch()
	if err = errors.Join(err, os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	replace := map[string]string{}
	for path, text := range files {
		replace[path] = filepath.Join(dir, strings.ReplaceAll(path, "/", "_")+".txt")
		err = errors.Join(err, os.WriteFile(replace[path], []byte(text), 0o644))
	}
	overlay := filepath.Join(dir, "overlay.json")
	text, _ := json.Marshal(map[string]any{"Replace": replace}) // a map of strings always encodes
	if err = errors.Join(err, os.WriteFile(overlay, text, 0o644)); err != nil {
		return err
	}
	verbs := map[string][]string{"cmd/brigade": {"build"}}
	for _, b := range wanted {
		verbs[b.hunter.pkg] = []string{"test", "-c", "-vet=off", "-tags=integration,nightly"}
	}
	for pkg, args := range verbs {
		args = append(args, "-overlay", overlay, "-ldflags=-s -w", "-o", filepath.Join(dir, filepath.Base(pkg)), "./"+pkg)
		if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w\n%s", pkg, err, out)
		}
	}
	return nil
}

// hunt runs the bug's test with successive seeds until it reports a finding, and prints the
// finding.
func hunt(dir string, b bug, seed int) error {
	log := filepath.Join(dir, b.name+"-"+filepath.Base(b.hunter.pkg)+".log")
	first := seed
	for began := time.Now(); time.Since(began) < limit; seed++ {
		if b.hunter.maxRuns > 0 && seed-first == b.hunter.maxRuns {
			return fmt.Errorf("%s: not found in %d runs of %s", b.name, b.hunter.maxRuns, b.hunter.test)
		}
		settings := fmt.Sprintf(b.hunter.env, seed)
		cmd := exec.Command(filepath.Join(dir, filepath.Base(b.hunter.pkg)), "-test.failfast", "-test.run", b.hunter.test)
		cmd.Dir = b.hunter.pkg
		cmd.Env = slices.Concat(os.Environ(), strings.Fields(settings), []string{"PLANTED_BUG=" + b.name, "BRIGADE_BIN=" + filepath.Join(dir, "brigade")})
		out, failed := cmd.CombinedOutput()
		if err := os.WriteFile(log, out, 0o644); err != nil {
			return err
		}
		if failed == nil {
			continue
		}
		finding, took := b.hunter.finding.Find(out), time.Since(began).Round(time.Second)
		if finding == nil {
			return fmt.Errorf("%s: the test failed without a finding, see %s: %w", b.name, log, failed)
		}
		played := ""
		if b.hunter.pkg == sequences.pkg {
			played = sequencesPlayed(out, first)
		}
		fmt.Printf("%s: found after %v%s with %s\n    %.300s\n", b.name, took, played, settings,
			strings.Join(strings.Fields(string(finding)), " "))
		if took <= limit {
			return nil
		}
	}
	return fmt.Errorf("%s: not found within %v", b.name, limit)
}
