package page

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/openapi"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// messageCalls returns the source text of the arguments of each call of message.New in the product.
func messageCalls(t *testing.T) (calls [][]string) {
	t.Helper()
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "bin" || d.Name() != ".." && strings.HasPrefix(d.Name(), ".")):
			return filepath.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(text), `/leaf/message"`) {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		source := func(n ast.Node) string { return string(text[n.Pos()-file.FileStart : n.End()-file.FileStart]) }
		for n := range ast.Preorder(file) {
			if call, ok := n.(*ast.CallExpr); ok && source(call.Fun) == "message.New" {
				var args []string
				for _, arg := range call.Args {
					args = append(args, source(arg))
				}
				calls = append(calls, args)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return calls
}

func TestCodesMatchTheirTranslations(t *testing.T) {
	const codeFile = "internal/leaf/catalog/zh/codes.tsv"
	argument := regexp.MustCompile(`\{\d\}`)
	formats := map[string]string{}
	for _, call := range messageCalls(t) {
		code, format := strings.Trim(call[0], `"`), call[1]
		if other, seen := formats[code]; seen && other != format {
			t.Errorf("code %s has the formats %s and %s, want one", code, other, format)
		}
		formats[code] = format
		var want []string
		for i := range call[2:] {
			want = append(want, fmt.Sprintf("{%d}", i+1))
		}
		translation := catalog.Codes.Lookup(code)
		got := slices.Sorted(slices.Values(argument.FindAllString(translation, -1)))
		if translation == "" {
			t.Errorf("code %s has no translation in %s", code, codeFile)
		} else if !slices.Equal(got, want) {
			t.Errorf("the translation of %s has the arguments %v, want %v", code, got, want)
		}
	}
	for _, code := range openapi.ProblemCodes() {
		formats["problem."+code] = "heading"
	}
	for code := range catalog.Codes.All() {
		if formats[code] == "" && code != message.CodeJoin && code != message.CodeCount {
			t.Errorf("nothing produces code %q; remove it from %s", code, codeFile)
		}
	}
}

func TestTranslateMessage(t *testing.T) {
	cause := jobstatus.NewCause(fsm.Cause{Code: fsm.CauseOutage, Buckets: []string{"tags"}, Detail: "the server is unreachable"})
	conflicts := jobstatus.Verdict(&fsm.Job{Type: fsm.TypeCopy, State: fsm.Waiting, Counts: fsm.Counts{Conflicts: 1200}})
	for _, tc := range []struct {
		name string
		m    *client.Message
		want string
	}{
		{"name that matches a pattern", cause.Message, "存储不可用；存储桶：tags；错误：" + TranslateMessage(chinese, "the server is unreachable")},
		{"count", conflicts.Find(fsm.DoubtConflicts).Message, "1,200 个对象与源端不同，但可能是应用写入或删除的"},
	} {
		for lang, want := range map[string]string{chinese: tc.want, english: tc.m.Text} {
			if got := TranslateMessage(lang, tc.m.Text, tc.m); got != want {
				t.Errorf("%s: TranslateMessage(%s, %q) = %q, want %q", tc.name, lang, tc.m, got, want)
			}
		}
	}
	const fromOlderNode = "the job was canceled"
	if got := TranslateMessage(chinese, fromOlderNode, nil); got != fromOlderNode {
		t.Errorf("TranslateMessage(%q) without a code = %q, want it unchanged", fromOlderNode, got)
	}
}

func TestJobPageTranslatesCodes(t *testing.T) {
	p := newStand(t).page
	for condition, want := range map[fsm.Condition]string{fsm.ConditionOK: "没有节点接收工作", fsm.ConditionBlocked: "请启动节点"} {
		health := &client.JobHealth{Condition: condition, Cause: jobstatus.NewCause(fsm.Cause{Code: fsm.CauseNoNodes})}
		text, err := p.render(chinese, "job.html", newDetail(jobHead{jobRow: newRow(&client.Job{State: fsm.Pending, Health: health})}))
		if err != nil {
			t.Fatal(err)
		}
		wantVisible(t, string(text), want)
		if strings.Contains(string(text), health.Cause.Text) {
			t.Errorf("the Chinese page of a job that is %s contains %q, want no English", condition, health.Cause.Text)
		}
	}
}
