package page

import (
	"cmp"
	"maps"
	"net/url"
	"path"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

const (
	// noRemote is the option for a directory or URL. It is not a valid name for a remote.
	noRemote = "-"
	// listSource is the option for a list of URLs. It is not a valid name for a remote either.
	listSource = "-list"
	// remoteForField names the side for which a remote is being added.
	remoteForField = "remote_for"
)

// sidePicker is the part of the field source.url or destination.url that chooses a remote. The
// field's text is then the rest of the location.
type sidePicker struct {
	Name    string // "source" or "destination"
	Remotes []formOption
	CanAdd  bool        // the visitor may add a remote
	List    *listPicker // nil if the side cannot be a list of URLs
}

func isPath(location string) bool {
	return strings.HasPrefix(location, "/") || strings.HasPrefix(location, "file:")
}

// isDirectory reports whether a side is one directory. With buckets.all, it holds buckets instead.
func (f *jobForm) isDirectory(side string) bool {
	return isPath(f.value(side+".url")) && !f.hasAllBuckets()
}

func (f *jobForm) hasAllBuckets() bool {
	_, rest, isRemote := cutRemote(f.values["source.url"])
	isWholeServer := isRemote && rest == ""
	return isWholeServer || f.value("buckets.all") == "true"
}

var remoteLocation = lazyre.New(`(?s)^([\pL\pN_][\pL\pN_.-]+):(.*)$`)

// cutRemote splits the text of a location that has the form NAME:rest. It decodes rest.
func cutRemote(text string) (name, rest string, ok bool) {
	m := remoteLocation.FindStringSubmatch(display.DecodeField(text))
	if m == nil || strings.HasPrefix(m[2], "//") || m[1] == "file" || m[1] == "urllist" {
		return "", "", false
	}
	return m[1], m[2], true
}

// readSides joins the chosen remotes with the posted text of their fields.
func (f *jobForm) readSides() {
	for _, side := range []string{"source", "destination"} {
		name, key := f.input(side+".remote"), side+".url"
		if name == "" || name == noRemote {
			continue
		}
		prefix := name + ":"
		if name == listSource {
			prefix = listScheme
		}
		f.values[key] = display.EncodeField(prefix + strings.TrimPrefix(display.DecodeField(f.values[key]), prefix))
	}
}

// sideField returns the field for a side's location, whose masked text is given.
func (f *jobForm) sideField(side, text string, remotes []client.RemoteInfo) *formField {
	field := &formField{
		Name: side + ".url", Label: f.keyLabels()[side+".url"], Value: text, Side: &sidePicker{Name: side, CanAdd: f.who.Rules()},
		Help: f.t("With a remote, leave this empty for all buckets. Without one, enter a directory or a URL."),
	}
	if side == "destination" {
		field.Help = f.t("With a remote, leave this empty to use the source's names. Without one, enter a directory or a URL.")
	}
	if f.id != "" {
		field.Help = ""
	}
	name, rest, _ := cutRemote(text)
	options := []formOption{{Label: f.t("Choose…"), Chosen: text == ""}}
	other := formOption{Value: noRemote, Label: f.t("A directory or URL"), Chosen: text != ""}
	for _, r := range remotes {
		d := r.Definition
		options = append(options, formOption{Value: d.Name, Label: f.describeRemote(d), Chosen: d.Name == name})
		if d.Name == name {
			other.Chosen, field.Value = false, ""
			if rest != "" {
				field.Value = display.EncodeField(rest)
			}
			if strings.HasPrefix(rest, name+":") { // readSides removes the name once.
				field.Value = text
			}
		}
	}
	options = append(options, other)
	field.Side.Remotes = options
	return field
}

// describeRemote returns a remote's name, vendor and host.
func (x *exchange) describeRemote(d client.RemoteDefinition) string {
	text := d.Name + " · " + x.t(vendorOf(d).Name)
	where := cmp.Or(d.Endpoint, d.Region)
	if u, err := url.Parse(where); err == nil && u.Host != "" {
		where = u.Host
	}
	if where != "" {
		text += " · " + where
	}
	return text
}

// offerList adds the option of a URL list to the source's field, and removes the list from hidden.
func (f *jobForm) offerList(field *formField, hidden map[string]string) {
	side, isList := field.Side, f.hasListSource()
	if isList {
		side.Remotes[len(side.Remotes)-1].Chosen = false
		rest := strings.TrimPrefix(display.DecodeField(field.Value), listScheme)
		field.Value = ""
		if rest != "" {
			field.Value = display.EncodeField(rest)
		}
	}
	side.Remotes = append(side.Remotes, formOption{Value: listSource, Label: f.t("A list of URLs"), Chosen: isList})
	side.List = f.listPicker(hidden)
}

var plainName = lazyre.New(`^\w[\w.-]{0,99}$`)

// jobValues returns the form's values and, for a new job, those that its empty fields imply.
func (f *jobForm) jobValues() map[string]string {
	values := maps.Clone(f.values)
	f.nameList(values)
	if f.id != "" {
		return values
	}
	from, rest, isRemote := cutRemote(values["source.url"])
	if isRemote && rest == "" {
		values["buckets.all"] = cmp.Or(values["buckets.all"], "true")
	}
	if to, there, ok := cutRemote(values["destination.url"]); ok && there == "" && to != from {
		values["destination.url"] = display.EncodeField(to + ":" + rest)
	}
	name := cmp.Or(rest, from)
	if strings.HasPrefix(values["source.url"], "/") {
		name = values["source.url"]
	}
	if name = path.Base(name); values["id"] == "" && plainName.MatchString(name) {
		values["id"] = f.goal().Name + "-" + name
	}
	return values
}

// remoteStep runs a step of the form that adds a remote for one side of the job.
func (f *jobForm) remoteStep(step func(*remoteForm) error) error {
	side := "source"
	if f.form.Get(remoteForField) == "destination" {
		side = "destination"
	}
	r, err := loadRemoteForm(f.exchange)
	if err != nil {
		return err
	}
	r.job = f.hidden()
	r.job[remoteForField] = side
	r.saved = func(name string) error {
		f.focus = side + ".url"
		f.values[f.focus] = name + ":"
		return f.showFields()
	}
	return step(r)
}
