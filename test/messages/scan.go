// Package messages finds the texts in Brigade's source that a user may see.
package messages

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	// Quoted replaces a value that package cmdline quotes.
	Quoted = "VALUE"
	// variable replaces an operand of + that is not a literal.
	variable = "\x00"
)

// Message is a text in the source that a user may see.
type Message struct {
	File      string // relative to the module
	Line      int
	Text      string
	IsHelp    bool // the text is part of the help of a command or flag
	IsExample bool // the text is the example of a command, so its variables are not the user's
	IsBuilt   bool // the text stands for a call that builds a command
}

// takesHelp matches the functions whose arguments are help texts.
var takesHelp = regexp.MustCompile(`(VarP?F?|CtlVerb|NodeVerb)$`)

// InModule returns the string expressions and the templates of the module in dir.
func InModule(t *testing.T, dir string) (all []Message) {
	t.Helper()
	root := os.DirFS(dir)
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (name[0] == '.' || slices.Contains([]string{"test", "tools", "docs", "bin"}, name)),
			d.IsDir() && slices.Contains([]string{"testdata", "treetest", "storetest", "conftest"}, d.Name()):
			return fs.SkipDir
		case strings.HasSuffix(name, "_test.go") || !slices.Contains([]string{".go", ".txt", ".html"}, path.Ext(name)):
			return nil
		}
		data, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		if path.Ext(name) == ".go" {
			found, err := InGo(name, data)
			all = append(all, found...)
			return err
		}
		text := regexp.MustCompile(`\{\{command "([^"]+)" [^}]*\}\}`).ReplaceAllString(string(data), "brigade $1 "+Quoted)
		text = regexp.MustCompile(`(?s)<style>.*</style>`).ReplaceAllString(text, "")
		all = append(all, Message{File: name, Line: 1, Text: regexp.MustCompile(`\{\{\.[^}]*\}\}`).ReplaceAllString(text, variable)})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// InGo returns the string expressions of one Go file.
func InGo(name string, data []byte) (all []Message, err error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, data, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var exampleEnd, helpEnd token.Pos
	covered := map[ast.Node]bool{} // the parts of expressions that have been read as a whole
	ast.Inspect(file, func(n ast.Node) bool {
		var text string
		switch n := n.(type) {
		case *ast.ImportSpec:
			return false
		case *ast.KeyValueExpr:
			if key, ok := n.Key.(*ast.Ident); ok && slices.Contains([]string{"Use", "Short", "Long", "Example"}, key.Name) {
				helpEnd = n.End()
				if key.Name == "Example" {
					exampleEnd = n.End()
				}
			}
		case *ast.AssignStmt:
			if field, ok := n.Lhs[0].(*ast.SelectorExpr); ok && slices.Contains([]string{"Usage", "Long", "Example"}, field.Sel.Name) {
				helpEnd = n.End()
			}
		case *ast.CallExpr:
			text = builtCommand(n, covered)
			if takesHelp.MatchString(types.ExprString(n.Fun)) {
				helpEnd = max(helpEnd, n.End())
			}
		case *ast.BinaryExpr, *ast.BasicLit:
			text = textOf(n.(ast.Expr), covered)
		}
		if strings.Contains(text, " ") { // A single word is an argument or a name, not advice.
			_, isBuilt := n.(*ast.CallExpr)
			all = append(all, Message{name, files.Position(n.Pos()).Line, text, n.Pos() < helpEnd, n.Pos() < exampleEnd, isBuilt})
		}
		return true
	})
	return all, nil
}

// textOf returns the value of a string literal or a concatenation.
func textOf(e ast.Expr, covered map[ast.Node]bool) string {
	if covered[e] {
		return ""
	}
	switch e := e.(type) {
	case *ast.BasicLit:
		if e.Kind == token.STRING {
			covered[e] = true
			text, _ := strconv.Unquote(e.Value)
			return text
		}
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			covered[e] = true
			return textOf(e.X, covered) + textOf(e.Y, covered)
		}
	}
	return variable
}

// builtCommand returns the text that a call of one of the functions that build commands stands for, or
// "" for any other call.
func builtCommand(call *ast.CallExpr, covered map[ast.Node]bool) string {
	function, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || covered[call] {
		return ""
	}
	covered[call] = true
	var lead string
	switch receiver, _ := function.X.(*ast.Ident); function.Sel.Name {
	case "New":
		if receiver != nil && receiver.Name == "cmdline" {
			lead = "brigade "
		}
	case "LocalCommand", "LocalJobCommand", "command":
		lead = "brigade ctl "
	case "CommandWith":
		lead = "use "
	case "BadFlag":
		return "flag --" + textOf(call.Args[0], covered)
	case "With":
		if inner, ok := function.X.(*ast.CallExpr); ok {
			if lead = builtCommand(inner, covered); lead != "" {
				lead += " "
			}
		}
	}
	if lead == "" || len(call.Args) == 0 {
		return ""
	}
	var words []string
	for _, arg := range call.Args {
		words = append(words, strings.ReplaceAll(textOf(arg, covered), variable, Quoted))
	}
	if function.Sel.Name != "With" && strings.Contains(words[0], Quoted) {
		return "" // The callers name the command.
	}
	if strings.HasPrefix(function.Sel.Name, "Local") {
		words = append(words, "--local", "--state-dir")
	}
	return lead + strings.Join(words, " ")
}
