//go:build integration

package play

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
)

// coverageSeeds is the number of seeds, from 1 on, that must cover every pair of features.
const coverageSeeds = 400

// featuresOf names the features that a run with these options uses.
func featuresOf(o Options) []string {
	var features []string
	for _, option := range []Option{Delete, Trash, Backup, Update, List, StopAfter, PlaceLabels, PlaceNodes} {
		if o.has(option) {
			features = append(features, string(option))
		}
	}
	for _, option := range []Option{DeleteExcluded, PruneDirs} {
		if o.has(Delete) && o.has(option) {
			features = append(features, string(option))
		}
	}
	if o.has(Include) || o.has(Exclude) {
		features = append(features, "patterns")
	}
	if o.has(Since) {
		features = append(features, o.get(Since))
	}
	return features
}

func TestDrawCoversEveryPairOfOptions(t *testing.T) {
	covered := map[string]bool{}
	name := func(byNode bool, a, b string) string { return fmt.Sprintf("%s with %s (on a node: %v)", a, b, byNode) }
	for seed := range uint64(coverageSeeds) {
		s, options := Draw(seed+1), Options{}
		for _, step := range s.Steps {
			if step.Do == Set {
				options[step.Option] = step.Values
			}
			features := featuresOf(options)
			if options.conflict() { // A rejected run does not exercise its other options.
				features = []string{string(Delete), string(List)}
			}
			for _, a := range features {
				for _, b := range features {
					if step.Do == Run || step.Do == Next {
						covered[name(s.ByNode, a, b)] = true
					}
				}
			}
		}
	}
	all := []string{
		relative, absolute, "patterns", string(Delete), string(Trash), string(Backup), string(Update), string(List),
		string(StopAfter), string(PlaceLabels), string(PlaceNodes), string(DeleteExcluded), string(PruneDirs),
	}
	for _, byNode := range []bool{false, true} {
		for i, a := range all {
			for _, b := range all[max(i+1, 2):] { // A job has only one kind of since.
				needsDelete := b == string(DeleteExcluded) || b == string(PruneDirs)
				if !covered[name(byNode, a, b)] && !(a == string(List) && needsDelete) {
					t.Errorf("Draw(1) to Draw(%d) have no run of %s, want at least one",
						coverageSeeds, name(byNode, a, b))
				}
			}
		}
	}
}

func TestDrawCoversEveryLimit(t *testing.T) {
	var steps []Step
	for seed := range uint64(coverageSeeds) {
		steps = append(steps, Draw(seed+1).Steps...)
	}
	for _, option := range slices.Concat(limitOptions, dialectOptions, toolOptions, []Option{LogFiles}) {
		if !slices.ContainsFunc(steps, func(s Step) bool { return s.Option == option && len(s.Values) > 0 }) {
			t.Errorf("Draw(1) to Draw(%d) never set %s, want at least once", coverageSeeds, option)
		}
	}
}

func TestDrawCoversEveryDeed(t *testing.T) {
	var steps []Step
	for seed := range uint64(coverageSeeds) {
		steps = append(steps, Draw(seed+1).Steps...)
	}
	for _, deed := range []Deed{Rename, Swap, Newer, Grow, Rewrite, Vanish, Age, Next} {
		if !slices.ContainsFunc(steps, func(s Step) bool { return s.Do == deed }) {
			t.Errorf("Draw(1) to Draw(%d) have no step %q, want at least one", coverageSeeds, deed)
		}
	}
}

func TestDrawDependsOnlyOnTheSeed(t *testing.T) {
	for seed := range uint64(coverageSeeds) {
		if a, b := Draw(seed), Draw(seed); !reflect.DeepEqual(a, b) {
			t.Fatalf("Draw(%d) = %v, want the same as before: %v", seed, b, a)
		}
	}
}
