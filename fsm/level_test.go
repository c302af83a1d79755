package fsm

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var release = flag.Bool("release", false, "record commands and fields as they are: a version is released with them")

// recordFile has the commands and stored fields of released versions, a line each: name, form, level.
const recordFile = "testdata/released.txt"

// form is how a command or a field stands in the log or a snapshot, and since which level.
type form struct {
	kind  string
	level int
}

// storedForms lists everything that is written to disk, by reflection.
func storedForms(t *testing.T) map[string]form {
	forms := map[string]form{}
	for _, c := range append(everyCommand(), Batch{}) {
		name := reflect.TypeOf(c).Name()
		forms[name] = form{"type" + strconv.Itoa(int(c.Type())), commands[c.Type()].level}
		if _, framed := c.(Recorded); framed {
			c = nil
			addFields(t, forms, name, reflect.TypeFor[Event](), 0)
		} else if _, list := c.(Batch); !list {
			addFields(t, forms, name, reflect.TypeOf(c), 0)
		}
	}
	for _, stored := range []reflect.Type{reflect.TypeFor[snapshotHeader](), reflect.TypeFor[Job](), reflect.TypeFor[savedCut](), reflect.TypeFor[Task](), reflect.TypeFor[Spec]()} {
		addFields(t, forms, stored.Name(), stored, 0)
	}
	return forms
}

// addFields lists the JSON fields of a type, and of those that it is made of. What is in a field came with it at the earliest.
func addFields(t *testing.T, forms map[string]form, name string, of reflect.Type, level int) {
	switch of.Kind() {
	case reflect.Pointer:
		addFields(t, forms, name, of.Elem(), level)
	case reflect.Slice, reflect.Array, reflect.Map:
		addFields(t, forms, name+"[]", of.Elem(), level)
	case reflect.Struct:
		for f := range fieldsOf(of) {
			key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
			if key == "-" {
				continue
			}
			if f.Anonymous && key == "" {
				addFields(t, forms, name, f.Type, level)
				continue
			}
			if mark, marked := f.Tag.Lookup(fieldTag); marked {
				if n, err := strconv.Atoi(mark); err != nil || n < 1 || n > MaxLevel {
					t.Errorf("%s.%s has the level %q, want a number from 1 to %d", of, f.Name, mark, MaxLevel)
				}
				if !strings.HasPrefix(options, "omit") {
					t.Errorf("%s.%s has a level: it must be left out where it is zero (omitempty, omitzero)", of, f.Name)
				}
			}
			since := max(level, fieldLevel(f))
			forms[name+"."+key] = form{kindOf(f.Type), since}
			addFields(t, forms, name+"."+key, f.Type, since)
		}
	}
}

