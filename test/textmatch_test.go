package test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// textReaders are the files that may match stored sentences.
var textReaders = []string{
	"internal/leaf/reasoncode/stored.go",
	"transfer/record/reason.go", // the format of records, which is part of the Go API
}

const allowedMatchesFile = "testdata/textmatches.txt"

var (
	searchFunction = regexp.MustCompile(`^strings\.(Contains|HasPrefix|HasSuffix|Cut|CutPrefix|CutSuffix|Index|LastIndex)$`)
	regexpMethod   = regexp.MustCompile(`^(MatchString|Find(All)?String\w*)$`)
	// sentenceName matches the expressions that hold a message for people.
	sentenceName = regexp.MustCompile(`(?i)(reason|problem|message|why|hint|detail|warning|cause|remedy|\.error\(\))\)*$`)
	twoWords     = regexp.MustCompile(`[A-Za-z]{2} [a-z]{2}`)
)

// phraseSet holds the names of the constants and variables whose values contain words.
type phraseSet map[string]bool

func (s phraseSet) addFrom(file *ast.File) {
	for n := range ast.Preorder(file) {
		if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 && s.in(file, spec.Values[0]) {
			s[file.Name.Name+"."+spec.Names[0].Name] = true
		}
	}
}

// in reports whether an expression of file is text, or a regular expression, with words in it.
func (s phraseSet) in(file *ast.File, e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return twoWords.MatchString(text)
	case *ast.BinaryExpr:
		return s.in(file, e.X) || s.in(file, e.Y)
	case *ast.Ident:
		return s[file.Name.Name+"."+e.Name]
	case *ast.SelectorExpr:
		return s[types.ExprString(e)]
	case *ast.CallExpr:
		return slices.Contains([]string{"regexp.MustCompile", "lazyre.New"}, types.ExprString(e.Fun)) && s.in(file, e.Args[0])
	}
	return false
}

// textMatches returns the patterns that a file looks for in messages, and the phrases that it looks
// for in any text. Equality with a named constant does not count, because rewording cannot break it.
func textMatches(file *ast.File, phrases phraseSet) (patterns []ast.Expr) {
	isSentence := func(e ast.Expr) bool { return e != nil && sentenceName.MatchString(types.ExprString(e)) }
	search := func(subject, pattern ast.Expr) {
		if isSentence(subject) || phrases.in(file, pattern) {
			patterns = append(patterns, pattern)
		}
	}
	compare := func(subject, value ast.Expr) {
		if (phraseSet{}).in(file, value) && isSentence(subject) {
			patterns = append(patterns, value)
		}
	}
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.CallExpr:
			switch method, ok := n.Fun.(*ast.SelectorExpr); {
			case !ok || len(n.Args) == 0:
			case regexpMethod.MatchString(method.Sel.Name):
				search(n.Args[0], method.X)
			case searchFunction.MatchString(types.ExprString(method)):
				search(n.Args[0], n.Args[1])
			}
		case *ast.BinaryExpr:
			if n.Op == token.EQL || n.Op == token.NEQ {
				compare(n.X, n.Y)
			}
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				for _, value := range clause.(*ast.CaseClause).List {
					compare(n.Tag, value)
				}
			}
		}
	}
	return patterns
}

func TestNoDecisionMatchesOurOwnText(t *testing.T) {
	list, err := os.ReadFile(allowedMatchesFile)
	if err != nil {
		t.Fatal(err)
	}
	allowed := strings.Split(string(list), "\n")
	positions, phrases, files := token.NewFileSet(), phraseSet{}, map[*ast.File]string{}
	for _, p := range packages(t) {
		if withinAny(p.name(), "test", "tools") || strings.HasSuffix(p.name(), "test") {
			continue
		}
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			phrases.addFrom(file)
			// Providers must read the messages of servers.
			if !strings.HasPrefix(p.name(), "transfer/store/") && !slices.Contains(textReaders, p.name()+"/"+name) {
				files[file] = p.name()
			}
		}
	}
	for file, pkg := range files {
		for _, pattern := range textMatches(file, phrases) {
			if entry := pkg + " " + types.ExprString(pattern); !slices.Contains(allowed, entry) {
				t.Errorf("%s matches text; use a typed error or package reasoncode or, if the text is another program's, add to %s: %s",
					positions.Position(pattern.Pos()), allowedMatchesFile, entry)
			}
		}
	}
}

func TestTextMatchesAreFound(t *testing.T) {
	for statement, want := range map[string]int{
		`_ = strings.Contains(j.Reason, x)`:                1,
		`_ = strings.HasPrefix(err.Error(), "source")`:     1,
		`_ = strings.Contains(renamed, "was deleted")`:     1,
		`_ = strings.HasSuffix(renamed, marker)`:           1,
		`_ = re.FindAllStringSubmatch(reason, -1)`:         1,
		`_ = regexp.MustCompile("is gone").MatchString(s)`: 1,
		`_ = j.Reason == "the pass failed"`:                1,
		`switch j.Problem { case "no node": }`:             1,
		`_ = j.Reason == "" || j.Reason == marker`:         0,
		`_ = strings.HasPrefix(key, "logs/")`:              0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", `package p; const marker = "not requested"; func f() {`+statement+`}`, 0)
		if err != nil {
			t.Fatal(err)
		}
		phrases := phraseSet{}
		phrases.addFrom(file)
		if got := len(textMatches(file, phrases)); got != want {
			t.Errorf("textMatches(%s) found %d, want %d", statement, got, want)
		}
	}
}

// Records and queues store these sentences without codes, so rewording one would change a decision.
func TestSentencesWithoutCodesAreStillProduced(t *testing.T) {
	for _, c := range []struct{ pkg, text string }{
		{"fsm", `"; is it mounted? `},
		{"internal/job", `"only subdirectories become buckets`},
		{"scheduler/follow", `"bucket " + bucket + ": "`},
		{"transfer", `"the listing is now empty`},
		{"transfer", `Reason = "not at the source"`},
		{"transfer/filter", `"excluded by "`},
		{"transfer/filter", `"another tool would keep it with the same patterns"`},
		{"transfer/history", `"the history differs at the destination`},
		{"transfer/history", `run the job with migration.hide_newer=true`},
		{"transfer/compare", ", but the job requests "},
		{"transfer/history", ", but the job requests "},
	} {
		produces := func(name string) bool {
			source, _ := os.ReadFile(name)
			return !strings.HasSuffix(name, "_test.go") && strings.Contains(string(source), c.text)
		}
		if files, _ := filepath.Glob("../" + c.pkg + "/*.go"); !slices.ContainsFunc(files, produces) {
			t.Errorf("%s no longer contains %s; add the new wording to %s", c.pkg, c.text, textReaders[0])
		}
	}
}
