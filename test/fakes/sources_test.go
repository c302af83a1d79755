//go:build integration

// Package fakes_test holds the servers of vendors that nobody can run to what the vendors say of their refusals.
package fakes_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestRefusalsHaveSources: each refusal of a fake stands in the table of sources, and the table has no others. Sources of what goes well are
// named where it is answered.
func TestRefusalsHaveSources(t *testing.T) {
	t.Parallel()
	for fake, table := range sources {
		given := refusalsOf(t, fake)
		told := map[string]string{}
		for source, refusals := range table {
			for refusal := range strings.SplitSeq(refusals, ",") {
				refusal = strings.TrimSpace(refusal)
				if told[refusal] != "" {
					t.Errorf("%s: %s has two sources", fake, refusal)
				}
				told[refusal] = source
			}
		}
		for _, refusal := range slices.Sorted(maps.Keys(given)) {
			if told[refusal] == "" {
				t.Errorf("%s: %s (%s) has no source: name the page or the SDK's file that shows it, or say that it is believed", fake, refusal, given[refusal])
			}
			delete(told, refusal)
		}
		for refusal, source := range told {
			t.Errorf("%s: %s of %s is answered by nobody", fake, refusal, source)
		}
	}
}

// refusalsOf finds what a fake refuses with, as "status code", and where.
func refusalsOf(t *testing.T, fake string) map[string]string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(fake, "*.go"))
	if err != nil || len(names) == 0 {
		t.Fatalf("find the fake %s: %v", fake, err)
	}
	files, found := token.NewFileSet(), map[string]string{}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(files, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if refusal := refusalIn(fake, n); refusal != "" {
				found[refusal] = files.Position(n.Pos()).String()
			}
			return true
		})
	}
	return found
}

// refusalIn reads fault{status, code, …}, and calls of xmlError and jsonError (w, status, code, …).
func refusalIn(fake string, n ast.Node) string {
	var values []ast.Expr
	switch n := n.(type) {
	case *ast.CompositeLit:
		if name, ok := n.Type.(*ast.Ident); ok && name.Name == "fault" {
			values = n.Elts
		} else if n.Type == nil && fake == "uss" { // its table of recent codes
			values = n.Elts
		}
	case *ast.CallExpr:
		if name, ok := n.Fun.(*ast.Ident); ok && (name.Name == "xmlError" || name.Name == "jsonError") {
			values = n.Args[1:]
		}
	}
	if len(values) < 2 {
		return ""
	}
	status, code := textOf(values[0]), textOf(values[1])
	if fake == "kodo" { // it has statuses of its own, and no codes
		return status
	}
	return status + " " + code
}

// textOf gives a constant as it is meant, "any" for what is not constant.
func textOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil {
			return text
		}
		return e.Value
	case *ast.SelectorExpr:
		for status := 300; status < 600; status++ {
			if name := "Status" + strings.ReplaceAll(strings.ReplaceAll(http.StatusText(status), " ", ""), "-", ""); name == e.Sel.Name {
				return fmt.Sprint(status)
			}
		}
	}
	return "any"
}
