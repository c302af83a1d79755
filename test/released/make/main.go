// Command make records a release for the compatibility tests. It builds the program at a commit and
// saves a description of its interfaces. It then uses that program to create node data directories
// and import state directories, in the states that users typically leave them in. Last, it
// replays their Raft logs with the release's state machine, and saves the hash after every command.
//
// It never replaces a recording, so it can add a new scenario to an earlier release.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/released"
)

func main() {
	commit := flag.String("commit", "", "commit of the release")
	flag.Parse()
	if err := run(*commit); err != nil {
		fmt.Fprintln(os.Stderr, "make released:", err)
		os.Exit(1)
	}
}

// release holds the paths used while recording a release.
type release struct {
	program string // its binary
	format  int    // version of its data directories
	tree    string // source tree
	bin     string // directory of the built programs
	out     string // output directory under test/testdata/released
	work    string
}

func run(commit string) (err error) {
	if commit == "" {
		return errors.New("COMMIT is required")
	}
	short, err := output("git", "rev-parse", "--short=7", commit+"^{commit}")
	if err != nil {
		return err
	}
	folder, err := released.Folder()
	if err != nil {
		return err
	}
	listed := slices.IndexFunc(binary.Releases, func(r binary.Release) bool { return strings.HasPrefix(r.Commit, short) })
	if listed < 0 {
		return fmt.Errorf("%s is not a known release; add it to test/binary/releases.go", short)
	}
	known := binary.Releases[listed]
	program, err := binary.Released(known.Commit)
	if err != nil {
		return err
	}
	r := &release{program: program, format: known.Format, out: filepath.Join(folder, known.ShortCommit())}
	// Paths end up in the recorded state, so they must be the same on every machine.
	r.work = "/tmp/brigade-released"
	if err := os.Mkdir(r.work, 0o700); err != nil {
		return fmt.Errorf("%w; remove the directory left by an earlier run", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(r.work)) }()
	r.tree, r.bin = filepath.Join(r.work, "tree"), filepath.Join(r.work, "bin")
	if _, err := output("git", "worktree", "add", "--detach", r.tree, short); err != nil {
		return err
	}
	defer func() {
		_, removed := output("git", "worktree", "remove", "--force", r.tree)
		err = errors.Join(err, removed)
	}()
	if err := errors.Join(r.addTestCode(filepath.Dir(filepath.Dir(filepath.Dir(folder)))), r.recordSurface()); err != nil {
		return err
	}
	if err := r.build("statehash", "./test/released/replay/cmd"); err != nil {
		return err
	}
	var failures error
	for _, s := range scenarios {
		if s.minFormat > r.format {
			continue
		}
		if err := r.record(s); err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", s.name, err))
		}
	}
	return failures
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// addTestCode copies the test code that recording needs from the current tree to the release's.
func (r *release) addTestCode(today string) error {
	const apiSurface = "api/surface_test.go"
	if !exists(filepath.Join(r.tree, apiSurface)) {
		// The current version of this test imports packages that older releases lack, so use the
		// one from 0.5.0.
		if _, err := output("git", "-C", r.tree, "checkout", "574b61c", "--", apiSurface); err != nil {
			return err
		}
	}
	into := filepath.Join(r.tree, "test", "released")
	if err := os.MkdirAll(into, 0o755); err != nil {
		return err
	}
	from := filepath.Join(today, "test", "released")
	_, err := output("cp", "-r", filepath.Join(from, "replay"), filepath.Join(from, "surface.go"), into)
	return err
}

// build builds one of the release's programs.
func (r *release) build(name, pkg string) error {
	path := filepath.Join(r.bin, name)
	_, err := output("env", "CGO_ENABLED=0", "go", "-C", r.tree, "build", "-trimpath", "-o", path, pkg)
	return err
}

// recordSurface runs the release's tests that describe its interfaces.
func (r *release) recordSurface() error {
	surface := filepath.Join(r.out, "surface")
	if exists(surface) {
		return nil
	}
	files, err := output("git", "-C", r.tree, "grep", "--files-with-matches", "^func TestReleased", "api", "cmd")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(surface, 0o755); err != nil {
		return err
	}
	args := []string{"BRIGADE_SURFACE=" + surface, "go", "-C", r.tree, "test", "-count=1", "-vet=off", "-run", "^TestReleased"}
	for file := range strings.FieldsSeq(files) {
		args = append(args, "./"+filepath.Dir(file))
	}
	if _, err := output("env", args...); err != nil {
		return errors.Join(err, os.RemoveAll(surface))
	}
	return nil
}

// scenario produces the contents of one archive.
type scenario struct {
	name      string
	minFormat int // the format of the first release that has the scenario's features
	run       func(s *set) error
}

var scenarios = []scenario{
	{"alone", 1, alone}, {"three", 1, three}, {"recovered", 1, recovered}, {"imports", 1, imports}, {"migration", 3, migration},
	{"guards", 4, nodeGuards}, {"imports-guards", 4, localGuards},
	{"imports-records", 5, localRecords}, {"invited", 5, invited}, {"users", 5, users},
	{"workers", 6, workers},
	{"switch", 6, nodeSwitch}, {"imports-switch", 6, localSwitch},
	{"journal", 6, nodeJournal}, {"imports-journal", 6, localJournal},
	{"protection", 6, nodeProtection}, {"imports-protection", 6, localProtection},
	{"votes", 7, votes}, {"scans", 7, scans}, {"rules", 7, rules}, {"imports-back", 7, goingBack},
	{"links", 8, nodeLinks}, {"imports-links", 8, localLinks}, {"results", 8, results},
	{"imports-removals", 8, removals},
}

// record creates the archive and the trace of a scenario, if they do not exist yet.
func (r *release) record(sc scenario) error {
	base := filepath.Join(r.out, sc.name)
	if !exists(base + ".tar.zst") {
		if err := r.archive(sc, base); err != nil {
			return err
		}
		fmt.Println(sc.name, "recorded")
	}
	if exists(base + ".hashes") {
		return nil
	}
	dir, err := os.MkdirTemp(r.work, "")
	if err != nil {
		return err
	}
	if err := released.Unpack(base+".tar.zst", dir); err != nil {
		return err
	}
	trace, err := output(filepath.Join(r.bin, "statehash"), "-trace", dir)
	if err != nil {
		return err
	}
	return os.WriteFile(base+".hashes", []byte(trace+"\n"), 0o644)
}

// archive runs a scenario and packs the files that it leaves.
func (r *release) archive(sc scenario, base string) error {
	s, err := r.newSet(sc.name)
	if err != nil {
		return err
	}
	if err := errors.Join(sc.run(s), s.store.Close()); err != nil {
		return err
	}
	if err := s.finish(); err != nil {
		return err
	}
	return released.Pack(s.dir, base)
}

// output runs a command and returns what it printed.
func output(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s %s: %w: %s%s", name, strings.Join(args, " "), err, stdout.String(), stderr.String())
	}
	return strings.TrimSpace(stdout.String()), nil
}
