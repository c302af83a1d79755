//go:build integration

package play

import (
	"slices"
	"testing"
)

func TestDrawCombinesLinksWithDeletionsAndBackups(t *testing.T) {
	var seeds []uint64
	covered := map[Option]bool{}
	for seed := range uint64(coverageSeeds) {
		s, options := Draw(seed+1), Options{}
		for _, step := range s.Steps {
			if step.Do == Set {
				options[step.Option] = step.Values
			}
			for option := range options {
				covered[option] = covered[option] || step.Do == Next && options.has(option) && options.has(HardLinks) && options.has(DirTimes)
			}
		}
		if slices.ContainsFunc(s.Steps, func(step Step) bool { return step.Do == Link }) {
			seeds = append(seeds, seed+1)
		}
	}
	t.Logf("seeds with links: %v", seeds)
	for _, option := range []Option{Delete, Trash, Backup, Update, List, Exclude, Since, StopAfter} {
		if !covered[option] {
			t.Errorf("Draw(1) to Draw(%d) never combine %s with links and directory times, want at least once", coverageSeeds, option)
		}
	}
}
