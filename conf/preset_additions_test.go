package conf

import (
	"slices"
	"strings"
	"testing"
)

// TestNewDefaultsAreListed fails if the preset gains a default that would make stored jobs look changed.
func TestNewDefaultsAreListed(t *testing.T) {
	known := strings.Fields(`unsupported buckets.all buckets.create buckets.settings buckets.late_settings versions
		preserve.object_lock preserve.tags preserve.redirects preserve.refresh delete.mode delete.prune_dirs`) // 0.7.0
	for _, addition := range presetAdditions {
		for key := range addition.keys {
			known = append(known, key)
		}
	}
	for _, ends := range [][2]string{{"old:", "new:"}, {"/old", "/new"}} {
		for key := range (Fields{"preset": PresetMigrate, "source.url": ends[0], "destination.url": ends[1]}).Preset() {
			if !slices.Contains(known, key) {
				t.Errorf("the preset sets %s, want it in presetAdditions", key)
			}
		}
	}
}

func TestWithoutNewDefaults(t *testing.T) {
	type result struct{ check, owner, links bool }
	for _, test := range []struct {
		name, set string
		stored    []string // the keys and options of the stored job
		want      result
	}{
		{"stored by 0.7.0", "priority=0", nil, result{}},
		{"stored during an upgrade", "priority=0", []string{"links"}, result{owner: true, links: true}},
		{"stored with an opt-out", "priority=0", []string{"migration.keep_newer", "preserve.xattrs"}, result{true, true, true}},
		{"a new key is set", "migration.check=true", nil, result{check: true}},
		{"a key has always been set", "preserve.owner=true", []string{"preserve.owner"}, result{owner: true}},
	} {
		j := presetJob(t, "/old", "destination.url=/new", "preset=migrate", test.set)
		has := func(name string) bool { return slices.Contains(test.stored, name) }
		earlier, err := j.WithoutNewDefaults(has, has)
		if err != nil {
			t.Fatal(err)
		}
		got := result{earlier.Migration.Check, earlier.Preserve.Owner, earlier.SourceOptions["links"] != ""}
		if got != test.want {
			t.Errorf("%s: WithoutNewDefaults() leaves %+v, want %+v", test.name, got, test.want)
		}
		if j.SourceOptions["links"] == "" {
			t.Errorf("%s: WithoutNewDefaults() modified the job, want it unchanged", test.name)
		}
	}
}
