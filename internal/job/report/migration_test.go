package report

import (
	"encoding/json"
	"fmt"
	"html/template"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// hour returns a time in the sample migration.
func hour(n int64) int64 { return 1_700_000_000e9 + n*int64(time.Hour) }

// sample is a job whose third pass skipped what its first had copied.
type sample struct {
	job     fsm.Job
	spec    fsm.Spec
	records []record.Record
	buckets []client.Bucket
	check   *Check
}

func newSample() *sample {
	s := &sample{
		job: fsm.Job{
			ID: "photos", Type: fsm.TypeCopy, State: fsm.Succeeded, Pass: 3, Submitted: hour(0), Started: hour(50), Finished: hour(51),
			Totals: &fsm.Totals{
				Began: hour(0), Passes: 3, ByPasses: fsm.Work{Copied: 2, Bytes: 9e6}, ByChanges: fsm.Work{Copied: 1, Bytes: 1e6, Deleted: 4},
				Timeline: []int64{5e6, 4e6, 0, 0, 1e6}, Step: int64(8 * time.Hour),
			},
		},
		spec: fsm.Spec{
			Source:      fsm.Side{URL: "s3://photos/2019/?endpoint=https://minio.example.com:9000", Remote: "old"},
			Destination: &fsm.Side{URL: "s3://archive/?region=eu-west-1"},
		},
	}
	s.job.Watch = &fsm.Watch{Cutover: fsm.Cutover{Stage: fsm.CutoverDone, Stopped: hour(50), Ready: hour(51), Done: hour(51)}}
	s.add(record.Record{Key: "a/1", Outcome: record.Skipped, Size: 9e6, Evidence: &record.Evidence{Pass: 1, Sent: "md5"}})
	s.add(record.Record{Key: "a/2", Outcome: record.Copied, Size: 1e6, Sent: record.CheckReadBack.With("md5")})
	return s
}

func (s *sample) add(r record.Record) { s.records = append(s.records, r) }

func (s *sample) cutOver(c fsm.Cutover) {
	s.job.Watch, s.job.Limits.Watch.Source = &fsm.Watch{Cutover: c}, fsm.WatchAuto
}

func (s *sample) statement(t *testing.T) *Statement {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var err error
	s.job.Spec, err = json.Marshal(s.spec)
	must(err)
	about := About(&s.job, s.spec)
	summary := NewSummary(&about)
	defer summary.Close()
	for i := range s.records {
		line, err := json.Marshal(&s.records[i])
		must(err)
		must(summary.Add(line))
	}
	for i := range s.buckets {
		line, err := audit.EncodeBucket(&s.buckets[i])
		must(err)
		must(summary.Add(line))
	}
	must(summary.State(t.Context(), &about))
	about.AddMigration(&s.job, s.spec, nil, s.check)
	return &about
}

// writePageOf writes the page of a statement, checks that it verifies, and returns its name and text.
func writePageOf(t *testing.T, s *Statement, lang string) (name, text string) {
	t.Helper()
	seal, err := Sign(s, signer(t))
	if err != nil {
		t.Fatal(err)
	}
	name = filepath.Join(t.TempDir(), "report.html")
	if err := seal.WritePageIn(name, lang); err != nil {
		t.Fatal(err)
	}
	if v := verified(t, name); !v.OK {
		t.Errorf("Verify(the page in %s) has the problems %q, want none", lang, v.Problems)
	}
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return name, string(data)
}

func TestAnswer(t *testing.T) {
	existing := record.Record{Key: "b", Outcome: record.Skipped, Size: 1}
	for name, test := range map[string]struct {
		edit    func(*sample)
		want    Answer
		concern string
		asOf    int64
	}{
		"final pass":   {func(*sample) {}, AnswerYes, "", 51},
		"writes go on": {func(s *sample) { s.job.Watch = nil }, AnswerNotYet, "", 50},
		"copies after the cutover": {func(s *sample) {
			s.cutOver(fsm.Cutover{Stage: fsm.CutoverDone, Stopped: hour(47), Ready: hour(48)})
			s.job.Counts.Copied = 1
		}, AnswerConditional, "late_copies", 50},
		"check differed before the pass": {func(s *sample) { s.check = &Check{At: timeOf(hour(2))} }, AnswerNo, "check_failed", 51},
		"check passed before the pass": {func(s *sample) {
			s.add(existing)
			s.check = &Check{At: timeOf(hour(2)), Passed: true, Compared: client.Compared{Checksums: 3}}
		}, AnswerConditional, "unproven", 51},
		"still draining": {func(s *sample) { s.cutOver(fsm.Cutover{Stage: fsm.CutoverDraining, Stopped: hour(52)}) }, AnswerNotYet, "", 50},
		"safe to switch": {func(s *sample) {
			s.cutOver(fsm.Cutover{Stage: fsm.CutoverReady, Stopped: hour(52), Ready: hour(53)})
		}, AnswerYes, "", 53},
		"cutover done": {func(s *sample) {
			s.cutOver(fsm.Cutover{Stage: fsm.CutoverDone, Stopped: hour(47), Ready: hour(48), Switched: hour(49)})
		}, AnswerYes, "", 50},
		"change after ready": {func(s *sample) {
			s.cutOver(fsm.Cutover{Stage: fsm.CutoverReady, Stopped: hour(52), Ready: hour(53)})
			s.job.Watch.Gap, s.job.Watch.LastChange = &fsm.Gap{Reason: "a late change"}, hour(54)
		}, AnswerNo, "gap", 54},
		"not checked": {func(s *sample) {
			s.job.Bucket = &fsm.Bucket{Settings: []fsm.BucketSetting{{Name: "cors", Outcome: fsm.OutcomeNotCompared}}}
		}, AnswerYes, "", 51},
		"leftover":      {func(s *sample) { s.job.LeftBehind = []string{"retention"} }, AnswerConditional, "", 51},
		"earlier loss":  {func(s *sample) { s.records[0].Evidence.Lost = []string{"retention"} }, AnswerConditional, "lossy", 51},
		"filter":        {func(s *sample) { s.spec.Filter.Exclude = []string{"tmp/"} }, AnswerConditional, "selection", 51},
		"left out":      {func(s *sample) { s.add(record.Record{Key: "b", Outcome: record.Filtered}) }, AnswerConditional, "left_out", 51},
		"empty source":  {func(s *sample) { s.records = nil }, AnswerConditional, "no_objects", 51},
		"no evidence":   {func(s *sample) { s.add(existing) }, AnswerConditional, "unproven", 51},
		"edited":        {func(s *sample) { s.job.Generation = 7 }, AnswerNo, "outdated", 51},
		"paused":        {func(s *sample) { s.job.State = fsm.Paused }, AnswerNo, "paused", 51},
		"conflicts":     {func(s *sample) { s.job.Counts.Conflicts = 1 }, AnswerNo, "conflicts", 51},
		"lost records":  {func(s *sample) { s.job.Counts.Skipped = 3 }, AnswerNo, "unrecorded", 51},
		"check differs": {func(s *sample) { s.check = &Check{At: timeOf(hour(52))} }, AnswerNo, "check_failed", 52},
		"check of content": {func(s *sample) {
			s.add(existing)
			s.check = &Check{At: timeOf(hour(52)), Passed: true, Compared: client.Compared{Checksums: 3}}
		}, AnswerYes, "", 51},
		"check of sizes": {func(s *sample) {
			s.add(existing)
			s.check = &Check{At: timeOf(hour(52)), Passed: true, Compared: client.Compared{Checksums: 2, Size: 1}}
		}, AnswerConditional, "unproven", 51},
		"failure": {func(s *sample) {
			s.job.State = fsm.Failed
			s.add(record.Record{Key: "<script>", Outcome: record.Failed, Reason: "<script>"})
		}, AnswerNo, "failed_objects", 51},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSample()
			test.edit(s)
			statement := s.statement(t)
			m, concern := statement.Migration, ""
			if len(m.Concerns) > 0 {
				concern = m.Concerns[0].Code
			}
			if m.Answer != test.want || concern != test.concern || !m.AsOf.Equal(timeOf(hour(test.asOf))) {
				t.Errorf("the answer is %s as of %v with %v, want %s as of %v with %q",
					m.Answer, m.AsOf, m.Concerns, test.want, timeOf(hour(test.asOf)), test.concern)
			}
			_, text := writePageOf(t, statement, English)
			if strings.Contains(text, "found no differences") || strings.Contains(text, "later checks") == (test.want == AnswerNo) {
				t.Errorf("the page cites a check without its method, or misstates which checks it includes:\n%s", text)
			}
			verifiesAll := test.want != AnswerNo && test.concern != "unproven" && test.concern != "no_objects"
			if strings.Contains(text, "<strong>All ") != verifiesAll || strings.Contains(text, "Not checked: </b>CORS") != (name == "not checked") {
				t.Errorf("the page misstates what was verified or not checked:\n%s", text)
			}
			if strings.Contains(text, "<script>") ||
				strings.Contains(text, "can be switched off") != (test.want == AnswerYes) || name == "failure" && strings.Contains(text, "safe to switch") {
				t.Errorf("the page has unescaped text, or another answer than %s:\n%s", test.want, text)
			}
		})
	}
}

