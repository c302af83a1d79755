package page

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// key returns the description of a job key. ok is false if the node that has listed the keys runs an
// earlier release, which lacks it.
func (f *jobForm) key(name string) (k client.JobKey, ok bool) {
	i := slices.IndexFunc(f.keys, func(k client.JobKey) bool { return k.Key == name })
	if i < 0 {
		return k, false
	}
	return f.keys[i], true
}

// keyLabels returns the labels of the keys that a goal has a field for. Other keys are labeled with their paths.
func (f *jobForm) keyLabels() map[string]string {
	maxDeletions := f.t("Most deletions in a pass")
	if f.watches() {
		maxDeletions = f.t("Most deletions in 24 hours")
	}
	return map[string]string{
		"source.url": f.t("Source"), "destination.url": f.t("Destination"), "id": f.t("Job name"),
		"filter.include": f.t("Include"), "filter.exclude": f.t("Exclude"), "filter.since": f.t("Modified since"),
		"filter.min_size": f.t("Minimum size"), "filter.max_size": f.t("Maximum size"),
		"filter.keys_required":    f.t("Fail if a link is dead"),
		"limits.host_connections": f.t("Connections to each host"), "limits.host_requests": f.t("Requests to each host"),
		"filter.min_age": f.t("Minimum age"), "verify_until": f.t("Modified until"),

		"buckets.all": f.t("All buckets"), "buckets.include": f.t("Include buckets"), "buckets.exclude": f.t("Exclude buckets"),
		"buckets.rename": f.t("Rename buckets"), "buckets.create": f.t("Create missing buckets"),
		"buckets.settings": f.t("Bucket settings to copy"),

		"versions": f.t("Versions"), "preserve.tags": f.t("Object tags"), "preserve.acl": f.t("Copy ACLs"),

		"limits.bandwidth": f.t("Bandwidth limit"), "limits.requests": f.t("Request limit"),
		"placement.nodes": f.t("Run only on these nodes"),

		"schedule.every": f.t("Repeat every"), "schedule.cron": f.t("Repeat at fixed times"),
		"schedule.zone": f.t("Time zone"), "window": f.t("Time window"),
		"watch.source": f.t("Watch for changes"), "watch.interval": f.t("Time between passes"),
		"watch.max_lag": f.t("Alert after a lag of"),

		"delete.mode": f.t("Deletions"), "delete.max": maxDeletions,
		"delete.max_share": f.t("Largest share to delete"), "delete.trash": f.t("Trash directory"),
		"delete.allowance": f.t("Deletions allowed regardless of the share"),
		"update":           f.t("Keep objects that are newer at the destination"),
		"backup_dir":       f.t("Directory for overwritten objects"),

		"move.enabled": f.t("Delete from the source"), "move.min_age": f.t("Wait before deleting"),
		"move.accept_loss": f.t("Metadata that may be lost"), "move.overwrite": f.t("Overwrite without saving"),

		"migration.check": f.t("Check before the switch"), "migration.keep_newer": f.t("Keep newer objects as conflicts"),
		"verify": f.t("What to compare"),

		"source.access_key": f.t("Source's access key"), "source.secret_key": f.t("Source's secret key"),
		"destination.access_key": f.t("Destination's access key"), "destination.secret_key": f.t("Destination's secret key"),
	}
}

// defaultOf returns the word or the description that applies if a key is not set.
func (f *jobForm) defaultOf(k client.JobKey) string { return cmp.Or(f.preset[k.Key], k.Default) }

// posted returns the text that a control posts for one of a key's words. It is the key's current text
// if that has the same meaning, so an untouched control never changes the job.
func (f *jobForm) posted(key, word, byDefault string) (text string, chosen bool) {
	switch {
	case word == cmp.Or(f.values[key], byDefault):
		return f.values[key], true
	case word == byDefault:
		return "", false
	}
	return word, false
}

// checkbox returns a checkbox for a key, or nil if its value is neither of the two words.
func (f *jobForm) checkbox(key, on, off, byDefault string) *checkbox {
	onText, isOn := f.posted(key, on, byDefault)
	offText, isOff := f.posted(key, off, byDefault)
	if !isOn && !isOff {
		return nil
	}
	return &checkbox{On: onText, Off: offText, Checked: isOn}
}

