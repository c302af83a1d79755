package catalog

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/test/chinese"
	"github.com/bucketbrigade/brigade/test/seeds"
)

func TestFilesAreValid(t *testing.T) {
	sections := map[string]Section{
		"page": Page, "help": Help, "report": Report, "leftovers": Leftovers, "mail": Mail, "codes": Codes, "stored": stored,
		"legacy": Legacy, "plan": Plan,
	}
	paths, err := fs.Glob(files, "zh/*")
	if err != nil || len(paths) < len(sections) {
		t.Fatalf("Glob() = %q, %v; want a file for each section", paths, err)
	}
	for _, path := range paths {
		name, _, _ := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(path, "zh/"), ".tsv"), "-")
		section, ok := sections[name]
		if !ok {
			t.Fatalf("%s belongs to no section", path)
		}
		for key, chinese := range readEntries(path) {
			if chinese == "" || strings.Contains(chinese, "\t") {
				t.Errorf("%s: %q has the translation %q, want one that is not empty", path, key, chinese)
			} else if got := section.Lookup(key); got != chinese {
				t.Errorf("%s: Lookup(%q) = %q, want %q; remove one of the two entries", path, key, got, chinese)
			}
		}
	}
}

func TestText(t *testing.T) {
	for _, tc := range []struct {
		section             Section
		lang, english, want string
	}{
		{Page, Chinese, "Key", "对象键"},
		{Help, Chinese, "Key", "配置项"},
		{Page, "en", "Key", "Key"},
		{Page, Chinese, "a label of another release", "a label of another release"},
	} {
		if got := tc.section.Text(tc.lang, tc.english); got != tc.want {
			t.Errorf("Text(%s, %q) = %q, want %q", tc.lang, tc.english, got, tc.want)
		}
	}
}

func TestTranslateByCode(t *testing.T) {
	for _, tc := range []struct {
		name string
		m    *message.Message
		want string
	}{
		{"reworded", message.New("api.no_job", "there is no %s", "{1}"), "找不到任务“{1}”"},
		{"unknown code", message.Join(message.New("later", "new text"), message.New("remedy.fix", "fix it")), "new text；请排除原因"},
		{"too few arguments", message.New("api.no_job", "no job"), "no job"},
		{"too many arguments", message.New("api.no_job", "no %s or %s", "a", "b"), "no a or b"},
		{"empty argument", message.New("doubt.gap", "missed: %s", message.Stored("")), "可能遗漏了变更："},
		{"stored lines", message.Stored("the job was edited\n  a command"), "任务被修改过\n  a command"},
	} {
		for lang, want := range map[string]string{Chinese: tc.want, "en": tc.m.Text} {
			if got := Translate(lang, tc.m.Text, tc.m); got != want {
				t.Errorf("%s: Translate(%s, %q) = %q, want %q", tc.name, lang, tc.m, got, want)
			}
		}
	}
}

func TestTranslateStored(t *testing.T) {
	tooLong := "the job was edited; " + strings.Repeat("x", maxStored)
	for english, want := range map[string]string{
		"pass 2 could not start: 403 {1}; try later":                       "第 2 轮无法开始：403 {1}; try later",
		"the job was edited; grants public access":                         "任务被修改过；允许公开访问",
		`bucket b: "k" failed: source: the file is still being written`:    `存储桶 b："k" 失败：源端：该文件仍在写入`,
		"403 (AccessDenied); check the bucket name and the endpoint":       "403 (AccessDenied)；请检查存储桶名称和端点",
		"the copy lacks: tag; run again with Y, or accept the loss with X": "副本缺少：tag；请加上 Y 重新运行，或用 X 接受这一损失",
		"an error; from a store: with a colon":                             "an error; from a store: with a colon",
		// A value ends with its clause, and a key is never translated.
		"the source directory is on node a; run another pass":   "源目录位于节点 a；请再运行一轮",
		`put "a\"; the job was edited: b": permission denied`:   `写入 "a\"; the job was edited: b"：权限不足`,
		"tags: the job was edited":                              "tags：任务被修改过",
		`put "a, affecting keys b": permission denied (EACCES)`: `写入 "a, affecting keys b"：权限不足（EACCES）`,

		"the destination s3://b/a b at http://h:1 is inside the source s3://b/meet at noon": "目标端 s3://b/a b（端点 http://h:1） 位于源端 s3://b/meet at noon 之内",

		"paused by an operator": "由操作员暂停",
		"{n} objects failed":    "{n} objects failed",
		tooLong:                 tooLong,
	} {
		if got := Translate(Chinese, english); got != want {
			t.Errorf("Translate(%q) = %q, want %q", english, got, want)
		}
	}
}

