// Command planted tests the tests: it plants bugs in the program, and fails unless chaos or the random sequences find each within ten minutes.
// The source stays as it is. All patches go into one build through an overlay, and PLANTED_BUG switches one on.
//
// It runs at the root of the repository. Arguments name the bugs to hunt; without any it hunts all.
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
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const limit = 10 * time.Minute

// hunter is a test that draws its faults from a seed.
type hunter struct {
	pkg, test string
	env       string // with a place for the seed
	finding   *regexp.Regexp
}

var (
	chaos     = hunter{"test/chaos", "TestChaos", "CHAOS_MINUTES=2 CHAOS_SEED=%d", regexp.MustCompile(`FINDING: .*\n.*`)}
	sequences = hunter{"test/oracle/play", "TestSequences", "ORACLE_N=100 ORACLE_SEED=%d00", regexp.MustCompile(`.*\n +but .*`)}
)

func main() {
	seed, parallel := flag.Int("seed", 1, "the first seed"), flag.Int("parallel", 3, "bugs that are hunted at once")
	flag.Parse()
	if err := run(flag.Args(), *seed, *parallel); err != nil {
		fmt.Fprintln(os.Stderr, "planted:", err)
		os.Exit(1)
	}
}

func run(names []string, seed, parallel int) error {
	wanted := slices.DeleteFunc(slices.Clone(bugs), func(b bug) bool { return len(names) > 0 && !slices.Contains(names, b.name) })
	if len(wanted) < len(names) {
		return fmt.Errorf("not all of %q are in test/planted/bugs.go", names)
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

// patch returns the files that differ from the source, by path.
func patch() (map[string]string, error) {
	files := map[string]string{}
	for _, b := range bugs {
		if files[b.file] == "" {
			text, err := os.ReadFile(b.file)
			if err != nil {
				return nil, err
			}
			files[b.file] = string(text)
		}
		if n := strings.Count(files[b.file], b.before); n != 1 {
			return nil, fmt.Errorf("%s: %q is in %s %d times; bring the patch up to date", b.name, b.before, b.file, n)
		}
		files[b.file] = strings.Replace(files[b.file], b.before, strings.ReplaceAll(b.after, "BUG", fmt.Sprintf("(plantedBug == %q)", b.name)), 1)
		pkg := filepath.Dir(b.file)
		files[filepath.Join(pkg, "plantedbug.go")] = "package " + filepath.Base(pkg) + `; import "os"; var plantedBug = os.Getenv("PLANTED_BUG")`
	}
	return files, nil
}

// build makes the program and the hunters in dir. These get the bugs too, as they would get real ones.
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
	text, _ := json.Marshal(map[string]any{"Replace": replace}) // strings always can be
	if err = errors.Join(err, os.WriteFile(overlay, text, 0o644)); err != nil {
		return err
	}
	verbs := map[string][]string{"cmd/brigade": {"build"}}
	for _, b := range wanted {
		verbs[b.hunter.pkg] = []string{"test", "-c", "-vet=off"}
	}
	for pkg, args := range verbs {
		args = append(args, "-overlay", overlay, "-ldflags=-s -w", "-o", filepath.Join(dir, filepath.Base(pkg)), "./"+pkg)
		if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w\n%s", pkg, err, out)
		}
	}
	return nil
}

// hunt plays one seed after the other until there is a finding, and prints it.
func hunt(dir string, b bug, seed int) error {
	log := filepath.Join(dir, b.name+".log")
	for began := time.Now(); time.Since(began) < limit; seed++ {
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
		fmt.Printf("%s: found after %v with %s\n    %.300s\n", b.name, took, settings, strings.Join(strings.Fields(string(finding)), " "))
		if took <= limit {
			return nil
		}
	}
	return fmt.Errorf("%s: not found within %v", b.name, limit)
}
