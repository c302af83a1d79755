package conf

import (
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// PresetMigrate is the value of preset that selects everything that both sides support.
const PresetMigrate = "migrate"

// wholeServer matches a remote or a store URL that names no bucket. A name with one letter is a
// Windows drive.
var wholeServer = lazyre.New(`^[\pL\pN_.-]{2,}:(/?|///?(\?.*)?)$`)

var fileScheme = lazyre.New(`(?i)^file:`)

// scheme matches the start of a URL or of a reference to a remote.
var scheme = lazyre.New(`^[\pL\pN_.+-]{2,}:`)

// isPath reports whether a source or destination is on a file system.
func isPath(location string) bool {
	return location != "" && (fileScheme.MatchString(location) || !scheme.MatchString(location))
}

// PresetSourceOptions returns the URL options, as NAME=VALUE, that the preset gives to the source of a
// migration between directories.
func PresetSourceOptions() []string { return []string{"links=keep", "empty_dirs=true"} }

// defaultSourceOption sets an option of the source's URL, unless the URL or a flag has it.
func (j *Job) defaultSourceOption(name, value string) {
	_, query, _ := strings.Cut(j.Source.URL, "?")
	if strings.Contains("&"+query, "&"+name+"=") || j.SourceOptions[name] != "" {
		return
	}
	options := map[string]string{name: value}
	maps.Copy(options, j.SourceOptions)
	j.SourceOptions = options
	j.presetOptions = append(slices.Clip(j.presetOptions), name)
}

// applyPreset gives the keys that were not set explicitly the values of the job's preset. Only those
// values are stored, so a stored job does not change if a later release changes the preset. See also
// presetAdditions.
func (j *Job) applyPreset() error { return j.expandPreset(Fields{}) }

// Preset returns the value that the job's preset gives to each key, or would if the key were not set.
// It ignores invalid values.
func (f Fields) Preset() Fields {
	j, _ := f.job()
	values := Fields{}
	_ = j.expandPreset(values) // Check reports the error.
	return values
}

// expandPreset is applyPreset, and adds the preset's values to offered even if the job overrides them.
func (j *Job) expandPreset(offered Fields) error {
	if j.Preset != PresetMigrate || j.Type == fsm.TypeList {
		return nil
	}
	always := func() bool { return true }
	copies := func() bool { return j.Type == fsm.TypeCopy }
	files := isPath(j.Source.URL) && isPath(j.Destination.URL)
	copiesFiles := func() bool { return copies() && files }
	configures := func() bool { return copies() && j.Buckets.Create && !files }
	if files {
		for _, option := range PresetSourceOptions() {
			name, value, _ := strings.Cut(option, "=")
			j.defaultSourceOption(name, value)
		}
	}
	// A directory has no histories, so the keys that exclude them cost it nothing.
	excludesHistories := slices.ContainsFunc(j.historyConflicts(), func(c conflict) bool { return c.set })
	waivesHistories := excludesHistories && isPath(j.Source.URL)
	asksRefresh := j.Written("preserve.refresh") && j.Preserve.Refresh
	at := position{origin: "preset " + j.Preset}
	for _, d := range []struct {
		key, value string
		applies    func() bool // called after the earlier keys have been set
	}{
		{"unsupported", fsm.UnsupportedSkip, always},
		{"buckets.all", "true", func() bool { return wholeServer.MatchString(j.Source.URL) && !fileScheme.MatchString(j.Source.URL) }},
		{"buckets.create", "true", copies},
		{"buckets.settings", settingsAll, func() bool { return copies() && j.Buckets.Create }},
		{"buckets.late_settings", fsm.LateAtCutover, copies},
		{"buckets.existing", fsm.Ask, configures},
		{"buckets.changed_rules", fsm.Ask, configures},
		{"buckets.retained", fsm.Ask, configures},
		{"versions", fsm.VersionsAll, func() bool { return j.At == 0 && !waivesHistories }},
		{"preserve.object_lock", "true", func() bool { return j.Versions == fsm.VersionsAll }},
		{"migration.hide_newer", "true", func() bool { return copies() && j.Versions == fsm.VersionsAll }},
		{"preserve.tags", "true", copies},
		{"preserve.redirects", "true", copies},
		{"preserve.refresh", "true", copies},
		{"preserve.owner", "true", copiesFiles},
		{"preserve.hard_links", "true", copiesFiles},
		{"preserve.xattrs", "true", copiesFiles},
		{"preserve.dir_times", "true", copiesFiles},
		{"migration.keep_newer", "true", copies},
		{"migration.check", "true", copies},
		{"migration.same_objects", "true", copies},
		{"migration.defer_tags", "true", func() bool { return copies() && !files && !asksRefresh }},
		{"delete.mode", DeleteApply, copies},
		{"delete.prune_dirs", "true", func() bool { return j.Delete.Mode != "" }},
		{"delete.strict", "true", func() bool { return j.Delete.Mode != "" && j.choseDefaultLimits() }},
	} {
		if !d.applies() {
			continue
		}
		offered[d.key] = d.value
		if j.Written(d.key) {
			continue
		}
		if err := j.set(d.key, at, value{at: at, kind: scalar, text: d.value}); err != nil {
			return err
		}
	}
	return nil
}

// presetMigration returns the keys under migration that only the preset has turned on.
func (j *Job) presetMigration() (paths []string) {
	for _, path := range []string{
		"migration.hide_newer", "migration.keep_newer", "migration.check", "migration.same_objects", "migration.defer_tags",
	} {
		if j.written[path].origin == "preset "+PresetMigrate {
			paths = append(paths, path)
		}
	}
	return paths
}

// WithoutPresetMigration returns the job's migration keys without those of presetMigration.
func (j *Job) WithoutPresetMigration() fsm.MigrationSpec {
	own := func(path string) bool { return !slices.Contains(j.presetMigration(), path) }
	return fsm.MigrationSpec{
		KeepNewer: j.Migration.KeepNewer && own("migration.keep_newer"), Check: j.Migration.Check && own("migration.check"),
		AllowEmpty: j.Migration.AllowEmpty, AllowLostACLs: j.Migration.AllowLostACLs,
		HideNewer:   j.Migration.HideNewer && own("migration.hide_newer"),
		SameObjects: j.Migration.SameObjects && own("migration.same_objects"),
		DeferTags:   j.Migration.DeferTags && own("migration.defer_tags"),

		Users: j.Migration.Users, UsersExclude: j.Migration.UsersExclude,
		UsersRevoked: j.Migration.UsersRevoked, UsersOtherBuckets: j.Migration.UsersOtherBuckets,
		UsersRootKeys: j.Migration.UsersRootKeys, UsersRevive: j.Migration.UsersRevive, Revive: j.Migration.Revive,
	}
}

// presetQuestions returns the keys under buckets that only the preset has set to ask.
func (j *Job) presetQuestions() []string {
	return slices.DeleteFunc([]string{"buckets.existing", "buckets.changed_rules", "buckets.retained"}, func(path string) bool {
		return j.written[path].origin != "preset "+PresetMigrate
	})
}

// DropPresetQuestions resets the keys of presetQuestions in b.
func (j *Job) DropPresetQuestions(b *fsm.BucketsSpec) {
	fields := map[string]*string{
		"buckets.existing": &b.Existing, "buckets.changed_rules": &b.ChangedRules, "buckets.retained": &b.Retained,
	}
	for _, path := range j.presetQuestions() {
		*fields[path] = ""
	}
}