func TestLeftOutTextNamesOnlyTheFirstSpecialFiles(t *testing.T) {
	s := newSample()
	s.add(record.Record{Key: "a.tmp", Outcome: record.Filtered, Reason: "excluded by *.tmp"})
	for _, key := range []string{"g", "f", "e", "d", "c", "b"} {
		s.add(record.Record{Key: key, Outcome: record.Filtered, Reason: "pipe"})
	}
	const want = "7 objects were left out by a filter or another rule: b (pipe), c (pipe), d (pipe), e (pipe), f (pipe), …"
	if got := s.statement(t).LeftOutText(); got != want {
		t.Errorf("LeftOutText() = %q, want %q", got, want)
	}
}

func TestMigrationPage(t *testing.T) {
	s := newSample()
	s.job.LeftBehind = []string{"retention"}
	statement := s.statement(t)
	for lang, wants := range map[string][]string{
		English: {"minio.example.com:9000", "Amazon S3 eu-west-1", "<b>10 MB</b>", "<b>100%</b>", "2 days 3 h", "3 full passes, and 5 copies and deletions", "retention"},
		Chinese: {`lang="zh-Hans"`, "全部 2 个对象均已校验", "保留期限"},
	} {
		name, text := writePageOf(t, statement, lang)
		for _, want := range wants {
			if !strings.Contains(text, want) {
				t.Errorf("the page in %s lacks %q", lang, want)
			}
		}
		if v := edited(t, name, `class="answer conditional"`, `class="answer yes"`); v.OK {
			t.Errorf("Verify accepts a modified page in %s", lang)
		}
	}
	if verified(t, handOver(t, CSV, signer(t), recordsOf(t, "a", "b"), func(s *Statement) { s.Proof.ReadBack++ })).OK {
		t.Error("Verify accepts a statement that proves more objects than its records do")
	}
}

