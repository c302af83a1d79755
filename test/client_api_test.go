package test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// parsePackage returns the files of the package in a directory, without its tests.
func parsePackage(t *testing.T, dir string) (files []*ast.File) {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join("..", dir, "*.go"))
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatalf("ParseFile(%s) = %v, want nil", name, err)
		}
		files = append(files, f)
	}
	if len(files) == 0 {
		t.Fatalf("%s has no Go files", dir)
	}
	return files
}

// qualifiedName returns an expression such as fsm.Role as text, or "" if it has another form.
func qualifiedName(n ast.Node) string {
	if s, ok := n.(*ast.SelectorExpr); ok {
		if pkg, ok := s.X.(*ast.Ident); ok {
			return pkg.Name + "." + s.Sel.Name
		}
	}
	return ""
}

// A program that uses api/client must be able to name every type in its signatures and documents.
func TestClientNamesOtherPackagesOnlyInAliases(t *testing.T) {
	for _, f := range parsePackage(t, "api/client") {
		var ours []string
		for _, i := range f.Imports {
			if path := strings.Trim(i.Path.Value, `"`); within(path, module) {
				ours = append(ours, filepath.Base(path))
			}
		}
		ast.FileExports(f)
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.BlockStmt, *ast.ValueSpec:
				return false
			case *ast.TypeSpec:
				return !n.Assign.IsValid()
			}
			name := qualifiedName(n)
			if pkg, _, _ := strings.Cut(name, "."); slices.Contains(ours, pkg) {
				t.Errorf("the API of api/client uses %s, want an alias from codes.go", name)
			}
			return true
		})
	}
}

func TestClientHasEveryConstantOfItsAliases(t *testing.T) {
	exported := map[string]bool{}
	for _, f := range parsePackage(t, "api/client") {
		for _, d := range f.Decls {
			if d, ok := d.(*ast.GenDecl); ok && d.Tok != token.VAR {
				for _, spec := range d.Specs {
					switch spec := spec.(type) {
					case *ast.TypeSpec:
						exported[qualifiedName(spec.Type)] = true
					case *ast.ValueSpec:
						for _, value := range spec.Values {
							exported[qualifiedName(value)] = true
						}
					}
				}
			}
		}
	}
	checked := 0
	for _, f := range parsePackage(t, "fsm") {
		ast.FileExports(f)
		ast.Inspect(f, func(n ast.Node) bool {
			spec, ok := n.(*ast.ValueSpec)
			if !ok {
				return true
			}
			if kind, ok := spec.Type.(*ast.Ident); ok && exported["fsm."+kind.Name] {
				checked++
				if name := "fsm." + spec.Names[0].Name; !exported[name] {
					t.Errorf("api/client has no constant for %s, want one in codes.go", name)
				}
			}
			return false
		})
	}
	if checked < 50 {
		t.Errorf("found %d constants in fsm, want at least 50", checked)
	}
}
