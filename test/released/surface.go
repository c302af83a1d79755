// Package released checks compatibility with earlier releases: their interfaces must still exist,
// and their stored data must still open. Each release has a directory under test/testdata/released,
// created by make released, with these files:
//
//   - surface/*.txt lists its commands, flags, routes and keys. Change a line only if it describes a
//     bug.
//   - NAME.tar.zst holds the data directories and stores that its own binary left in the scenario
//     NAME (see make/main.go), and NAME.txt lists their files.
//   - NAME.hashes holds the hash of its replicated state after every command in those Raft logs.
package released

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// surfaceTo is an environment variable. If it is set, Surface writes to the directory that it names
// instead of comparing.
const surfaceTo = "BRIGADE_SURFACE"

// Folder returns the directory that holds all recorded releases.
func Folder() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return filepath.Join(dir, "test", "testdata", "released"), nil
		}
	}
	return "", errors.New("no go.mod above the working directory")
}

// Surface checks that today contains every line that any release recorded under name. Each line
// describes one element of an interface, and must not change. New lines are allowed.
func Surface(t *testing.T, name string, today []string) {
	t.Helper()
	slices.Sort(today)
	today = slices.Compact(today)
	if dir := os.Getenv(surfaceTo); dir != "" {
		if err := os.WriteFile(filepath.Join(dir, name+".txt"), []byte(strings.Join(today, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	folder, err := Folder()
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(folder, "*", "surface", name+".txt"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no release has a surface/%s.txt in %s: %v", name, folder, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		release, _ := filepath.Rel(folder, file)
		for _, fact := range gone(string(text), today) {
			t.Errorf("%s:%s", release, fact)
		}
	}
}

// gone returns a message for each line of text that is missing from today, which must be sorted.
func gone(text string, today []string) (all []string) {
	n := 0
	for fact := range strings.Lines(text) {
		n++
		fact = strings.TrimSuffix(fact, "\n")
		if _, there := slices.BinarySearch(today, fact); !there {
			all = append(all, fmt.Sprintf("%d: this released interface was removed or changed: %s", n, fact))
		}
	}
	return all
}

// Fields returns one line for each JSON field of a type, with the field's path and JSON type.
func Fields(name string, t reflect.Type) []string {
	switch {
	case t.Kind() == reflect.Pointer:
		return Fields(name, t.Elem())
	case t == reflect.TypeFor[time.Time](), t == reflect.TypeFor[[]byte]():
		return []string{name + " string"}
	}
	switch t.Kind() {
	case reflect.Struct:
		return structFields(name, t)
	case reflect.Slice, reflect.Array:
		return Fields(name+"[]", t.Elem())
	case reflect.Map:
		return Fields(name+"{}", t.Elem())
	case reflect.Bool:
		return []string{name + " boolean"}
	case reflect.String:
		return []string{name + " string"}
	case reflect.Interface:
		return []string{name + " any"}
	}
	return []string{name + " number"}
}

func structFields(name string, t reflect.Type) (all []string) {
	for _, f := range reflect.VisibleFields(t) {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous && tag == "":
			// VisibleFields lists the promoted fields separately.
		case f.Type.Size() == 0:
			// This field exists only to shadow another.
		case f.Type == reflect.SliceOf(reflect.PointerTo(t)):
			all = append(all, name+"."+tag+"[] recursive")
		case f.IsExported() && tag != "-" && tag != "":
			all = append(all, Fields(name+"."+tag, f.Type)...)
		case f.IsExported() && tag == "":
			all = append(all, Fields(name+"."+f.Name, f.Type)...)
		}
	}
	if len(all) == 0 {
		return []string{name + " string"} // a type with custom JSON encoding, such as a secret
	}
	return all
}

// Values is like Fields but describes a decoded JSON document.
func Values(name string, v any) (all []string) {
	switch v := v.(type) {
	case map[string]any:
		for key, inner := range v {
			all = append(all, Values(name+"."+key, inner)...)
		}
		return all
	case []any:
		for _, inner := range v {
			all = append(all, Values(name+"[]", inner)...)
		}
		return all
	case bool:
		return []string{name + " boolean"}
	case string:
		return []string{name + " string"}
	case float64:
		return []string{name + " number"}
	}
	return []string{fmt.Sprintf("%s %v", name, v)}
}
