// Command apiuse prints a Go program that uses every exported name of a module, with the types
// that the names have there. If the program compiles against a later version of the module, so do
// the programs that others wrote against this one.
//
// It complements apidiff, which cannot follow an alias into another package and therefore reports
// every use of a moved type as a change. See test/apidiff.sh.
//
// Usage:
//
//	apiuse DIR
package main

import (
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: apiuse DIR")
	}
	packages, err := load(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Print(generate(packages))
}

// unsupported matches the import paths that the compatibility promise does not cover.
var unsupported = regexp.MustCompile(`/(internal|test)(/|$)`)

// load returns the importable packages of the module in dir.
func load(dir string) ([]*types.Package, error) {
	list := exec.Command("go", "list", "-export", "-deps", "-json=ImportPath,Name,Export,DepOnly", "./...")
	list.Dir, list.Stderr = dir, os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	exports := map[string]string{}
	imports := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	var packages []*types.Package
	for decoder := json.NewDecoder(strings.NewReader(string(out))); decoder.More(); {
		var listed struct {
			ImportPath, Name, Export string
			DepOnly                  bool
		}
		if err := decoder.Decode(&listed); err != nil {
			return nil, err
		}
		exports[listed.ImportPath] = listed.Export
		if listed.DepOnly || listed.Export == "" || listed.Name == "main" || unsupported.MatchString(listed.ImportPath) {
			continue
		}
		p, err := imports.Import(listed.ImportPath)
		if err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	return packages, nil
}
