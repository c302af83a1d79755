package page

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
)

// keyGroup is a section of the job form.
type keyGroup struct {
	title  string
	folded bool
	keys   string // job keys, separated by spaces; a final * matches the rest of a key
}

// keyGroups returns the sections in order. A key goes into the first one that matches it, so a new
// key appears in the form without a change here.
func (f *jobForm) keyGroups() []keyGroup {
	return []keyGroup{
		{f.t("What to copy"), false, "source.url destination.url id preset buckets.all filter.include filter.exclude versions delete.mode"},
		{f.t("When and how fast"), false, "watch.source schedule.every limits.*"},
		{f.t("More filters"), true, "filter.* at"},
		{f.t("Buckets"), true, "buckets.*"},
		{f.t("Schedule and watching"), true, "schedule.* watch.* window stop_after.*"},
		{f.t("Placement and priority"), true, "placement.* priority"},
		{f.t("Deleting and overwriting"), true, "delete.* move.* update backup_dir"},
		{f.t("Job type and verification"), true, "type compare verify*"},
		{f.t("Metadata"), true, "preserve.*"},
		{f.t("Credentials for URLs without a remote"), true, "source.* destination.*"},
		{f.t("Other options"), true, "*"},
	}
}

// keyLabels returns the labels of the common keys. Other keys are labeled with their paths.
func (f *jobForm) keyLabels() map[string]string {
	return map[string]string{
		"source.url": f.t("Source"), "destination.url": f.t("Destination"), "id": f.t("Name"), "buckets.all": f.t("All buckets"),
		"filter.include": f.t("Include"), "filter.exclude": f.t("Exclude"), "versions": f.t("Versions"),
		"delete.mode": f.t("Deletions"), "watch.source": f.t("Watch for changes"), "schedule.every": f.t("Repeat every"),
		"limits.bandwidth": f.t("Bandwidth limit"), "limits.requests": f.t("Request limit"), "preset": f.t("Preset"),
	}
}

func (f *jobForm) sections() (sections []*formSection) {
	labels, placed := f.keyLabels(), map[string]bool{}
	for _, g := range f.keyGroups() {
		s := &formSection{Title: g.title, Folded: g.folded}
		for pattern := range strings.FieldsSeq(g.keys) {
			prefix, wild := strings.CutSuffix(pattern, "*")
			for _, k := range f.keys {
				if k.Help != "" && !placed[k.Key] && (k.Key == pattern || wild && strings.HasPrefix(k.Key, prefix)) {
					placed[k.Key] = true
					s.Fields = append(s.Fields, f.field(k, labels[k.Key]))
				}
			}
		}
		sections = append(sections, s)
	}
	if f.id == "" {
		sections = slices.Insert(sections, 2, f.priceSection())
	}
	return sections
}

func (f *jobForm) field(k client.JobKey, label string) *formField {
	field := &formField{
		Name: k.Key, Label: label, Help: k.Help, Default: k.Default, Choices: k.Choices,
		Lines: k.List, Secret: k.Secret, ReadOnly: k.Key == "id" && f.id != "", Focus: k.Key == f.focus,
	}
	field.Example, _, _ = strings.Cut(k.Example, "\n")
	if side, ok := strings.CutSuffix(k.Key, ".url"); ok {
		field.Browse, field.Default = side, ""
	}
	if k.List {
		field.Help += " " + f.t("One per line.")
	}
	return field
}

// showFields shows the form itself.
func (f *jobForm) showFields() error {
	sections, hidden := f.sections(), f.hidden()
	for _, s := range sections {
		for _, field := range s.Fields {
			field.Value, field.Error = hidden[field.Name], f.errs[field.Name]
			s.Open = s.Open || field.Value != f.base[field.Name]
			delete(hidden, field.Name)
		}
	}
	focusFirstError(sections)
	return f.showStep("jobform.html", hidden, map[string]any{"Sections": sections, "Unplanned": f.unplanned})
}
