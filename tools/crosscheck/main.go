// Command crosscheck type-checks a package and its dependencies for other platforms. It takes seconds,
// where a build takes minutes for each platform, because it generates no code and skips the function
// bodies of other modules. make packages does the real builds.
//
// Usage: crosscheck PACKAGE OS/ARCH...
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 3 {
		log.Fatal("usage: crosscheck PACKAGE OS/ARCH...")
	}
	for _, platform := range os.Args[2:] {
		if err := check(os.Args[1], platform); err != nil {
			log.Fatalf("%s does not compile for %s:\n%v", os.Args[1], platform, err)
		}
	}
}

// listedPackage is a package in the output of go list.
type listedPackage struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string   // the real paths of vendored imports
	Module          struct{ Main bool } // Main is true for the packages of this module
}

// check returns the errors of the first package that has any.
func check(pattern, platform string) error {
	goos, goarch, _ := strings.Cut(platform, "/")
	packages, err := list(pattern, goos, goarch)
	if err != nil {
		return err
	}
	c := checker{
		fset:    token.NewFileSet(),
		sizes:   types.SizesFor("gc", goarch),
		checked: map[string]*types.Package{"unsafe": types.Unsafe},
	}
	for _, p := range packages {
		if err := c.check(p); err != nil {
			return err
		}
	}
	return nil
}

// list returns the packages that match a pattern and all that they import, each after its imports.
func list(pattern, goos, goarch string) ([]listedPackage, error) {
	cmd := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap,Module", pattern)
	cmd.Env = append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	var packages []listedPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// checker type-checks the packages of one platform.
type checker struct {
	fset    *token.FileSet
	sizes   types.Sizes
	checked map[string]*types.Package // by import path
}

// check type-checks a package whose imports have been checked.
func (c *checker) check(p listedPackage) error {
	if c.checked[p.ImportPath] != nil {
		return nil
	}
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(c.fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	var errs []error
	conf := types.Config{
		Importer:         importer{c.checked, p.ImportMap},
		Sizes:            c.sizes,
		IgnoreFuncBodies: !p.Module.Main,
		Error:            func(err error) { errs = append(errs, err) },
	}
	c.checked[p.ImportPath], _ = conf.Check(p.ImportPath, c.fset, files, nil) // conf.Error has collected the errors.
	return errors.Join(errs...)
}

// importer resolves the imports of one package.
type importer struct {
	checked  map[string]*types.Package
	vendored map[string]string
}

// Import implements types.Importer.
func (i importer) Import(path string) (*types.Package, error) {
	if vendored, ok := i.vendored[path]; ok {
		path = vendored
	}
	if p := i.checked[path]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("go list did not name %s", path)
}