// field returns the field of a key, which accepts any of its values.
func (f *jobForm) field(k client.JobKey, label string) *formField {
	field := &formField{Name: k.Key, Label: label, Key: k.Key, Help: k.Help, Default: f.defaultOf(k), Lines: k.List, Secret: k.Secret}
	field.Example, _, _ = strings.Cut(k.Example, "\n")
	if k.List {
		field.Help += " " + f.t("One per line.")
	}
	if k.Key == "delete.max" || k.Key == "delete.max_share" {
		if f.watches() {
			field.Help += " " + f.t("This job watches for changes, so the limit applies to all deletions within 24 hours.")
		}
		field.Help += " " + f.t("Deletions must stay within both `delete.max` and `delete.max_share`, so you may have to raise both.")
	}
	if k.Key == "buckets.all" && f.id == "" {
		field.Help += " " + f.t("This is automatic if the source is a remote without a bucket.")
	}
	if slices.Equal(k.Choices, []string{"true", "false"}) && slices.Contains(k.Choices, field.Default) {
		field.Box = f.checkbox(k.Key, "true", "false", field.Default)
	}
	if field.Box == nil && k.Choices != nil {
		field.Menu = []formOption{{Label: f.t("Default") + " (" + field.PlainDefault() + ")"}}
		words, value := k.Choices, f.values[k.Key]
		if value != "" && !slices.Contains(words, value) {
			words = append(slices.Clone(words), value) // so that it is not silently lost
		}
		for _, word := range words {
			field.Menu = append(field.Menu, formOption{Value: word, Label: word, Chosen: word == value})
		}
	}
	if field.Box != nil || field.Menu != nil {
		field.Default = ""
	}
	return field
}

// choiceFields returns the controls for a goal's choices. A key whose value its control cannot show
// gets an ordinary field.
func (f *jobForm) choiceFields(g goal) (fields []*formField) {
	wording := f.choices(g)
	for _, key := range g.choices {
		k, ok := f.key(key)
		if !ok || f.isOnlyForBuckets(key) {
			continue
		}
		c, byDefault := wording[key], f.defaultOf(k)
		if key == "buckets.create" { // Its default is a description.
			byDefault = cmp.Or(f.preset[key], f.value("buckets.all"), "false")
		}
		field := &formField{Name: key, Label: c.label, Help: c.help}
		if c.radios == nil {
			field.Box = f.checkbox(key, c.on, c.off, byDefault)
		}
		if key == "delete.mode" && field.Box != nil && field.Box.Checked && f.values["delete.allowance"] != "" {
			field.Box.Off = c.off // A deletion limit is invalid without a mode.
		}
		for _, radio := range c.radios {
			radio.Value, radio.Chosen = f.posted(key, radio.Value, byDefault)
			field.Radios = append(field.Radios, radio)
		}
		if field.Box == nil && !slices.ContainsFunc(field.Radios, func(o formOption) bool { return o.Chosen }) {
			field = f.field(k, f.keyLabels()[key])
		}
		fields = append(fields, field)
	}
	return fields
}

// keyMention matches a job key in a message, with the value that the message asks for.
var keyMention = lazyre.New(`\b(?:[a-z_]+\.[a-z_]+(?:=true|=false)?|versions=all)\b`)

// flagMention matches a flag that a message gives beside a job key. A group holds the key if it follows.
var flagMention = lazyre.New(` \(--[a-z -]+\)|--[a-z-]+ \(job key ([a-z_.]+)\)`)

