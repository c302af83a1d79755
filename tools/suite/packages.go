package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/bucketbrigade/brigade/"

// pkg is a package that has tests.
type pkg struct {
	dir     string   // relative to the root of the repository
	deps    []string // the directories of the packages in its test binary, and in the program if it runs that
	sources []string // the contents of its test files
}

// listPackages returns the packages that have tests.
func listPackages(ctx context.Context) ([]*pkg, error) {
	// With -find, go list needs none of the modules that only other suites use.
	cmd := exec.CommandContext(ctx, "go", "list", "-e", "-find", "-json=ImportPath,GoFiles,TestGoFiles,XTestGoFiles", "./...")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	var all []*pkg
	imports := map[string][]string{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var listed struct {
			ImportPath                         string
			GoFiles, TestGoFiles, XTestGoFiles []string
		}
		if err := decoder.Decode(&listed); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		p := &pkg{dir: strings.TrimPrefix(listed.ImportPath, module)}
		code, codeErr := readFiles(p.dir, listed.GoFiles)
		tests, testErr := readFiles(p.dir, slices.Concat(listed.TestGoFiles, listed.XTestGoFiles))
		if err := cmp.Or(codeErr, testErr); err != nil {
			return nil, err
		}
		imports[p.dir], p.sources = find(ownImport, code), tests
		if len(tests) > 0 {
			all = append(all, p)
		}
	}
	for _, p := range all {
		p.addDeps(imports, append(find(ownImport, p.sources), p.dir))
		if p.runsProgram() {
			p.addDeps(imports, []string{"cmd/brigade"})
		}
	}
	return all, nil
}

func readFiles(dir string, names []string) ([]string, error) {
	texts := make([]string, len(names))
	for i, name := range names {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		texts[i] = string(text)
	}
	return texts, nil
}

var (
	ownImport = regexp.MustCompile(`(?m)^(?:import |\t)(?:\S+ )?"` + regexp.QuoteMeta(module) + `([^"]+)"`)
	testName  = regexp.MustCompile(`(?m)^func (Test\w+)\(t `)
)

// find returns the first group of every match in the texts.
func find(pattern *regexp.Regexp, texts []string) (found []string) {
	for _, text := range texts {
		for _, match := range pattern.FindAllStringSubmatch(text, -1) {
			found = append(found, match[1])
		}
	}
	return found
}

// addDeps adds packages, and everything that they import, to p.deps.
func (p *pkg) addDeps(imports map[string][]string, dirs []string) {
	for _, dir := range dirs {
		if !slices.Contains(p.deps, dir) {
			p.deps = append(p.deps, dir)
			p.addDeps(imports, imports[dir])
		}
	}
}

func (p *pkg) mentions(text string) bool {
	return slices.ContainsFunc(p.sources, func(source string) bool { return strings.Contains(source, text) })
}

// runsProgram reports whether the package's tests build the real program and run it.
func (p *pkg) runsProgram() bool {
	return strings.HasPrefix(p.dir, "test/") && (p.mentions("binary.Main(") || p.mentions("binary.Find("))
}

// needsDisk reports whether the package's temporary files must be on a real file system.
func (p *pkg) needsDisk() bool { return strings.HasPrefix(p.dir+"/", "transfer/") }

func (p *pkg) hasHeavyTests() bool {
	return slices.ContainsFunc(find(testName, p.sources), regexp.MustCompile(heavy).MatchString)
}

// figureTests returns the tests in the files that import package figure.
func (p *pkg) figureTests() []string {
	return find(testName, slices.DeleteFunc(slices.Clone(p.sources), func(source string) bool {
		return !slices.Contains(find(ownImport, []string{source}), "test/figure")
	}))
}

// changedFiles returns the files that differ from a revision, and the untracked ones.
func changedFiles(ctx context.Context, revision string) (files []string, err error) {
	for _, args := range [][]string{
		{"diff", "--name-only", "--no-renames", "-z", cmp.Or(revision, "HEAD"), "--"},
		{"ls-files", "--others", "--exclude-standard", "-z"},
	} {
		cmd := exec.CommandContext(ctx, "git", args...)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("git %s: %w", args[0], err)
		}
		files = append(files, strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 })...)
	}
	return files, nil
}

// affected returns the packages whose tests can fail because of a change to the given files.
func affected(all []*pkg, files []string) []*pkg {
	return choose(all, func(p *pkg) bool { return slices.ContainsFunc(files, p.dependsOn) })
}

func (p *pkg) dependsOn(file string) bool {
	dir := path.Dir(file)
	switch {
	case file == "go.mod" || file == "go.sum" || p.dir == "test": // That package checks the rules for all files.
		return true
	case strings.HasSuffix(file, "_test.go"):
		return dir == p.dir
	case strings.HasSuffix(file, ".go"):
		return slices.Contains(p.deps, dir)
	}
	// Any other file may be embedded by a package above it, or be read by a test that names its
	// top-level directory.
	for ; dir != "." && dir != "test"; dir = path.Dir(dir) {
		if slices.Contains(p.deps, dir) {
			return true
		}
	}
	top, _, _ := strings.Cut(strings.TrimPrefix(file, "test/"), "/")
	return p.mentions("../"+top) || p.mentions(`"..", "`+top+`"`) || top == "testdata" && slices.Contains(p.deps, "test/released")
}
