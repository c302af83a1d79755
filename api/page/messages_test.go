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
	m, err := readMessages()
	if err != nil {
		t.Fatal(err)
	}
	for english, want := range map[string]string{
		fsm.DisplayReason("1 of 2 buckets failed (tags); tags: 1 objects failed, 0 ranges were given up"): "2 个存储桶中有 1 个失败（tags）；tags：1 个对象失败",
		"pass 2 could not start: 403 {1}; try later":                                                      "第 2 轮无法开始：403 {1}; try later",
		"the job was edited; grants public access":                                                        "任务被修改过；允许公开访问",
		`bucket b: "k" failed: source: the file is still being written`:                                   `存储桶 b："k" 失败：源端：该文件仍在写入`,
		"403 (AccessDenied); check the bucket name and the endpoint":                                      "403 (AccessDenied)；请检查存储桶名称和端点",
		"the copy lacks: tag; run again with Y, or accept the loss with X":                                "副本缺少：tag；请加上 Y 重新运行，或用 X 接受这一损失",
		"an error; from a store":                                                                          "an error; from a store",
	} {
		if got := m.translate(chinese, english); got != want {
			t.Errorf("translate(%q) = %q, want %q", english, got, want)
		}
	}
	for _, p := range m {
		for _, argument := range messageArgument.FindAllString(p.chinese, -1) {
			if i := int(argument[1] - '0'); i < 1 || i > len(p.slots) {
				t.Errorf("%q refers to %s, but its message has %d slots", p.chinese, argument, len(p.slots))
			}
		}
	}
	b := signedInAs(t, fsm.Viewer)
	b.lang = chinese
	b.get("/jobs/none").expect(t, http.StatusNotFound, "找不到任务")
}

// A reworded message would silently lose its translation.
func TestTranslatedMessagesExist(t *testing.T) {
	var source strings.Builder
	for _, dir := range []string{
		"api", "fsm", "scheduler", "scheduler/*", "internal/job/bucketsetup",
		"internal/job/leftbehind", "transfer/store/wire", "transfer/history",
		"change/*", "internal/job", "internal/job/plan", "internal/job/selection", "internal/node/jobservice", "transfer",
		"transfer/internal/*", "transfer/record", "transfer/store", "transfer/store/file", "internal/node/notices",
	} {
		files, _ := filepath.Glob("../../" + dir + "/*.go")
		for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			source.Write(text)
		}
	}
	source.WriteString(fsm.DisplayReason("2 objects were not deleted from the source")) // assembled from parts
	source.WriteString(", and the bucket already existed")
	text, err := site.ReadFile(messageFile)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		english, _, _ := strings.Cut(line, "\t")
		longest := slices.MaxFunc(messageSlot.Split(english, -1), func(a, b string) int { return len(a) - len(b) })
		// The code derives singulars, and assembles sentences around punctuation.
		if !strings.HasPrefix(english, "1 ") && !strings.Contains(source.String(), strings.Trim(longest, " ,;:(")) {
			t.Errorf("no message contains %q; update %s", longest, messageFile)
		}
	}
}

func TestStoreErrorsAreTranslated(t *testing.T) {
	denied := (&store.Permissions{List: "s3:ListBucket"}).Deny(&store.Error{Op: "list", Hint: wire.HintRights, Code: "AccessDenied"})
	serverText := "wrong signature."
	secret := &store.Error{Err: errors.New(serverText), Code: "SignatureDoesNotMatch", RequestID: "7", Hint: wire.HintSecret}
	for english, want := range map[string]string{
		"source s3://b/ at http://h:1: " + denied.Plain(): "源端 s3://b/ at http://h:1：(AccessDenied)；凭证没有执行此操作的权限：list 需要 s3:ListBucket",
		"destination s3://b/: " + secret.Plain():          "目标端 s3://b/：签名错误（SignatureDoesNotMatch）[请求 7]；" + TranslateMessage(chinese, wire.HintSecret),
	} {
		if got := TranslateMessage(chinese, english); got != want {
			t.Errorf("TranslateMessage(%q) = %q, want %q", english, got, want)
		}
	}
}

// The test covers the hints that are written as one literal, in the form in which users see them.
func TestEveryHintIsTranslated(t *testing.T) {
	continued := regexp.MustCompile(`" \+\s+"`)
	literal := regexp.MustCompile(`(?:[hH]int\w* *[:=] (?:store\.\w+, )?|Rule[({]store\.\w+, )"(\w[^"\\]+)"[,)}\n]`)
	hints := []string{wire.HintUSSAccess}
	for _, dir := range []string{"transfer", "transfer/request", "transfer/store/*"} {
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
	for clause := range chineseHints() {
		if !used[clause] {
			t.Errorf("no hint contains %q; remove it from %s", clause, hintFile)
		}
	}
}
