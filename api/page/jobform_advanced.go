package page

import (
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
)

// advancedKeys returns the job keys that a goal has under Advanced, in order. Together with the prices,
// they make at most 30 fields. All other keys are edited as YAML.
func advancedKeys(goalName string) []string {
	const (
		patterns    = "filter.include filter.exclude "
		someBuckets = "buckets.include buckets.exclude buckets.rename "
		speed       = "limits.bandwidth limits.requests placement.nodes "
		deletions   = "delete.max delete.max_share delete.allowance "
		sourceKeys  = "source.access_key source.secret_key "
		credentials = sourceKeys + "destination.access_key destination.secret_key "
	)
	return strings.Fields(map[string]string{
		"migrate": patterns + someBuckets + "buckets.settings preserve.tags preserve.acl " + speed +
			"watch.source window " + deletions + "migration.keep_newer migration.check " + credentials,
		"copy": patterns + "filter.since buckets.all buckets.settings versions preserve.acl " + speed +
			"schedule.cron schedule.zone watch.source window delete.mode " + deletions + credentials,
		"download": patterns + "filter.keys_required limits.host_connections limits.host_requests " + speed +
			"schedule.cron schedule.zone window " + credentials,
		"sync": patterns + "buckets.all buckets.exclude buckets.settings versions preserve.acl " + speed +
			"watch.interval watch.max_lag window " + deletions + "delete.trash update " + credentials,
		"move": patterns + "filter.min_age preserve.acl " + speed + "schedule.every watch.source window " +
			"move.enabled move.min_age move.accept_loss move.overwrite backup_dir " + credentials,
		"verify": patterns + "filter.since verify_until buckets.all " + someBuckets + "preserve.tags " + speed +
			"schedule.every " + credentials,
		"list": patterns + "filter.since filter.min_size filter.max_size limits.requests placement.nodes " +
			"schedule.every " + sourceKeys,
	}[goalName])
}

// isOnlyForBuckets reports whether a key needs no control, because it is unset, and has no effect on
// the directories that the job names.
func (f *jobForm) isOnlyForBuckets(key string) bool {
	if f.values[key] != "" || f.errs[key] != "" {
		return false
	}
	switch key {
	case "buckets.create":
		return f.isDirectory("destination")
	case "buckets.all", "buckets.include", "buckets.exclude", "buckets.rename":
		return f.isDirectory("source") && f.isDirectory("destination")
	case "buckets.settings", "versions", "migration.users":
		return f.isDirectory("source")
	}
	return false
}

// groupTitle returns the title of the section under Advanced that a key belongs to.
func (f *jobForm) groupTitle(key string) string {
	switch section, _, _ := strings.Cut(key, "."); section {
	case "filter", "verify_until":
		return f.t("Filters")
	case "buckets":
		return f.t("Buckets")
	case "versions", "preserve":
		return f.t("Metadata and versions")
	case "limits", "placement":
		return f.t("Speed and placement")
	case "schedule", "watch", "window":
		return f.t("Schedule and watching")
	case "delete", "move", "update", "backup_dir":
		return f.t("Deleting and overwriting")
	case "migration":
		return f.t("Cutover")
	}
	return f.t("Credentials for URLs without a remote")
}

// advanced returns the sections under Advanced.
func (f *jobForm) advanced(g goal) (sections []*formSection) {
	labels := f.keyLabels()
	for _, key := range advancedKeys(g.Name) {
		k, ok := f.key(key)
		if !ok || f.isOnlyForBuckets(key) {
			continue
		}
		title := f.groupTitle(key)
		if len(sections) == 0 || sections[len(sections)-1].Title != title {
			sections = append(sections, &formSection{Title: title, Folded: true})
		}
		last := sections[len(sections)-1]
		last.Fields = append(last.Fields, f.field(k, labels[key]))
	}
	if f.id == "" {
		sections = append(sections, f.priceSection())
	}
	return sections
}

// otherKeys is the part of the form for the keys that the goal has no field for. Their values travel in
// hidden fields.
type otherKeys struct {
	Set    []keyValue   // the keys whose values the user would not expect, with secrets masked
	Fields *formSection // a field for each key that has an error, or that a link points to
}

// keyValue is a job key and the lines of its value.
type keyValue struct {
	Key   string
	Lines []string
}

// Count returns the number of keys that are shown.
func (o *otherKeys) Count() int { return len(o.Set) + len(o.Fields.Fields) }

// otherKeys describes the keys that have no field in the given sections. masked holds the form's values.
func (f *jobForm) otherKeys(g goal, placed []*formSection, masked map[string]string) *otherKeys {
	hasField := map[string]bool{}
	for _, s := range placed {
		for _, field := range s.Fields {
			hasField[field.Name] = true
		}
	}
	others, labels := &otherKeys{Fields: &formSection{}}, f.keyLabels()
	for _, k := range f.keys {
		value := masked[k.Key]
		switch {
		case k.Help == "", hasField[k.Key]: // Only programs set a key that has no help.
		case f.errs[k.Key] != "", k.Key == f.focus:
			others.Fields.Fields = append(others.Fields.Fields, f.field(k, labels[k.Key]))
		case value != g.values[k.Key] && !f.isDefault(k, value):
			others.Set = append(others.Set, keyValue{k.Key, slices.Collect(strings.SplitSeq(value, "\n"))})
		}
	}
	return others
}

// isDefault reports whether a value means the same as an unset key. A stored job spells out some of its
// defaults, and has its sizes in bytes.
func (f *jobForm) isDefault(k client.JobKey, value string) bool {
	byDefault := f.defaultOf(k)
	if value == "" || value == byDefault {
		return true
	}
	size, err := humanize.ParseBytes(byDefault)
	if err != nil {
		return false
	}
	given, err := humanize.ParseBytes(value)
	return err == nil && given == size
}