func TestPageOfAGatedSwitch(t *testing.T) {
	s := newSample()
	s.job.Watch.Cutover.Gate = &fsm.Gate{Attempt: "a"}
	for lang, want := range map[string]string{English: "The gate held all writes", Chinese: "闸门于"} {
		_, text := writePageOf(t, s.statement(t), lang)
		if !strings.Contains(text, want) || strings.Contains(text, "operator declared") {
			t.Errorf("the page in %s lacks %q, or credits the operator", lang, want)
		}
	}
}

func TestUnprovenObjectsAreNamed(t *testing.T) {
	s := newSample()
	for _, key := range []string{"g", "f", "<b>", "e", "d", "c"} {
		s.add(record.Record{Key: key, Outcome: record.Skipped, Size: 1})
	}
	s.add(record.Record{Key: "b", Outcome: record.Skipped, Size: 1, Sent: "md5", History: &record.History{Versions: 1}})
	statement := s.statement(t)
	for _, remedy := range []string{"Verify tab", "brigade check"} {
		_, text := writePageOf(t, statement, English)
		for _, want := range []string{"6 objects is not proven", "&lt;b&gt;, c, d, e, f, …", remedy} {
			if !strings.Contains(text, want) {
				t.Errorf("the page lacks %q", want)
			}
		}
		statement.AddMigration(&s.job, s.spec, nil, nil, "--local")
	}
	if verified(t, handOver(t, CSV, signer(t), recordsOf(t, "a"), func(s *Statement) { s.FirstUnproven = []string{"x"} })).OK {
		t.Error("Verify accepts a statement that names other unproven objects than its records do")
	}
}

// During an upgrade, ctl and the node may differ in whether they know signed pages.
func TestPagesOfMixedVersionsVerify(t *testing.T) {
	statement := newSample().statement(t)
	seal, err := Sign(statement, signer(t))
	if err != nil {
		t.Fatal(err)
	}
	bodies, err := legacyPages(statement, Chinese, seal.Fingerprint())
	if err != nil {
		t.Fatal(err)
	}
	response := seal.Response(0)
	response.Pages = nil
	fromOlderNode, err := SealOf(response).Page(Chinese)
	if err != nil {
		t.Fatal(err)
	}
	for i, text := range [][]byte{fromOlderNode, append(seal.pageHead(), bodies[0]...), append(seal.pageHead(), bodies[1]...)} {
		v := &Verdict{}
		verifyPage(v, text)
		if len(v.Problems) > 0 {
			t.Errorf("verifyPage(page %d) has the problems %q, want none", i, v.Problems)
		}
	}
}

func TestSignatureCoversThePageAsWritten(t *testing.T) {
	current := migrationPage
	migrationPage = func() *template.Template {
		return template.Must(template.New("page").Parse("<p>another wording of {{.Job}} in {{.Lang}}</p>"))
	}
	seal, err := Sign(newSample().statement(t), signer(t))
	migrationPage = current
	if err != nil {
		t.Fatal(err)
	}
	intact := func(text []byte) bool {
		v := &Verdict{}
		verifyPage(v, text)
		return len(v.Problems) == 0
	}
	for _, lang := range Languages() {
		text, err := SealOf(seal.Response(0)).Page(lang)
		if err != nil || !strings.HasSuffix(string(text), "photos in "+lang+"</p>") || !intact(text) {
			t.Fatalf("Page(%s) = %s, %v; want the signer's wording in a page that verifies", lang, text, err)
		}
		for _, at := range []int{len(pageStart), len(seal.pageHead()) - len(sealEnd), len(seal.pageHead()), len(text) - 5, len(text)} {
			if intact(slices.Insert(slices.Clone(text), at, '\n')) {
				t.Errorf("verifyPage accepts a line break at byte %d of %d", at, len(text))
			}
		}
	}
}

