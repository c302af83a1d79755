package report

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// signer makes a key and what signs with it.
func signer(t testing.TB) *keyring.Sealer {
	t.Helper()
	key, err := keyring.NewKeyFile(filepath.Join(t.TempDir(), "key"))
	if err != nil {
		t.Fatal(err)
	}
	s, err := key.Sealer()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// oddNames are names that formats could trip over.
var oddNames = []string{"=1+1", "+cmd|' /C calc'!A0", "-2", "@SUM(A1)", "＝1", "\tx", "a,b", `a"b`, "a\nb", "a\r\nb", "caf\xe9",
	"照片.jpg", "a\x00b", "a", "<script>alert(1)</script>", "\x1b[2J", "\u202egpj.exe"}

// recordsOf makes records in an order that is not theirs; the last one failed.
func recordsOf(t testing.TB, names ...string) (texts [][]byte) {
	t.Helper()
	for i, name := range names {
		r := record.Record{
			Outcome: record.Copied, Size: int64(i * 1000), At: time.Unix(1_700_000_000+int64(i), 5), ModTime: time.Unix(1_600_000_000, 0).UTC(), Node: "n",
			Sums: map[string]string{"md5": "00"}, Sent: "md5", Listed: true,
		}
		if i == len(names)-1 {
			r = record.Record{Outcome: record.Failed, Class: "permanent", Reason: "=HYPERLINK(\"http://x\") & <b>no</b>"}
		}
		r.SetKey(name)
		var text bytes.Buffer
		enc := json.NewEncoder(&text)
		enc.SetEscapeHTML(false)
		if err := enc.Encode(r); err != nil {
			t.Fatal(err)
		}
		texts = append(texts, bytes.TrimSpace(text.Bytes()))
	}
	return texts
}

// handOver writes a report of records as a node and ctl do together.
func handOver(t testing.TB, format string, by Signer, texts [][]byte, edit func(*Statement)) string {
	t.Helper()
	about := About(&fsm.Job{
		ID: "photos", Pass: 2, Type: "copy", State: fsm.Failed, Started: 1_700_000_000e9, Finished: 1_700_000_100e9,
		Counts: fsm.Counts{Copied: int64(len(texts) - 1), Failed: 1},
	}, fsm.Spec{Source: fsm.Side{URL: "s3://photos/"}, Destination: &fsm.Side{URL: "oss://archive/"}})
	summary, records := NewSummary(&about), NewCollector()
	for i, text := range texts {
		if err := summary.Add(text); err != nil {
			t.Fatal(err)
		}
		if err := records.Add(texts[len(texts)-1-i]); err != nil {
			t.Fatal(err)
		}
	}
	if err := summary.State(t.Context(), &about); err != nil {
		t.Fatal(err)
	}
	if edit != nil {
		edit(&about)
	}
	seal, err := Sign(&about, by)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "report."+format)
	if err := records.Write(t.Context(), file, format, seal); err != nil {
		t.Fatal(err)
	}
	return file
}