// kindOf says which JSON a type makes.
func kindOf(t reflect.Type) string {
	if t == reflect.TypeFor[json.RawMessage]() {
		return "json"
	}
	switch t.Kind() {
	case reflect.Pointer:
		return kindOf(t.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		return t.Kind().String() + "_of_" + kindOf(t.Elem())
	default:
		return t.Kind().String()
	}
}

func fieldsOf(t reflect.Type) func(func(reflect.StructField) bool) {
	return func(yield func(reflect.StructField) bool) {
		for i := range t.NumField() {
			if !yield(t.Field(i)) {
				return
			}
		}
	}
}

func readReleased(t *testing.T) map[string]form {
	text, err := os.ReadFile(recordFile)
	if err != nil {
		t.Fatal(err)
	}
	released := map[string]form{}
	for line := range strings.Lines(string(text)) {
		var name string
		var f form
		if _, err := fmt.Sscan(line, &name, &f.kind, &f.level); err != nil {
			t.Fatalf("%s: cannot parse line %q: %v", recordFile, line, err)
		}
		released[name] = f
	}
	return released
}

// TestReleasedFormsStay holds commands and stored fields to what released versions write, and whatever is new to a level that
// none of them had: they would stop at it.
func TestReleasedFormsStay(t *testing.T) {
	now := storedForms(t)
	if *release {
		var text strings.Builder
		for _, name := range slices.Sorted(maps.Keys(now)) {
			fmt.Fprintln(&text, name, now[name].kind, now[name].level)
		}
		if err := os.WriteFile(recordFile, []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	released := readReleased(t)
	last := 0
	for name, was := range released {
		last = max(last, was.level)
		if is, ok := now[name]; !ok || is != was {
			t.Errorf("%s is %+v, and was released as %+v: what is stored is read for ever", name, is, was)
		}
	}
	for name, is := range now {
		if _, ok := released[name]; !ok && is.level <= last && !strings.HasPrefix(name, "RaiseLevel") {
			t.Errorf("%s is new: it needs a level above %d (fsm/DESIGN.md, Levels)", name, last)
		}
	}
}

func TestRaiseLevel(t *testing.T) {
	b := cut(t)
	old := b.encoded()
	if bytes.Contains(old, []byte(`"level"`)) {
		t.Error("a state of level 0 says so: the first release does not know the field")
	}
	b.refuses(RaiseLevel{Level: 0}, ErrLevel)
	b.must(RaiseLevel{Level: 1})
	if got := b.m.Level(); got != 1 {
		t.Errorf("Level() = %d, want 1", got)
	}
	b.unchanged(RaiseLevel{Level: 1})
	b.refuses(RaiseLevel{Level: 0}, ErrLevel)
	again := newBench(t)
	if err := again.m.Restore(bytes.NewReader(b.snapshot())); err != nil || again.m.Level() != 1 {
		t.Errorf("restored with level %d: %v", again.m.Level(), err)
	}
}

// TestNewerLevels stops at a level that this program does not know, whatever else is new there.
func TestNewerLevels(t *testing.T) {
	next := fmt.Sprint(MaxLevel + 1)
	if _, err := EncodeAt(MaxLevel, RaiseLevel{Level: MaxLevel + 1}); !errors.Is(err, ErrNewerLevel) {
		t.Errorf("EncodeAt(RaiseLevel above MaxLevel) error = %v, want ErrNewerLevel", err)
	}
	halted, ok := NewMachine().Apply(1, append([]byte{FormatVersion, byte(RaiseLevel{}.Type())}, `{"level":`+next+`}`...)).(*Halted)
	if !ok || !errors.Is(halted, ErrNewerLevel) {
		t.Errorf("Apply(RaiseLevel above MaxLevel) = %v, want Halted with ErrNewerLevel", halted)
	}
	b := cut(t)
	newer := bytes.Replace(b.snapshot(), []byte(`{"index"`), []byte(`{"level":`+next+`,"new_field":1,"index"`), 1)
	if err := b.m.Restore(bytes.NewReader(newer)); !errors.Is(err, ErrNewerLevel) {
		t.Errorf("Restore() = %v, want ErrNewerLevel", err)
	}
}

// TestLevelsAreFound looks at marks wherever they may stand.
func TestLevelsAreFound(t *testing.T) {
	type part struct {
		Old int `json:"old"`
		New int `json:"new,omitempty" level:"3"`
	}
	type whole struct {
		Parts  []part           `json:"parts"`
		One    *part            `json:"one"`
		ByName map[string]*part `json:"names"`
		Later  string           `json:"later,omitempty" level:"12"`
	}
	for _, test := range []struct {
		v    any
		want int
		what string
	}{
		{whole{}, 0, ""},
		{whole{Parts: []part{{Old: 1}}, One: &part{}}, 0, ""},
		{whole{Parts: []part{{}, {New: 1}}}, 3, "parts.new"},
		{&whole{One: &part{New: 1}}, 3, "one.new"},
		{whole{ByName: map[string]*part{"a": {New: 1}}}, 3, "names.new"},
		{whole{One: &part{New: 1}, Later: "x"}, 12, "later"},
	} {
		if level, what := levelOf(reflect.ValueOf(test.v)); level != test.want || what != test.what {
			t.Errorf("%+v: level %d for %q, want %d for %q", test.v, level, what, test.want, test.what)
		}
		text, err := json.Marshal(test.v)
		if err != nil {
			t.Fatal(err)
		}
		if level, what := levelOfText[whole](text); level != test.want || what != test.what {
			t.Errorf("%s: level %d for %q, want %d for %q", text, level, what, test.want, test.what)
		}
	}
}

// TestKeysOfJobsHaveLevels refuses a job with a key that older nodes would leave out, or with a word that they would take for another.
func TestKeysOfJobsHaveLevels(t *testing.T) {
	testLevelOfSpec(t, Spec{Preserve: Preserve{NoContentType: true}}, "preserve.no_content_type")
	testLevelOfSpec(t, Spec{Verify: "reread"}, "verify: reread")
	for _, verify := range []string{"none", "size", "checksum"} {
		job := submit("j")
		job.Spec = []byte(`{"verify":"` + verify + `"}`)
		if _, err := Encode(job); err != nil {
			t.Errorf("verify %s: Encode() error = %v, want nil", verify, err)
		}
	}
}

func testLevelOfSpec(t *testing.T, described Spec, what string) {
	spec, err := json.Marshal(described)
	if err != nil {
		t.Fatal(err)
	}
	plain := submit("j")
	job := submit("j")
	job.Spec = spec
	for _, c := range []Command{
		job, EditJob{Job: "j", Spec: spec}, SetJobLimits{Job: "j", Spec: spec}, Recorded{Event: testEvent(), Command: job},
		Once{Recorded: Recorded{Event: testEvent(), Command: job}},
	} {
		var early *LevelError
		if _, err := Encode(c); !errors.As(err, &early) || early.What != what || early.Need != 1 {
			t.Errorf("Encode(%T) error = %v, want an error that %q needs level 1", c, err, what)
		}
		if _, err := EncodeAt(1, c); err != nil {
			t.Errorf("EncodeAt(1, %T) error = %v, want nil", c, err)
		}
	}
	if _, err := Encode(plain); err != nil {
		t.Error(err)
	}
}
