package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/build"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// selector is the file that is added to a package to select its active mutant.
const selector = `package %s

import (
	mutantOS "os"
	mutantStrconv "strconv"
)

var activeMutant, _ = mutantStrconv.Atoi(mutantOS.Getenv("ACTIVE_MUTANT"))
`

// A mutant can make a test hang. It counts as caught once the tests have taken maxSlowdown times their
// normal duration, plus timeoutMargin.
const (
	maxSlowdown   = 4
	timeoutMargin = 3 * time.Second
)

// allTests is the pattern that selects every test.
const allTests = "."

var testFunction = regexp.MustCompile(`(?m)^func (Test\w+)\(`)

// suite is the test binary of one package, with mutants compiled in.
type suite struct {
	pkg       *build.Package
	scratch   string                   // directory for the binary and all temporary files
	durations map[string]time.Duration // of the tests without a mutant, by pattern
}

// testPackage tries mutants of the package in dir, and prints those that survive.
func testPackage(ctx context.Context, o options, dir string, mutants []mutant, out io.Writer) (caught int, err error) {
	s := suite{durations: map[string]time.Duration{}}
	s.pkg, err = build.ImportDir(dir, 0)
	if err != nil {
		return 0, err
	}
	s.scratch, err = os.MkdirTemp("", "mutate")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(s.scratch)
	if err := s.compile(ctx, mutants); err != nil {
		return 0, err
	}
	for i, m := range mutants {
		patterns, err := s.patterns(o, m.position.Filename)
		if err != nil {
			return 0, err
		}
		failed, err := s.catches(ctx, i+1, patterns)
		switch {
		case err != nil:
			return 0, err
		case failed:
			caught++
		default:
			fmt.Fprintln(out, "survived:", m)
		}
	}
	return caught, nil
}

func (s *suite) binary() string { return filepath.Join(s.scratch, "mutants.test") }

func (s *suite) compile(ctx context.Context, mutants []mutant) error {
	sources := map[string][]byte{"active_mutant.go": fmt.Appendf(nil, selector, s.pkg.Name)}
	for _, m := range mutants {
		path := m.position.Filename
		if sources[filepath.Base(path)] != nil {
			continue
		}
		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		sources[filepath.Base(path)] = instrument(path, source, mutants)
	}
	overlay, err := s.writeOverlay(sources)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-o", s.binary())
	cmd.Dir = s.pkg.Dir
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("compile the mutants: %w\n%s", err, output)
	}
	return nil
}

// writeOverlay saves sources, which are keyed by file name, and returns the argument for go's -overlay.
func (s *suite) writeOverlay(sources map[string][]byte) (string, error) {
	replace := map[string]string{}
	for name, source := range sources {
		replace[name] = filepath.Join(s.scratch, name)
		if err := os.WriteFile(replace[name], source, 0o600); err != nil {
			return "", err
		}
	}
	encoded, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(s.scratch, "overlay.json")
	return path, os.WriteFile(path, encoded, 0o600)
}

// patterns returns the selections of tests to try for a mutant of the file at path. The tests that are
// named after the file come first, because they catch most mutants within milliseconds.
func (s *suite) patterns(o options, path string) ([]string, error) {
	if o.run != "" {
		return []string{o.run}, nil
	}
	prefix := strings.TrimSuffix(filepath.Base(path), ".go") + "_"
	var names []string
	for _, file := range append(s.pkg.TestGoFiles, s.pkg.XTestGoFiles...) {
		if !strings.HasPrefix(file, prefix) {
			continue
		}
		source, err := os.ReadFile(filepath.Join(s.pkg.Dir, file))
		if err != nil {
			return nil, err
		}
		for _, match := range testFunction.FindAllStringSubmatch(string(source), -1) {
			names = append(names, match[1])
		}
	}
	var patterns []string
	if len(names) > 0 {
		patterns = append(patterns, "^("+strings.Join(names, "|")+")$")
	}
	if !o.beside {
		patterns = append(patterns, allTests)
	}
	return patterns, nil
}

// catches reports whether any of the selected tests fail with the numbered mutant.
func (s *suite) catches(ctx context.Context, number int, patterns []string) (bool, error) {
	for _, pattern := range patterns {
		normal, err := s.baseline(ctx, pattern)
		if err != nil {
			return false, err
		}
		_, err = s.run(ctx, number, pattern, maxSlowdown*normal+timeoutMargin)
		if _, failed := errors.AsType[*exec.ExitError](err); failed {
			return true, ctx.Err()
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}

// baseline checks once that the selected tests pass without a mutant, and returns their duration.
func (s *suite) baseline(ctx context.Context, pattern string) (time.Duration, error) {
	if _, known := s.durations[pattern]; !known {
		start := time.Now()
		if output, err := s.run(ctx, 0, pattern, time.Hour); err != nil {
			return 0, fmt.Errorf("the tests fail without a mutant: %w\n%s", err, output)
		}
		s.durations[pattern] = time.Since(start)
	}
	return s.durations[pattern], nil
}

func (s *suite) run(ctx context.Context, number int, pattern string, timeout time.Duration) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.binary(), "-test.failfast", "-test.parallel=8", "-test.run", pattern)
	cmd.Dir = s.pkg.Dir
	// A property test that fails would minimize its input, and save it in the checkout.
	cmd.Env = append(os.Environ(), "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=0s")
	cmd.Env = append(cmd.Env, "ACTIVE_MUTANT="+strconv.Itoa(number), "TMPDIR="+s.scratch)
	cmd.WaitDelay = time.Second
	return cmd.CombinedOutput()
}