func verified(t *testing.T, file string) *Verdict {
	t.Helper()
	v, err := Verify(file, "")
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestReportIsWhatWasSigned(t *testing.T) {
	var many []string
	for i := range 100 {
		many = append(many, fmt.Sprint(i, strings.Repeat("k", batchText/10)))
	}
	for _, format := range Formats() {
		for name, names := range map[string][]string{"odd names": oddNames, "one": {"a"}, "many batches": many, "the same key twice": {"a", "a", "b"}} {
			t.Run(format+"/"+name, func(t *testing.T) {
				v := verified(t, handOver(t, format, signer(t), recordsOf(t, names...), nil))
				if !v.OK || v.Statement.Records != int64(len(names)) || !v.Page && v.Records != v.Statement.Records || len(v.Lacks) > 0 || v.Statement.Sums.Outcomes["failed"].Objects != 1 {
					t.Errorf("Verify() = %+v, want a valid, complete report of %d records, 1 of them failed", v, len(names))
				}
			})
		}
	}
}

// TestReportThatLacksRecords never passes for whole.
func TestReportThatLacksRecords(t *testing.T) {
	for want, edit := range map[string]func(*Statement){
		"3 records could not be read and are missing (unavailable nodes: n2)": func(s *Statement) { s.Unread, s.NodesAway, s.Settled = 3, []string{"n2"}, s.Settled+3 },
		"2 objects counted by the job but not recorded":                       func(s *Statement) { s.Settled += 2 },
		"1 key range was abandoned, so the affected objects have no records":  func(s *Statement) { s.GivenUp = 1 },
		"the job is paused": func(s *Statement) { s.State = fsm.Paused },
	} {
		v := verified(t, handOver(t, JSONLines, signer(t), recordsOf(t, "a", "b"), edit))
		if !v.OK || len(v.Lacks) != 1 || !strings.Contains(v.Lacks[0], want) {
			t.Errorf("lacks %q, problems %q, want %q", v.Lacks, v.Problems, want)
		}
	}
}

// edited replaces a text in a report that is written, and verifies it.
func edited(t *testing.T, file, old, with string) *Verdict {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil || !bytes.Contains(text, []byte(old)) {
		t.Fatalf("no %q in %s (%v)", old, text, err)
	}
	if err := os.WriteFile(file, bytes.Replace(text, []byte(old), []byte(with), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	return verified(t, file)
}

// TestNoFormulas: spreadsheets compute what begins so.
func TestNoFormulas(t *testing.T) {
	f, err := os.Open(handOver(t, CSV, signer(t), recordsOf(t, oddNames...), nil))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	rows, err := csv.NewReader(f).ReadAll()
	if err != nil || len(rows) != len(oddNames)+2 {
		t.Fatalf("ReadAll() = %d rows, %v; want %d rows", len(rows), err, len(oddNames)+2)
	}
	for _, cells := range rows {
		for i, text := range cells {
			record := i == len(cells)-1 // JSON, as it was written
			if first, _ := utf8.DecodeRuneInString(text); strings.ContainsRune("=+-@＝＋－＠\t\r", first) || !record && strings.ContainsAny(text, "\r\n\x1b\u202e") {
				t.Errorf("CSV cell = %q, want no leading formula character and no unescaped control characters", text)
			}
		}
	}
}

// TestPage: a page stands alone, shows what users chose as text, and cannot be changed.
func TestPageSaysWhenACheckDoesNotApply(t *testing.T) {
	// Reports with layout 0 were signed with a count of zero, and must keep rendering it.
	for layout, want := range []bool{false, true} {
		name := handOver(t, HTML, signer(t), nil, func(s *Statement) { s.Layout = layout })
		text, err := os.ReadFile(name)
		if got := bytes.Contains(text, []byte("not applicable")); err != nil || got != want {
			t.Errorf(`layout %d: the page has "not applicable": %v, error %v; want %v`, layout, got, err, want)
		}
	}
}

func TestPage(t *testing.T) {
	by := signer(t)
	write := func() string {
		return handOver(t, HTML, by, recordsOf(t, "a", "b", "<img src=x onerror=alert(1)>"), func(s *Statement) { s.Unread, s.Settled = 2, s.Settled+2 })
	}
	text, err := os.ReadFile(write())
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"This report is incomplete: 2 records could not be read", "&lt;img src=x", "<svg ", "=HYPERLINK(&#34;http://x&#34;) &amp; &lt;b&gt;no"} {
		if !bytes.Contains(text, []byte(want)) {
			t.Errorf("the page lacks %q", want)
		}
	}
	for _, bad := range []string{"<img", "<script", "src=\"", "href", "ZgotmplZ"} {
		if bytes.Contains(text, []byte(bad)) {
			t.Errorf("the page has %q", bad)
		}
	}
	if v := edited(t, write(), "This report is incomplete: 2 records", "This report is incomplete: 0 records"); v.OK || !strings.Contains(v.Problems[0], "the HTML was modified") {
		t.Errorf(`Verify() problems = %q, want "the HTML was modified"`, v.Problems)
	}
	if v := edited(t, write(), "brigade-report ", "brigade-report A"); v.OK {
		t.Error("a page without its seal passes")
	}
}

// TestPageOfEarlierRelease checks an HTML report that release 0.5.0 wrote with its own wording.
func TestPageOfEarlierRelease(t *testing.T) {
	text, err := os.ReadFile("testdata/release-0.5.0.html")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "report.html")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if v := verified(t, file); !v.OK || len(v.Lacks) != 1 {
		t.Errorf("problems = %q, lacks = %q; want an intact report of a paused job", v.Problems, v.Lacks)
	}
	if v := edited(t, file, "pass 1: paused", "pass 1: succeeded"); v.OK {
		t.Error("a modified report was accepted")
	}
}

// TestClusterPageWithOldWording checks a report that has the wording of release 0.5.0 and also
// names the nodes that worked on the job. Its version string is 0.5.0.
func TestClusterPageWithOldWording(t *testing.T) {
	if v := verified(t, "testdata/cluster-old-wording.html"); !v.OK || len(v.Statement.WorkedBy) == 0 {
		t.Errorf("verdict = %+v, want an intact report that names its nodes", v)
	}
}
