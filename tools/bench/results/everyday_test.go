//go:build integration

package results

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func everydayExample() *Results {
	program := func(name string, seconds float64) *Program {
		return &Program{Name: name, Runs: slices.Repeat([]Run{{Seconds: seconds}}, minRounds)}
	}
	return &Results{Scale: 1, Seed: 7, Workloads: []*Workload{{
		Route: Text{"Up", "上"}, Data: Text{"one", "甲"}, Everyday: true, Targets: []Target{{Program: Fastest, Speed: 0.6}},
		Programs: []*Program{
			program(Brigade, 0.125), program(Previous, 0.01), program(Rclone, 0.2), program(S5cmd, 0.0625), program(MC, 0.1),
			{Name: JuiceFS, Failure: "copied nothing"},
		},
	}}}
}

func TestEverydayTablesShowTheFastestPeer(t *testing.T) {
	v := view{Results: everydayExample()}
	for _, c := range []struct{ got, want string }{
		{v.everyday(), "| Up, one | 125 ms | s5cmd, 62.5 ms | 0.50× |\n"},
		{v.everydayDetails(), "| The fastest | 0.6× | 0.50× | 3 | **Missed** |"},
		{v.everydayDetails(), " -seed 7`"},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("the output lacks %q:\n%s", c.want, c.got)
		}
	}
}

func TestEverydayResultsArePublishedAlone(t *testing.T) {
	r, dir := everydayExample(), t.TempDir()
	pages, err := r.renderEveryday(root)
	if err != nil {
		t.Fatal(err)
	}
	for path := range pages {
		page, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			t.Fatal(err)
		}
		os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755) // WriteFile reports a failure
		if err := os.WriteFile(filepath.Join(dir, path), page, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.Publish(dir); err != nil {
		t.Fatal(err)
	}
	for path, want := range pages {
		if got, _ := os.ReadFile(filepath.Join(dir, path)); string(got) != want {
			t.Errorf("after Publish, %s differs in more than its everyday section:\n%s", path, got)
		}
	}
	for path, want := range map[string]bool{Path: false, EverydayPath: true} {
		if _, err := Load(filepath.Join(dir, path)); (err == nil) != want {
			t.Errorf("after Publish, Load(%s) = %v, want success = %t", path, err, want)
		}
	}
}
