//go:build integration

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestTerms(t *testing.T) {
	for statement, want := range map[string]string{
		"if a {}":                           "a",
		"if a && !(b || c > 1) {}":          "a, b, c > 1",
		"if f(a || b) {}":                   "f(a || b), a, b",
		"if err != nil {}":                  "",
		"if err != nil || a {}":             "err != nil, a",
		"switch { case a, b: ; default: }":  "a, b",
		"switch a { case b: }":              "",
		"return a + b, !c, d <= e, -f, g()": "!c, d <= e",
		"x := a && b":                       "a, b",
		"const x = a && b":                  "",
	} {
		path := filepath.Join(t.TempDir(), "p.go")
		write(t, path, "package p; func f() { "+statement+" }\n")
		mutants, err := mutantsOf(path)
		if err != nil {
			t.Fatal(err)
		}
		var terms []string
		for _, m := range mutants {
			if m.mutation == negate {
				terms = append(terms, m.term)
			}
		}
		if got := strings.Join(terms, ", "); got != want {
			t.Errorf("the terms of %q are %q, want %q", statement, got, want)
		}
	}
}

func TestOnlyUntestedTermsSurvive(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "go.mod", "module p\n")
	write(t, "rule.go", `package p
func mayDelete(copied, locked, forced bool) bool {
	return copied && !locked || forced
}
`)
	write(t, "rule_test.go", `package p
import "testing"
func TestCopied(t *testing.T) {
	if !mayDelete(true, false, false) || mayDelete(false, false, false) { t.Fail() }
}`)
	write(t, "other_test.go", `package p
import "testing"
func TestForced(t *testing.T) {
	if !mayDelete(false, false, true) { t.Fail() }
}`)
	var out strings.Builder
	if err := run(t.Context(), options{files: []string{"rule.go"}}, &out); err == nil {
		t.Error("run succeeded, want an error because fewer than 90% were caught")
	}
	want := `testing 6 of 6 mutants, seed 0
survived: rule.go:3:19: drop !locked
.: caught 5 of 6
the tests caught 5 of 6 mutants
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("output (-want +got):\n%s", diff)
	}

	write(t, "rule_test.go", `package p; import "testing"; func TestBroken(t *testing.T) { t.Fail() }`)
	if err := run(t.Context(), options{files: []string{"rule.go"}}, &out); err == nil {
		t.Error("run succeeded with a test that always fails, want an error")
	}
}

func TestCodeMapListsExistingFiles(t *testing.T) {
	files, err := safetyFiles("../..")
	if err != nil || len(files) == 0 {
		t.Fatalf("safetyFiles = %v, %v, want some files", files, err)
	}
	if _, err := findMutants(files); err != nil {
		t.Error(err)
	}
}
