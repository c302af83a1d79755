package conf

import (
	"maps"
	"slices"
)

// presetAddition is a group of defaults that the preset has gained since its first release.
type presetAddition struct {
	keys          map[string]string // the value that each key had before
	sourceOptions []string          // options of the source's URL
}

// presetAdditions lists the defaults that a stored job may lack although its command line is unchanged.
// A release that adds defaults to the preset must list them as a new group.
var presetAdditions = []presetAddition{
	// Release 0.8.0 added these at feature level 4.
	{keys: map[string]string{
		"buckets.existing": "keep", "buckets.changed_rules": "copy", "buckets.retained": "withhold",
		"migration.hide_newer": "false", "migration.keep_newer": "false", "migration.check": "false",
		"migration.same_objects": "false", "migration.defer_tags": "false",
	}},
	// Release 0.8.0 added these at every level, for migrations between directories.
	{
		keys: map[string]string{
			"preserve.owner": "false", "preserve.hard_links": "false", "preserve.xattrs": "false",
			"preserve.dir_times": "false",
		},
		sourceOptions: []string{"links", "empty_dirs"},
	},
}

// WithoutNewDefaults returns a copy of a validated job without the defaults that its preset has gained
// since the job was stored. These are the groups of which the stored job has no key and no option of the
// source's URL. It never changes a value that the user has set.
func (j *Job) WithoutNewDefaults(hasKey, hasOption func(string) bool) (*Job, error) {
	earlier := *j
	earlier.written, earlier.SourceOptions = maps.Clone(j.written), maps.Clone(j.SourceOptions)
	at := position{origin: "preset " + PresetMigrate}
	for _, addition := range presetAdditions {
		keys := slices.DeleteFunc(slices.Collect(maps.Keys(addition.keys)), func(key string) bool {
			return j.written[key].origin != at.origin
		})
		options := slices.DeleteFunc(slices.Clone(addition.sourceOptions), func(name string) bool {
			return !slices.Contains(j.presetOptions, name)
		})
		if slices.ContainsFunc(keys, hasKey) || slices.ContainsFunc(options, hasOption) {
			continue
		}
		for _, key := range keys {
			if err := earlier.set(key, at, value{at: at, kind: scalar, text: addition.keys[key]}); err != nil {
				return nil, err
			}
		}
		for _, name := range options {
			delete(earlier.SourceOptions, name)
		}
	}
	return &earlier, nil
}
