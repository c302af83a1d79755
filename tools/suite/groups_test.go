package main

import (
	"slices"
	"testing"
)

func ownPackages(t *testing.T) []*pkg {
	t.Helper()
	t.Chdir("../..")
	all, err := listPackages(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func dirsOf(packages []*pkg) (dirs []string) {
	for _, p := range packages {
		dirs = append(dirs, p.dir)
	}
	return dirs
}

// A renamed package or test would otherwise leave make test without a word.
func TestTablesNameExistingTests(t *testing.T) {
	all := ownPackages(t)
	dirs := dirsOf(all)
	for _, dir := range slices.Concat(longOnly, slowFirst, noRace) {
		if !slices.Contains(dirs, dir) {
			t.Errorf("package %s is listed, but has no tests", dir)
		}
	}
	for dir, names := range mainJob {
		i := slices.Index(dirs, dir)
		if i < 0 || !all[i].runsProgram() {
			t.Errorf("package %s is in mainJob, but does not run the program", dir)
			continue
		}
		for _, name := range names {
			if !slices.Contains(find(testName, all[i].sources), name) {
				t.Errorf("package %s has no test %s", dir, name)
			}
		}
	}
}

func TestLongSuiteRunsEveryPackageOnce(t *testing.T) {
	all := ownPackages(t)
	var got []string
	for _, g := range longGroups(all, true) {
		if !slices.Contains(g.flags, "-run") {
			got = append(got, dirsOf(g.packages)...)
		}
	}
	slices.Sort(got)
	if want := slices.Sorted(slices.Values(dirsOf(all))); !slices.Equal(got, want) {
		t.Errorf("the long suite runs %q, want %q", got, want)
	}
}

func TestAffectedPackages(t *testing.T) {
	all := ownPackages(t)
	for _, c := range []struct {
		file        string
		has, hasNot []string
	}{
		{"go.mod", []string{"clip", "test/e2e"}, nil},
		{"fsm/state.go", []string{"fsm", "scheduler", "test/cluster", "test"}, []string{"clip", "transfer/filter"}},
		{"fsm/state_test.go", []string{"fsm"}, []string{"scheduler", "test/cluster"}},
		{"internal/helptext/zh.tsv", []string{"cmd/internal/tree/reference"}, []string{"fsm"}},
		{"docs/guides/cutover.md", []string{"cmd/internal/ctl", "test"}, []string{"scheduler", "cluster"}},
		{"test/testdata/released/36368a0/alone.hashes", []string{"test/released", "api"}, []string{"fsm"}},
	} {
		got := dirsOf(affected(all, []string{c.file}))
		chosen := func(dir string) bool { return slices.Contains(got, dir) }
		if slices.ContainsFunc(c.hasNot, chosen) || slices.ContainsFunc(c.has, func(dir string) bool { return !chosen(dir) }) {
			t.Errorf("affected(%s) = %q, want %q and none of %q", c.file, got, c.has, c.hasNot)
		}
	}
	if got := affected(all, nil); len(got) > 0 {
		t.Errorf("affected() without changes = %q, want none", dirsOf(got))
	}
}
