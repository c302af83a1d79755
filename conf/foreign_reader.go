package conf

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
)

// OldKey describes a key in a legacy tool's configuration file.
type OldKey struct {
	Name string
	Also []string // names of the key in other versions of the tool
	// Usual is the key's value in the tool's template. A key with this value is ignored without a
	// note.
	Usual string
	To    string // equivalent job key, node configuration key or setting
	Why   string // if not empty, the reason why the key has no effect
}

// ForeignReader reads a legacy tool's file using a table of its keys. It records the first error,
// which Done returns, so callers need not check each call.
type ForeignReader struct {
	Foreign
	table []OldKey
	found map[string]Pair // by OldKey.Name
	err   error
}

// NewForeignReader parses a file and matches its keys against table. A misspelled key is an error,
// because ignoring it would silently drop a setting.
func NewForeignReader(tool, name string, data []byte, table []OldKey) (*ForeignReader, error) {
	pairs, notes, err := ReadPairs(name, data)
	if err != nil {
		return nil, err
	}
	r := &ForeignReader{Foreign: Foreign{Origin: name, Tool: tool, Notes: notes}, table: table, found: map[string]Pair{}}
	for _, n := range notes {
		if n.Text == ignoredLineNote && findOldKey(table, n.word) != nil {
			return nil, &Error{Origin: name, Line: n.Line, Column: 1, Key: n.word, Problem: "missing = after the key", Allowed: n.word + "=value"}
		}
	}
	var unknown []Pair
	for _, p := range pairs {
		key := findOldKey(table, p.Key)
		if key == nil {
			unknown = append(unknown, p)
			continue
		}
		if before, twice := r.found[key.Name]; twice && before.Value != p.Value {
			r.note(p, fmt.Sprintf("duplicate key; this line overrides line %d", before.Line))
		}
		r.found[key.Name] = p
	}
	for _, p := range unknown {
		if near := r.closestMissingKey(p.Key); near != "" {
			return nil, &Error{Origin: name, Line: p.Line, Column: 1, Key: p.Key, Problem: fmt.Sprintf("unknown key, did you mean %q?", near)}
		}
		r.note(p, "not a known "+tool+" key; ignored")
	}
	for i := range table {
		p, given := r.found[table[i].Name]
		if given && table[i].Why != "" && p.Value != "" && !strings.EqualFold(p.Value, table[i].Usual) {
			r.note(p, "has no effect: "+table[i].Why)
		}
	}
	return r, nil
}

// KnownOldKeys returns the number of lines whose keys are in table, and the first such line.
func KnownOldKeys(name string, data []byte, table []OldKey) (n int, first Pair) {
	pairs, _, err := ReadPairs(name, data)
	if err != nil {
		return 0, Pair{}
	}
	for _, p := range pairs {
		if findOldKey(table, p.Key) == nil {
			continue
		}
		if n++; n == 1 {
			first = p
		}
	}
	return n, first
}

func findOldKey(table []OldKey, name string) *OldKey {
	i := slices.IndexFunc(table, func(k OldKey) bool {
		return strings.EqualFold(k.Name, name) || slices.ContainsFunc(k.Also, func(also string) bool { return strings.EqualFold(also, name) })
	})
	if i < 0 {
		return nil
	}
	return &table[i]
}

// closestMissingKey returns a key that is similar to name and absent from the file, or "" if there
// is none.
func (r *ForeignReader) closestMissingKey(name string) string {
	for _, k := range r.table {
		if _, given := r.found[k.Name]; !given && suggest.Distance(strings.ToLower(name), strings.ToLower(k.Name)) <= min(2, len(name)/4) {
			return k.Name
		}
	}
	return ""
}

func (r *ForeignReader) note(p Pair, text string) {
	r.Notes = append(r.Notes, Note{Line: p.Line, Key: p.Key, Text: text})
}

// Note adds a note about key for the user.
func (r *ForeignReader) Note(key, text string) {
	p := r.found[key]
	r.note(Pair{Key: cmp.Or(p.Key, key), Line: p.Line}, text)
}

// Idle adds a note for each of keys that is set, explaining that it has no effect with the file's
// source type.
func (r *ForeignReader) Idle(with string, keys ...string) {
	for _, key := range keys {
		if r.Has(key) {
			r.Note(key, "has no effect with "+with)
		}
	}
}