// nameControls replaces the job keys and flags in a message with the labels of their controls. A key
// without a control keeps its name, which is what the user has to type in the YAML.
func (f *jobForm) nameControls(text string) string {
	text = strings.ReplaceAll(flagMention.ReplaceAllString(text, "$1"), "--all-buckets", "buckets.all")
	labels, g := f.keyLabels(), f.goal()
	choices := f.choiceFields(g)
	return keyMention.ReplaceAllStringFunc(text, func(mention string) string {
		key, value, _ := strings.Cut(mention, "=")
		if i := slices.IndexFunc(choices, func(field *formField) bool { return field.Name == key }); i >= 0 {
			return "“" + cmp.Or(choices[i].Label, key) + "”"
		}
		label := labels[key]
		switch {
		case key == "source.url", key == "destination.url":
			return label
		case !slices.Contains(advancedKeys(g.Name), key):
			return mention
		case value != "" && value != "true":
			label += ": " + value
		}
		return f.t("“%s” (Advanced, %s)", label, f.groupTitle(key))
	})
}

// explain translates a message of the API, and names the controls that it concerns.
func (f *jobForm) explain(text string, coded ...*client.Message) string {
	return f.nameControls(withoutReferences(TranslateMessage(f.lang, text, coded...)))
}

// errorOf returns the text of a field's error, in the form's terms.
func (f *jobForm) errorOf(field *formField, gate *moveGate) string {
	text := f.errs[field.Name]
	switch {
	case text == "":
		return ""
	case field.Side != nil && f.values[field.Name] == "":
		return f.t("Choose a remote, or enter a directory or a URL.")
	case strings.Contains(text, "--create-bucket"):
		return f.nameControls(f.t("The bucket does not exist. Check its name, or turn on %s.", "buckets.create"))
	case field.Name == "move.enabled" && gate != nil:
		return f.t("An admin has to allow moving first.")
	}
	return f.explain(strings.TrimPrefix(text, field.Name+": "))
}

// fieldsStep is the data for the form itself.
type fieldsStep struct {
	Goal           goal
	Gate           *moveGate // set if the job moves, and the cluster does not allow that
	Sides, Choices []*formField
	Name           *formField
	Advanced       []*formSection
	Open           bool // Advanced starts expanded
	Others         *otherKeys
	NoRemotes      bool
	Admin          bool
	Unplanned      bool
}

// showFields shows the form itself.
func (f *jobForm) showFields() error {
	_, _ = f.check() // This only finds the preset's values. Submitting the form reports an error.
	var remotes client.RemoteList
	if err := f.get("/v1/remotes", &remotes); err != nil {
		return err
	}
	step := &fieldsStep{Goal: f.goal(), NoRemotes: len(remotes.Remotes) == 0, Admin: f.who.Rules(), Unplanned: f.unplanned}
	if f.moves() {
		step.Gate = f.moveGate()
	}
	hidden := f.hidden()
	for _, side := range []string{"source", "destination"} {
		step.Sides = append(step.Sides, f.sideField(side, hidden[side+".url"], remotes.Remotes))
	}
	if step.Goal.Name == "copy" || f.hasListSource() {
		f.offerList(step.Sides[0], hidden)
	}
	step.Choices = f.choiceFields(step.Goal)
	step.Name = &formField{Name: "id", Label: f.keyLabels()["id"], ReadOnly: f.id != ""}
	if f.id == "" {
		step.Name.Help = f.t("Optional. Use letters, digits, dots, underscores and hyphens.")
	}
	main := &formSection{Fields: slices.Concat(step.Sides, step.Choices, []*formField{step.Name})}
	step.Advanced = f.advanced(step.Goal)
	sections := append([]*formSection{main}, step.Advanced...)
	step.Others = f.otherKeys(step.Goal, sections, hidden)
	sections = append(sections, step.Others.Fields)
	initial := f.base
	if f.id == "" {
		initial = step.Goal.values
	}
	for _, s := range sections {
		for _, field := range s.Fields {
			if field.Side == nil {
				field.Value = hidden[field.Name]
			}
			field.Error, field.Focus = f.errorOf(field, step.Gate), field.Name == f.focus
			s.Open = s.Open || field.Focus || field.Value != initial[field.Name]
			delete(hidden, field.Name)
		}
	}
	if list := step.Sides[0].Side.List; list != nil {
		sections = slices.Insert(sections, 0, &formSection{Fields: []*formField{list.Text}})
	}
	focusFirstError(sections)
	step.Open = slices.ContainsFunc(step.Advanced, func(s *formSection) bool { return s.Open })
	return f.showStep("jobform.html", hidden, step)
}
