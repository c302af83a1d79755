// Command suite runs Brigade's test suites for make. It divides the packages into groups, runs one
// "go test" for each group at the same time, shows their progress, and ends with a summary.
//
// Usage, from the root of the repository:
//
//	suite short        the tests of make test
//	suite changed REV  those of them that the changes since REV can affect
//	suite long         the tests that make test-all adds
//	suite figures      the tests with speed targets, which are then enforced
//
// groups.go defines the contents of each suite.
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"hash/fnv"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, flag.Arg(0), flag.Arg(1))
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, suite, revision string) error {
	began := time.Now()
	all, err := listPackages(ctx)
	if err != nil {
		return err
	}
	report := &report{out: os.Stdout, noSkips: os.Getenv("CI") == "true"}
	var groups []group
	switch suite {
	case "short":
		groups = shortGroups(all)
	case "changed":
		files, err := changedFiles(ctx, revision)
		if err != nil {
			return err
		}
		groups = shortGroups(affected(all, files))
	case "long":
		race := hasCCompiler()
		if !race {
			report.add(result{Outcome: skipped, Test: "the race detector", Reason: "missing requirement: a C compiler (packages gcc and libc6-dev)"})
		}
		groups = longGroups(all, race)
	case "figures":
		groups = figureGroups(all)
	default:
		return errors.New("usage: suite short | changed REV | long | figures")
	}
	groups = slices.DeleteFunc(groups, func(g group) bool { return len(g.packages) == 0 })
	if len(groups) == 0 {
		fmt.Println("no test of make test is affected")
		return nil
	}
	err = runGroups(ctx, groups, report)
	return errors.Join(err, report.summarize(time.Since(began)))
}

// hasCCompiler reports whether the race detector can be built.
func hasCCompiler() bool {
	cc, err := exec.Command("go", "env", "CC").Output()
	if err != nil {
		return false
	}
	cmd := exec.Command("sh", "-c", "echo '#include <stdlib.h>' | "+string(bytes.TrimSpace(cc))+" -E -")
	return cmd.Run() == nil
}

// runGroups compiles everything first, so that no test competes with the compiler for the CPU.
func runGroups(ctx context.Context, groups []group, r *report) error {
	programDir, err := makeSharedDir("")
	if err != nil {
		return err
	}
	defer os.RemoveAll(programDir)
	scratch, err := makeSharedDir(scratchParent())
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)

	for _, g := range groups {
		r.packages += len(g.packages)
		fmt.Printf("compiling %d packages: %s\n", len(g.packages), g.name)
		if err := g.compile(ctx); err != nil {
			return fmt.Errorf("compile %s: %w", g.name, err)
		}
	}
	env := []string{"BRIGADE_SCRATCH=" + scratch}
	if os.Getenv("RAPID_SEED") == "" {
		env = append(env, "RAPID_SEED="+rapidSeed())
	}
	if slices.ContainsFunc(groups, func(g group) bool { return g.runsProgram }) {
		program, err := binary.Find(programDir)
		if err != nil {
			return err
		}
		env = append(env, "BRIGADE_BIN="+program)
	}
	errs := make([]error, len(groups))
	var first, running sync.WaitGroup
	for i, g := range groups {
		if g.first {
			first.Go(func() { errs[i] = g.run(ctx, env, scratch, r) })
		}
	}
	for i, g := range groups {
		if g.first {
			continue
		}
		running.Go(func() {
			if g.nice == 0 {
				first.Wait()
			}
			errs[i] = g.run(ctx, env, scratch, r)
		})
	}
	first.Wait()
	running.Wait()
	return errors.Join(errs...)
}

// rapidSeed returns the seed of the property tests, which like all others follows from TEST_SEED.
func rapidSeed() string {
	h := fnv.New32a()
	h.Write([]byte(os.Getenv("TEST_SEED")))
	return fmt.Sprint(h.Sum32())
}

// makeSharedDir creates a temporary directory that other users can read, because some tests run the
// program as another user.
func makeSharedDir(parent string) (string, error) {
	dir, err := os.MkdirTemp(parent, "suite.")
	if err != nil {
		return "", err
	}
	return dir, os.Chmod(dir, 0o755)
}

// scratchParent returns a directory in memory, or "" if there is none or the user has set TMPDIR.
// Creating and syncing small files on a disk takes a third of a cluster test's CPU time.
func scratchParent() string {
	if os.Getenv("TMPDIR") != "" {
		return ""
	}
	return memoryDir()
}
