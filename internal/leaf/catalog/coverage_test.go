package catalog

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"unicode"

	"github.com/bucketbrigade/brigade/test/chinese"
)

// coveredPackages lists the packages whose errors and warnings reach pages, emails and reports without a
// code. "/..." includes the packages below.
var coveredPackages = []string{
	"conf", "internal/schedule", "internal/leaf/placement", "fsm", "api", "api/settings", "internal/job/...", "internal/node/...",
	"internal/remote", "internal/remote/probe", "internal/change/...", "scheduler/...", "transfer/...",
}

// notForPages matches the functions whose string arguments no page shows: logs, programming errors, text
// that is searched for or sent in a header, messages that have a code, and the OpenAPI document.
var notForPages = regexp.MustCompile(`^(panic|message\.New|op|openapi\.\w+|.*\.Param|(regexp|lazyre)\.\w+|slog\.\w+|` +
	`(strings|bytes)\.(Contains|Cut|Has|Trim|Index|Split|EqualFold)\w*|.*\.(Debug|Info|Warn|Error)(Context)?|.*\.Log|.*Header\.Set)$`)

// sourceText is a string literal or a concatenation, in which %s replaces the other operands.
type sourceText struct {
	file, declaration, format string
	line                      int
}

// textsIn returns the texts of a Go file that have at least two words, of which one is English.
func textsIn(t *testing.T, file string) (texts []sourceText) {
	t.Helper()
	positions := token.NewFileSet()
	parsed, err := parser.ParseFile(positions, path.Join(moduleDir, file), nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var declaration string
	var visit func(ast.Node) bool
	visit = func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field: // Its only string is a tag.
			return false
		case *ast.CallExpr:
			if name := types.ExprString(n.Fun); name == "problemf" || name == "problemWith" {
				for _, detail := range n.Args[3:] { // Pages show the detail instead of the title.
					ast.Inspect(detail, visit)
				}
				return false
			}
			return !notForPages.MatchString(types.ExprString(n.Fun))
		case *ast.BasicLit, *ast.BinaryExpr:
			format, operands := formatOf(n.(ast.Expr))
			if len(operands) == 1 && operands[0] == n {
				return true
			}
			if len(strings.Fields(format)) > 1 && chinese.English(sampleOf(format)) != nil {
				texts = append(texts, sourceText{file, declaration, format, positions.Position(n.Pos()).Line})
			}
			for _, operand := range operands {
				ast.Inspect(operand, visit)
			}
			return false
		}
		return true
	}
	ast.Inspect(parsed, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			declaration = n.Name.Name
		case *ast.ValueSpec:
			declaration = n.Names[0].Name
		default:
			return true
		}
		ast.Inspect(n, visit)
		return false
	})
	return texts
}

// formatOf returns the text of an expression, and the operands for which it has %s.
func formatOf(e ast.Expr) (format string, operands []ast.Node) {
	if literal, ok := e.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		format, _ = strconv.Unquote(literal.Value)
		return format, nil
	}
	if sum, ok := e.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		left, leftOperands := formatOf(sum.X)
		right, rightOperands := formatOf(sum.Y)
		return left + right, append(leftOperands, rightOperands...)
	}
	return "%s", []ast.Node{e}
}

var (
	verb = regexp.MustCompile(`%(\[\d\])?[+#]?[\d.]*[svwdqcfgxUT%]`)
	// lines matches a %s between two sentences. It stands for whole lines.
	lines = regexp.MustCompile(`([a-z])%s([A-Z][a-z])`)
	// suffix matches a %s that directly follows a word. It stands for a further clause, which may be empty.
	suffix = regexp.MustCompile(`([a-z")])(%s)+($|;)`)
)

// sampleOf returns a text that a format can produce. It completes a piece of a sentence with values.
func sampleOf(format string) string {
	format = strings.NewReplacer("{bucket}", "%s", "{listen}", "%s").Replace(format) // as job.expandAdvice does
	format = lines.ReplaceAllString(format, "$1\n$2")
	format = suffix.ReplaceAllString(format, "$1$3")
	if strings.IndexAny(format, " ,;:") == 0 {
		format = "%s" + format
	}
	if strings.HasSuffix(format, " ") {
		format += "%s"
	}
	return verb.ReplaceAllStringFunc(format, func(v string) string {
		switch v[len(v)-1] {
		case '%':
			return "%"
		case 'q':
			return `"k"`
		}
		return "7"
	})
}

