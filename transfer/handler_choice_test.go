package transfer

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// TestKeysIgnoreJobType checks that the code between a key's comparison and its record leaves the
// job's type, and whether it watches, to the functions that run once per task.
func TestKeysIgnoreJobType(t *testing.T) {
	t.Parallel()
	onPath := regexp.MustCompile(`^(batch|compare|copy|multipart|handler|pipeline|job|lookup|protect|refresh|requested)`)
	perTask := []string{"newKeyHandler", "newObjectHandler", "keepPermissions"}
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	files := token.NewFileSet()
	for _, name := range names {
		if isTest, _ := filepath.Match("*_test.go", name); isTest || !onPath.MatchString(name) {
			continue
		}
		file, err := parser.ParseFile(files, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				return !slices.Contains(perTask, n.Name.Name)
			case *ast.SelectorExpr:
				if field := n.Sel.Name; field == "Type" || field == "Watched" || field == "Follower" {
					t.Errorf("%s reads Job.%s, want a handler or a field of policy", files.Position(n.Pos()), field)
				}
			}
			return true
		})
	}
}