func TestPercentRoundsDown(t *testing.T) {
	if got := (&legacyView{M: &Migration{}}).Percent(Proof{Checksum: 999_999, Missing: 1}); got != "99.9%" {
		t.Errorf("Percent() = %s, want 99.9%%", got)
	}
}

// wholeServer returns a sample with more buckets than the table has rows, of which the smallest failed.
func wholeServer() *sample {
	s := newSample()
	s.records, s.job.State, s.job.Buckets, s.spec.Buckets.All = nil, fsm.Failed, &fsm.Buckets{}, true
	s.spec.Source.URL, s.spec.Destination.URL = "s3:///?endpoint=https://minio.example.com:9000", "s3:///?endpoint=https://ceph.example.com"
	for i := range int64(maxRows + 5) {
		name := fmt.Sprintf("bucket-%02d", i)
		b := client.Bucket{Name: name, Destination: name, State: fsm.BucketSucceeded}
		r := record.Record{Key: name + "/a", Outcome: record.Copied, Size: i * 1e9, Sent: "md5", History: &record.History{Versions: i}}
		if i == 0 {
			b.State, b.Destination, r = fsm.BucketFailed, "renamed", record.Record{Key: r.Key, Outcome: record.Failed, Class: "denied"}
		}
		s.buckets = append(s.buckets, b)
		s.add(r)
	}
	return s
}

func TestBucketRows(t *testing.T) {
	s := wholeServer().statement(t)
	rows := s.Buckets.Rows
	var sum Proof
	for _, row := range rows {
		sum.merge(row.Proof)
	}
	if len(rows) != maxRows || rows[0].State != fsm.BucketFailed || rows[1].Name != "bucket-24" || rows[maxRows-1].More != 6 || sum != s.Proof {
		t.Errorf("Rows = %+v, want the failed bucket, the largest ones and 6 more, which add up to %+v", rows, s.Proof)
	}
}

// The pages in testdata were written by releases up to 0.7.0, and cannot be regenerated.
func TestLegacyPagesStillVerify(t *testing.T) {
	files, err := filepath.Glob("testdata/*.html")
	if err != nil || len(files) == 0 {
		t.Fatalf("Glob() = %q, %v; want the pages", files, err)
	}
	for _, file := range files {
		if v := verified(t, file); !v.OK || v.Statement.Pages != nil {
			t.Errorf("Verify(%s) has the problems %q, want an intact page without a signed hash", file, v.Problems)
		}
	}
}

func TestRulesOfTheDestinationNeedAttention(t *testing.T) {
	const own = fsm.OutcomeOnlyDestination
	month := fsm.BucketFacts{RetentionMode: "GOVERNANCE", RetentionDays: 30}
	for _, c := range []struct {
		setting, outcome    string
		source, destination fsm.BucketFacts
		want                string // a part of the page
	}{
		{"policy", own, fsm.BucketFacts{}, fsm.BucketFacts{Public: true}, "read objects that are private at the source"},
		{"policy", fsm.OutcomeCopied, fsm.BucketFacts{Public: true}, fsm.BucketFacts{Public: true}, "<p>Nothing.</p>"},
		{"lifecycle", own, fsm.BucketFacts{}, fsm.BucketFacts{Expires: true}, "may delete the copies"},
		{"retention", own, fsm.BucketFacts{}, month, "longer or more strictly"},
		{"retention", fsm.OutcomeNotCopied, month, fsm.BucketFacts{RetentionMode: "COMPLIANCE", RetentionDays: 1}, "longer or more strictly"},
		{"retention", fsm.OutcomeNotCopied, month, fsm.BucketFacts{RetentionMode: "GOVERNANCE", RetentionDays: 1}, "Nothing, apart from"},
	} {
		s := newSample()
		s.job.Survey = &fsm.Survey{Source: c.source, Destination: c.destination}
		s.job.Bucket = &fsm.Bucket{Settings: []fsm.BucketSetting{{Name: c.setting, Outcome: c.outcome}}}
		statement := s.statement(t)
		if _, text := writePageOf(t, statement, English); !strings.Contains(text, c.want) {
			t.Errorf("the page for %+v has the concerns %v, want %q", c, statement.Migration.Concerns, c.want)
		}
	}
}