// coveredTexts returns the texts of the coveredPackages.
func coveredTexts(t *testing.T) (texts []sourceText) {
	t.Helper()
	for _, name := range coveredPackages {
		root, recursive := strings.CutSuffix(name, "/...")
		err := fs.WalkDir(os.DirFS(moduleDir), root, func(file string, d fs.DirEntry, err error) error {
			switch {
			case err != nil || file == root:
				return err
			case d.IsDir() && (!recursive || strings.Contains(d.Name(), "test")):
				return fs.SkipDir
			case path.Ext(file) == ".go" && !strings.HasSuffix(file, "_test.go"):
				texts = append(texts, textsIn(t, file)...)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return texts
}

// exemption is a line of testdata/exempt.txt.
type exemption struct {
	glob         string
	declarations []string // empty for whole files
}

// readLines returns the lines of a file that are neither empty nor comments.
func readLines(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.ReplaceAll(string(text), "\r", ""), "\n")
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" || strings.HasPrefix(line, "# ") })
}

func readExemptions(t *testing.T) (all []exemption) {
	t.Helper()
	for _, line := range readLines(t, "testdata/exempt.txt") {
		fields := strings.Fields(line)
		all = append(all, exemption{fields[0], fields[1:]})
	}
	return all
}

func (e exemption) covers(text sourceText) bool {
	if ok, _ := path.Match(e.glob, text.file); !ok {
		return false
	}
	return len(e.declarations) == 0 || slices.Contains(e.declarations, text.declaration)
}

// readAssembled returns the sentences in testdata/assembled.txt by their piece.
func readAssembled(t *testing.T) map[string][]string {
	t.Helper()
	all := map[string][]string{}
	for _, line := range readLines(t, "testdata/assembled.txt") {
		fields := strings.Split(line, "\t")
		all[fields[0]] = fields[1:]
	}
	return all
}

// keptWords holds the English words that translations keep, such as the values of job keys.
var keptWords = sync.OnceValue(func() map[string]bool {
	kept, word := map[string]bool{}, regexp.MustCompile(`[A-Za-z]+`)
	for _, translation := range stored.All() {
		for _, w := range word.FindAllString(translation, -1) {
			kept[w] = true
		}
	}
	return kept
})

var (
	clauseEnd = regexp.MustCompile("；|：|: |\n")
	// verbatim matches a command on its own line or after a colon, a comment in a key list, and a list of names.
	verbatim = regexp.MustCompile(`(?m)^(  |# ).*|支持的选项：.*|有效的设置：.*|：(sed|sysctl) .*`)
)

// englishIn returns the English words that remain in the translation of a text.
func englishIn(text string) (words []string) {
	for _, clause := range clauseEnd.Split(verbatim.ReplaceAllString(Translate(Chinese, text), ""), -1) {
		isTranslated := strings.ContainsFunc(clause, func(r rune) bool { return r > unicode.MaxASCII })
		if !isTranslated && !strings.Contains(clause, " ") {
			continue // A single word is a job key, an option or its value.
		}
		for _, word := range chinese.English(clause) {
			if !isTranslated || !keptWords()[word] {
				words = append(words, word)
			}
		}
	}
	return words
}

// isLabel reports whether a text is translated as a whole, by the code that shows it.
func isLabel(text string) bool {
	return slices.ContainsFunc([]Section{Help, Leftovers, Report, Legacy}, func(s Section) bool { return s.Lookup(text) != "" })
}

// With -v, the test logs the number of texts in each package.
func TestEveryErrorIsTranslated(t *testing.T) {
	type count struct{ found, translated, exempt int }
	counts, exemptions, assembled := map[string]count{}, readExemptions(t), readAssembled(t)
	usedExemptions, usedPieces := map[int]bool{}, map[string]bool{}
	for _, text := range coveredTexts(t) {
		sentences, isPiece := assembled[text.format]
		if !isPiece {
			sentences = []string{sampleOf(text.format)}
		}
		usedPieces[text.format] = isPiece
		sentence := strings.Join(sentences, "\n")
		c := counts[path.Dir(text.file)]
		c.found++
		exemption := slices.IndexFunc(exemptions, func(e exemption) bool { return e.covers(text) })
		switch words := englishIn(sentence); {
		case words == nil, isLabel(text.format):
			c.translated++
		case exemption >= 0:
			c.exempt++
			usedExemptions[exemption] = true
		default:
			t.Errorf("%s:%d: %s: Translate(%q) keeps the English words %q; add its clauses to zh/stored*.tsv, "+
				"or see testdata/assembled.txt and testdata/exempt.txt", text.file, text.line, text.declaration, sentence, words)
		}
		counts[path.Dir(text.file)] = c
	}
	for i, e := range exemptions {
		if !usedExemptions[i] {
			t.Errorf("no text needs the exemption %v; remove it from testdata/exempt.txt", e)
		}
	}
	for piece := range assembled {
		if !usedPieces[piece] {
			t.Errorf("no code has the piece %q; update testdata/assembled.txt", piece)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%s: %+v", name, counts[name])
	}
}
