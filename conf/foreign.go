package conf

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
)

// Note is a message for the user about how a key is interpreted, or that it has no effect.
type Note struct {
	Line int    // 0 if the note concerns the whole file
	Key  string // as written in the file; empty if the note concerns the whole line
	Text string
	word string // first word of an unparsable line
	// Dialects is set if the note only says that another tool would match other keys.
	Dialects bool `json:"-"`
}

// Given is a job key and its value, converted from another tool's file.
type Given struct {
	Path string // dotted path of the job key
	Text string
	Line int    // line in the original file
	From string // names of the original keys
	Why  string // how the behavior differs from the original tool, if it does
}

// Foreign is another tool's job file, converted to Brigade's job keys.
type Foreign struct {
	Origin string // file name
	Tool   string
	Given  []Given
	Notes  []Note
}

// Job returns the job that the file describes. Errors refer to the other tool's key names.
func (f *Foreign) Job() (*Job, error) {
	j := New(f.Origin)
	j.Notes = f.Notes
	for _, g := range f.Given {
		at := position{origin: f.Origin, line: g.Line, column: min(g.Line, 1), key: g.From}
		if err := j.set(g.Path, at, value{at: at, kind: scalar, text: g.Text}); err != nil {
			return nil, err
		}
	}
	return j, nil
}

// YAML returns the equivalent Brigade job file. Unless secrets is true, each secret is replaced by
// a reference to an environment variable.
func (f *Foreign) YAML(secrets bool) (string, error) {
	var b strings.Builder
	fmt.Fprintf(&b, "# Brigade job file, converted from %s (%s).\n", clip.OneLine(f.Origin), f.Tool)
	for _, n := range f.Notes {
		fmt.Fprintf(&b, "# %s\n", clip.OneLine(n.In("")))
	}
	parent := ""
	for _, k := range keyTable() {
		i := slices.IndexFunc(f.Given, func(g Given) bool { return g.Path == k.path })
		if i < 0 {
			continue
		}
		g := f.Given[i]
		dir, name, nested := cutLast(g.Path)
		indent := ""
		if nested {
			indent = "  "
		}
		if nested && dir != parent {
			fmt.Fprintf(&b, "%s:\n", dir)
		}
		parent = dir
		text, err := scalarText(g.Text)
		if err != nil {
			return "", err
		}
		if g.Why != "" {
			fmt.Fprintf(&b, "%s# %s: %s\n", indent, g.From, clip.OneLine(g.Why))
		}
		if IsSecret(g.Path) && !secrets {
			fmt.Fprintf(&b, "%s%s: %s # from %s, line %d; use --secrets to include the value\n", indent, name, defaultVariable(g.Path), g.From, g.Line)
			continue
		}
		fmt.Fprintf(&b, "%s%s: %s\n", indent, name, text)
	}
	return b.String(), nil
}

// defaultVariable returns a reference to the environment variable from which the credential at path
// is read by default.
func defaultVariable(path string) string {
	side, field, _ := strings.Cut(path, ".")
	return "env:BRIGADE_" + map[string]string{"source": "SRC", "destination": "DST"}[side] + "_" + strings.ToUpper(field)
}

// scalarText formats text as a YAML scalar, quoting it if necessary.
func scalarText(text string) (string, error) {
	if strings.Trim(text, "abcdefghijklmnopqrstuvwxyz0123456789") == "" {
		return text, nil
	}
	var b strings.Builder
	e := json.NewEncoder(&b) // JSON strings are valid YAML
	e.SetEscapeHTML(false)
	if err := e.Encode(text); err != nil {
		return "", fmt.Errorf("encode value: %w", err)
	}
	return strings.TrimSuffix(b.String(), "\n"), nil
}

// In formats the note as one line, prefixed with the file name if file is not empty.
func (n Note) In(file string) string {
	if file != "" && n.Line > 0 {
		file += fmt.Sprintf(":%d", n.Line)
	} else if n.Line > 0 {
		file = fmt.Sprintf("line %d", n.Line)
	}
	parts := slices.DeleteFunc([]string{file, n.Key, n.Text}, func(part string) bool { return part == "" })
	return strings.Join(parts, ": ")
}

// OldMail determines which of two osstransfer email addresses is the sender, which has the form
// ADDR:PASSWORD. Some versions of the osstransfer manual swap the two, so the address with a
// password is treated as the sender.
func OldMail(from, to string) (sender, receiver string, swapped bool, err error) {
	switch {
	case !strings.Contains(to, ":"):
		return from, to, false, nil
	case strings.Contains(from, ":"):
		return "", "", false, errors.New("both the email sender and the recipient have a password; only the sender needs one")
	}
	return to, from, true, nil
}