// Done returns the converted file, or the first error.
func (r *ForeignReader) Done() (*Foreign, error) {
	if r.err != nil {
		return nil, r.err
	}
	slices.SortStableFunc(r.Notes, func(a, b Note) int { return cmp.Compare(a.Line, b.Line) })
	return &r.Foreign, nil
}

// Fail records an error about key, unless an error was already recorded.
func (r *ForeignReader) Fail(key, what, allowed string) {
	if r.err != nil {
		return
	}
	p, given := r.found[key]
	e := &Error{Origin: r.Origin, Line: p.Line, Key: key, Problem: what, Allowed: allowed}
	if given {
		e.Key, e.Column = p.Key, 1
	}
	r.err = e
}

// Has reports whether key has a non-empty value.
func (r *ForeignReader) Has(key string) bool { return r.found[key].Value != "" }

// Text returns the value of key, or "" if it is not set.
func (r *ForeignReader) Text(key string) string { return r.found[key].Value }

// Need returns the value of a required key. It records an error if the key is missing or empty.
func (r *ForeignReader) Need(key, allowed string) string {
	if !r.Has(key) {
		r.Fail(key, "is missing or empty", allowed)
	}
	return r.Text(key)
}

// plain returns the value of a keyword or numeric key without any trailing comment.
func (r *ForeignReader) plain(key string) string {
	text, _, _ := strings.Cut(r.Text(key), "#")
	return trimBlanks(text)
}

// Word returns the element of words that matches the value of key, ignoring case. It returns
// fallback if the key is not set.
func (r *ForeignReader) Word(key, fallback string, words ...string) string {
	text := r.plain(key)
	if text == "" {
		return fallback
	}
	for _, w := range words {
		if strings.EqualFold(w, text) {
			return w
		}
	}
	r.Fail(key, fmt.Sprintf("unknown value %q%s", text, suggest.DidYouMean(text, words)), strings.Join(words, ", "))
	return fallback
}

// Bool returns the boolean value of key, or fallback if it is not set.
func (r *ForeignReader) Bool(key string, fallback bool) bool {
	return r.Word(key, strconv.FormatBool(fallback), "true", "false") == "true"
}

// Count returns the value of key as a non-negative integer, or fallback if it is not set.
func (r *ForeignReader) Count(key string, fallback int64) int64 {
	text := r.plain(key)
	if text == "" {
		return fallback
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		r.Fail(key, fmt.Sprintf("%q is not a valid integer", text), "0 or greater")
		return fallback
	}
	return n
}

// Bytes parses the value of key as a size such as 500k, 50m or 5g, in powers of 1024. It returns 0
// if the key is not set.
func (r *ForeignReader) Bytes(key string) int64 {
	text := strings.ToLower(r.plain(key))
	if text == "" {
		return 0
	}
	text = strings.TrimSuffix(text, "b")
	digits := strings.TrimRight(text, "kmg")
	shift, known := map[string]int{"": 0, "k": 10, "m": 20, "g": 30}[text[len(digits):]]
	n, err := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
	if err != nil || n < 0 || n > math.MaxInt64>>shift || !known {
		r.Fail(key, fmt.Sprintf("%q is not a valid size", r.plain(key)), "an integer followed by k, m or g, such as 50m")
		return 0
	}
	return n << shift
}

// Give sets the job key at path to text. The argument from lists the original keys, and the first
// of them that is present determines the line number. The argument why explains any difference in
// behavior.
func (r *ForeignReader) Give(path, text, why string, from ...string) {
	g := Given{Path: path, Text: text, Why: why}
	for _, key := range from {
		if p, given := r.found[key]; given {
			g.Line = cmp.Or(g.Line, p.Line)
		}
	}
	g.From = strings.Join(from, ", ")
	r.Given = append(r.Given, g)
}

// GiveSecret copies the value of key to the job key at path, if it is set.
func (r *ForeignReader) GiveSecret(path, key string) {
	if r.Has(key) {
		r.Give(path, r.Text(key), "", key)
	}
}

// Bucket returns the value of a required key that holds a bucket name.
func (r *ForeignReader) Bucket(key string) string {
	bucket := r.Need(key, "a bucket name")
	if strings.ContainsAny(strings.Trim(bucket, "/"), `/\: ?`) {
		r.Fail(key, fmt.Sprintf("%q is not a valid bucket name", bucket), "the bucket name only (put any directory in the prefix key)")
	}
	return strings.Trim(bucket, "/")
}