// A pattern could refer to a slot that it lacks, or be hidden by a longer one.
func TestEveryPatternTranslatesItsOwnText(t *testing.T) {
	samples := map[string]string{
		"{n}": "7", "{q}": `"k"`, "{w}": "W", "{i}": "I", "{v}": "V", "{s}": "S", "{p}": "P", "{m}": "M", "{h}": "H", "{l}": "L",
	}
	for _, p := range patterns() {
		english := slot.ReplaceAllStringFunc(p.key, func(name string) string { return samples[name] })
		want := fill(p.chinese, func(i int) string {
			if i >= len(p.slots) {
				t.Fatalf("%q refers to slot %d, but its key has %d", p.chinese, i+1, len(p.slots))
			}
			return samples[p.slots[i]]
		})
		if got := Translate(Chinese, english); got != want {
			t.Errorf("Translate(%q) = %q, want %q", english, got, want)
		}
	}
}

// Any chain of clauses keeps the words of a server, wherever they are in it.
func TestQuotationsSurvive(t *testing.T) {
	const quotation = "We encountered an internal error, please try again"
	var clauses []string
	for key := range stored.All() {
		if !slot.MatchString(key) {
			clauses = append(clauses, key)
		}
	}
	slices.Sort(clauses)
	r := rand.New(rand.NewPCG(seeds.For(t), 0))
	for range 300 {
		parts := []string{quotation}
		for range r.IntN(5) {
			parts = append(parts, clauses[r.IntN(len(clauses))])
		}
		r.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
		english := strings.Join(parts, []string{"; ", ": "}[r.IntN(2)])
		if got := Translate(Chinese, english); !strings.Contains(got, quotation) || !utf8.ValidString(got) {
			t.Errorf("Translate(%q) = %q, want it to keep %q", english, got, quotation)
		}
	}
}

// Short patterns could match what a server or the operating system says.
func TestServersKeepTheirWords(t *testing.T) {
	for _, words := range []string{
		"Access Denied", "Request has expired", "The specified key does not exist.", "The bucket is in this region: eu-west-1",
		"The request signature we calculated does not match the signature you provided. Check your key and signing method.",
		"Your proposed upload exceeds the maximum allowed size", "Please reduce your request rate.",
		"The authorization header is malformed; the region 'a' is wrong; expecting 'b'",
		"Invalid according to Policy: Policy expired.", "Forbidden: No such key: GK1", "bad token", "no such bucket",
		"invalid argument", "invalid signature", "invalid token", "check failed", "delete failed", "read timeout", "get failed",
		"unexpected error", "proxy error", "type mismatch", "region mismatch", "file exists", "3 of 5", "up to date",
		"upstream connect error or disconnect/reset before headers. reset reason: connection failure",
	} {
		if got := Translate(Chinese, words); got != words {
			t.Errorf("Translate(%q) = %q, want it unchanged", words, got)
		}
		english := `put "k": ` + words + " (Code); check the path"
		if got, want := Translate(Chinese, english), `写入 "k"：`+words+" (Code)；请检查路径"; !strings.Contains(words, "; ") && got != want {
			t.Errorf("Translate(%q) = %q, want %q", english, got, want)
		}
	}
}

// A name in quotes stays as it is, even if it reads like one of Brigade's messages.
func TestUsersKeepTheirText(t *testing.T) {
	r := rand.New(rand.NewPCG(seeds.For(t), 0))
	all := patterns()
	for _, p := range all {
		if !slices.Contains(p.slots, "{q}") {
			continue
		}
		name := strconv.Quote("a; the job was edited: " + slot.ReplaceAllString(all[r.IntN(len(all))].key, "7") + "; is missing")
		english := "job.yaml:1:2: id: " + slot.ReplaceAllString(strings.ReplaceAll(p.key, "{q}", name), "7")
		if got := Translate(Chinese, english); !strings.Contains(got, name) {
			t.Errorf("Translate(%q) = %q, want it to keep %s", english, got, name)
		}
	}
}

// Signed reports of release 0.7.0 are verified by rendering them again.
func TestLegacyWordingNeverChanges(t *testing.T) {
	const want = "4c22f965723cdcce5eff01fae8dbb5632823e214d8aafd94eaaa7cb63756b915"
	if got := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, maps.Collect(Legacy.All())))); got != want {
		t.Errorf("the entries of zh/legacy.tsv have the hash %s, want %s; undo the change", got, want)
	}
}

func BenchmarkPageWith100Errors(b *testing.B) {
	failures := chinese.Failures()
	for b.Loop() {
		for i := range 100 {
			Translate(Chinese, failures[i%len(failures)])
		}
	}
}
