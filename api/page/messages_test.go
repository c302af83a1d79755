package page

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

func TestMessagesAreTranslated(t *testing.T) {
	english := fsm.DisplayReason("1 of 2 buckets failed (tags); tags: 1 objects failed, 0 ranges were given up")
	if got, want := TranslateMessage(chinese, english), "2 个存储桶中有 1 个失败（tags）；tags：1 个对象失败"; got != want {
		t.Errorf("TranslateMessage(%q) = %q, want %q", english, got, want)
	}
	b := signedInAs(t, fsm.Viewer)
	b.lang = chinese
	b.get("/jobs/none").expect(t, http.StatusNotFound, "找不到任务")
}

func TestStoreErrorsAreTranslated(t *testing.T) {
	denied := (&store.Permissions{List: "s3:ListBucket"}).Deny(&store.Error{Op: "list", Hint: wire.HintRights, Code: "AccessDenied"})
	serverText := "wrong signature."
	secret := &store.Error{Err: errors.New(serverText), Code: "SignatureDoesNotMatch", RequestID: "7", Hint: wire.HintSecret}
	for english, want := range map[string]string{
		"source s3://b/ at http://h:1: " + denied.Plain(): "源端 s3://b/（端点 http://h:1）：(AccessDenied)；凭证没有执行此操作的权限：list 需要 s3:ListBucket",
		"destination s3://b/: " + secret.Plain():          "目标端 s3://b/：签名错误（SignatureDoesNotMatch）[请求 7]；" + TranslateMessage(chinese, wire.HintSecret),
	} {
		if got := TranslateMessage(chinese, english); got != want {
			t.Errorf("TranslateMessage(%q) = %q, want %q", english, got, want)
		}
	}
}

// The test covers the hints that are written as one literal, in the form in which users see them.
func TestEveryHintIsTranslated(t *testing.T) {
	const hintFile = "internal/leaf/catalog/zh/stored-hints.tsv"
	continued := regexp.MustCompile(`" \+\s+"`)
	literal := regexp.MustCompile(`(?:[hH]int\w* *[:=] (?:store\.\w+, )?|Rule[({]store\.\w+, )"(\w[^"\\]+)"[,)}\n]`)
	hints := []string{wire.HintUSSAccess}
	for _, dir := range []string{"transfer", "transfer/internal/*", "transfer/request", "transfer/store/*"} {
		files, _ := filepath.Glob("../../" + dir + "/*.go")
		for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.Contains(f, "test") }) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, match := range literal.FindAllSubmatch(continued.ReplaceAll(text, nil), -1) {
				hints = append(hints, string(match[1]))
			}
		}
	}
	used := map[string]bool{}
	for _, hint := range hints {
		for clause := range strings.SplitSeq((&store.Error{Hint: hint}).Plain(), "; ") {
			used[clause] = true
			if TranslateMessage(chinese, clause) == clause {
				t.Errorf("the hint %q has no translation; add it to %s", clause, hintFile)
			}
		}
	}
	table, err := os.ReadFile("../../" + hintFile)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(table)) {
		if clause, _, isEntry := strings.Cut(line, "\t"); isEntry && !used[clause] {
			t.Errorf("no hint contains %q; remove it from %s", clause, hintFile)
		}
	}
}
