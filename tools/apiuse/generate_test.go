//go:build integration

package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

const release = `package p
type Kind int
const First Kind = 1
type Doc struct{ Kind Kind }
func (d Doc) Size() int { return 0 }
type Reader interface{ Read(Doc) error }
func Open(name string) (Doc, error) { return Doc{}, nil }
func Keep[T any](v T) T { return v }
var Default Doc
`

// packageSet is an importer for packages that the test has checked.
type packageSet map[string]*types.Package

func (s packageSet) Import(path string) (*types.Package, error) { return s[path], nil }

func (s packageSet) check(path, source string) error {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path+".go", source, 0)
	if err != nil {
		return err
	}
	config := types.Config{Importer: s}
	s[path], err = config.Check(path, files, []*ast.File{file}, nil)
	return err
}

func TestProgramFollowsMovedTypesAndCatchesBreaks(t *testing.T) {
	released := packageSet{}
	if err := released.check("p", release); err != nil {
		t.Fatal(err)
	}
	user := generate([]*types.Package{released["p"]})

	// In the later version everything has moved to q, and p forwards to it.
	const forwarders = `package p
import "q"
type (Kind = q.Kind; Doc = q.Doc; Reader = q.Reader)
const First = q.First
var Default, Open = q.Default, q.Open
func Keep[T any](v T) T { return q.Keep(v) }
`
	for name, change := range map[string][2]string{
		"only moved":       {"", ""},
		"constant value":   {"Kind = 1", "Kind = 2"},
		"underlying type":  {"Kind int", "Kind uint"},
		"field type":       {"{ Kind Kind }", "{ Kind int }"},
		"not comparable":   {"{ Kind Kind }", "{ Kind Kind; tags []string }"},
		"pointer receiver": {"(d Doc)", "(d *Doc)"},
		"interface grows":  {"Read(Doc) error", "Read(Doc) error; Close()"},
		"parameter":        {"name string", "name []byte"},
		"variable type":    {"Default Doc", "Default *Doc"},
	} {
		later := packageSet{}
		moved := strings.NewReplacer("package p", "package q").Replace(strings.Replace(release, change[0], change[1], 1))
		if err := later.check("q", moved); err != nil {
			t.Fatalf("%s: check(q) = %v, want nil", name, err)
		}
		if err := later.check("p", forwarders); err != nil {
			t.Fatalf("%s: check(p) = %v, want nil", name, err)
		}
		err := later.check("apiuse", user)
		if wantError := change[0] != ""; (err != nil) != wantError {
			t.Errorf("%s: checking the program returned %v, want an error: %t", name, err, wantError)
		}
	}
}
