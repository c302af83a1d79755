package page

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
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
		"transfer/internal/*", "transfer/record",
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
