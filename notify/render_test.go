package notify

import (
	"encoding/json"
	"fmt"
	"math"
	"mime"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tally"
)

var began = time.Date(2026, 3, 1, 22, 15, 0, 0, time.UTC)

// example is a notice of a kind, with all that it may tell.
func example(k Kind, id uint64) Notice {
	n := Notice{ID: id, Kind: k, At: began.Add(9 * time.Hour), Node: "node-3 (10.0.0.3)", Reason: "3 of 100 objects differ at cos://archive-1250000000/"}
	for _, a := range kinds {
		if a.kind == k && a.ofJob {
			n.Job = exampleJob()
		}
	}
	return n
}

func exampleJob() *Job {
	j := &Job{
		ID: "photos-2026", Type: "copy", Source: "s3://photos/2026/?region=eu-west-1", Destination: "oss://archive/photos/?region=cn-hangzhou", Status: "finished", Health: "failed",
		State: "failed",
		Pass:  1, Started: began, Ended: began.Add(8*time.Hour + 43*time.Minute),
		Counts: tally.Counts{Copied: 12_300_000, Verified: 12_300_000, Skipped: 45_000, Vanished: 12, Failed: 666, BytesFound: 93 << 40, BytesCopied: 92 << 40},
		Failures: []Failures{
			{"not found", 400, "2026/01/<script>alert(1)</script>.jpg", "gone from the source"},
			{"mismatch", 266, "2026/02/大文件 b.raw", "md5 differs from what was sent"},
		},
	}
	for i := range 200 {
		at := float64(i) / 200
		j.Rates = append(j.Rates, Rate{At: began.Add(time.Duration(at * float64(j.Ended.Sub(began)))), BytesPerSecond: 3e9 * (1 + 0.3*math.Sin(at*25)) * min(1, at*20)})
	}
	return j
}

func decoded(t *testing.T, header string) string {
	t.Helper()
	text, err := new(mime.WordDecoder).DecodeHeader(header)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// TestKindsAreWhole: each kind has a severity, and in each language a subject and a text of its own; templates name nothing that
// notices of the kind lack.
func TestKindsAreWhole(t *testing.T) {
	subjects := map[string]Kind{}
	for _, k := range Kinds() {
		if s := SeverityOf(k); s < Info || s > Critical {
			t.Errorf("%s has the severity %v", k, s)
		}
		for _, lang := range Languages() {
			m := render(t, lang, example(k, 1))
			if other, twice := subjects[lang+m.Subject]; twice {
				t.Errorf("%s and %s have the same subject in %s", k, other, lang)
			}
			subjects[lang+m.Subject] = k
			for _, text := range []string{m.Subject, m.Text, m.HTML} {
				if strings.Contains(text, "<no value>") || strings.Contains(text, "{{") || strings.Contains(text, "%!") || len(text) < 10 {
					t.Errorf("%s in %s: rendered %q, want at least 10 bytes and no template or format residue", k, lang, text)
				}
			}
			if strings.ContainsAny(m.Subject, "\r\n") {
				t.Errorf("%s in %s: a subject of several lines", k, lang)
			}
		}
	}
	entries, err := templates.ReadDir("templates/en")
	if err != nil || len(entries) != len(kinds)+2 {
		t.Errorf("%d templates for %d kinds, problems and the words, %v", len(entries), len(kinds), err)
	}
}

// TestLanguagesHaveTheSameWords: a word that one language lacks would show by its name.
func TestLanguagesHaveTheSameWords(t *testing.T) {
	var words [2]map[string]string
	for i, lang := range Languages() {
		r, err := NewRenderer(Cluster{}, lang)
		if err != nil {
			t.Fatal(err)
		}
		words[i] = r.words
	}
	for i := range words {
		for name, w := range words[i] {
			if w == "" || words[1-i][name] == "" {
				t.Errorf("%q is not in both languages", name)
			}
		}
	}
}

// TestOutsideTextIsHarmless: keys, names and reasons that hold HTML, line breaks or marks of direction.
func TestOutsideTextIsHarmless(t *testing.T) {
	n := example(JobFailed, 1)
	n.Job.ID = "x\r\nBcc: all@example.com"
	n.Job.Source = `s3://b/<img src=x onerror=alert(1)>`
	n.Reason = "<b>`<script>x</script>`</b>\u202e\x00"
	m := render(t, "en", n)
	for _, bad := range []string{"<script", "<img src=x", "<b>`", "\u202e", "\x00"} {
		if strings.Contains(m.HTML, bad) {
			t.Errorf("the HTML holds %q", bad)
		}
	}
	if strings.ContainsAny(m.Subject, "\r\n") || strings.Contains(m.Text, "\nBcc:") {
		t.Errorf("a line break came through: %q\n%s", m.Subject, m.Text)
	}
	long := example(JobPaused, 2)
	long.Reason = strings.Repeat("很长 ", 100_000)
	if m := render(t, "zh", long); len(m.HTML) > 50_000 || len([]rune(m.Subject)) > 250 {
		t.Errorf("HTML of %d bytes, subject of %d", len(m.HTML), len(m.Subject))
	}
}

// TestMessageIDs: the same notices give the same ID in every process; others, and those of other clusters, do not.
func TestMessageIDs(t *testing.T) {
	one := render(t, "en", example(JobDone, 1)).ID
	if again := render(t, "zh", example(JobDone, 1)).ID; again != one {
		t.Errorf("%s, and again %s", one, again)
	}
	seen := map[string]bool{one: true}
	other, err := NewRenderer(Cluster{Name: "other"}, "en")
	if err != nil {
		t.Fatal(err)
	}
	elsewhere, err := other.Render([]Notice{example(JobDone, 1)})
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{elsewhere.ID, render(t, "en", example(JobDone, 2)).ID, render(t, "en", example(JobDone, 1), example(JobDone, 2)).ID} {
		if seen[id] {
			t.Errorf("%s is not unique", id)
		}
		seen[id] = true
	}
}

// TestDigest: several notices are one message, of the highest severity among them.
func TestDigest(t *testing.T) {
	m := render(t, "en", example(NodeJoined, 1), example(NodeDead, 2), example(JobDone, 3))
	if m.Severity != Critical || !strings.Contains(m.Subject, "3 notifications") || strings.Count(m.HTML, "<h1") != 3 || len(m.Charts) != 1 {
		t.Errorf("got severity %v, subject %q and %d charts; want critical, \"3 notifications\", 3 headings and 1 chart", m.Severity, m.Subject, len(m.Charts))
	}
}

func TestChartsOfOddSeries(t *testing.T) {
	for name, rates := range map[string][]Rate{
		"nothing moved":  {{At: began}, {At: began.Add(time.Second)}},
		"one moment":     {{At: began, BytesPerSecond: 1}, {At: began, BytesPerSecond: 2}},
		"days":           {{At: began, BytesPerSecond: 1e12}, {At: began.AddDate(0, 0, 9), BytesPerSecond: 1}},
		"not a number":   {{At: began, BytesPerSecond: math.NaN()}, {At: began.Add(time.Hour), BytesPerSecond: math.Inf(1)}},
		"below nothing":  {{At: began, BytesPerSecond: -5}, {At: began.Add(time.Hour), BytesPerSecond: 5}},
		"back and forth": {{At: began.Add(time.Hour), BytesPerSecond: 5}, {At: began, BytesPerSecond: 5}},
	} {
		n := example(JobDone, 1)
		n.Job.Rates = rates
		r, err := NewRenderer(Cluster{Name: "test"}, "en")
		if err != nil {
			t.Fatal(err)
		}
		if m, err := r.Render([]Notice{n}); err != nil || len(m.HTML) == 0 {
			t.Errorf("%s: Render() error = %v, want nil and an HTML body", name, fmt.Sprint(err))
		}
	}
}

// TestDeletesAreReported: the message of a pass says what it deleted, and what it should have deleted and did not.
func TestDeletesAreReported(t *testing.T) {
	n := example(JobDone, 1)
	n.Job.Counts = tally.Counts{Skipped: 5000, Extra: 307, ToDelete: 307, Deleted: 300}
	for lang, want := range map[string]string{
		"en": "deleted from destination 300 pending deletion 7",
		"zh": "已从目标端删除 300 待删除 7",
	} {
		if text := render(t, lang, n).Text; !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

// TestNextPass: whoever is told that a pass ended learns when the next one begins, in mail and by webhooks.
func TestNextPass(t *testing.T) {
	n := example(JobDone, 1)
	if m := render(t, "en", n); strings.Contains(m.Text, "Next pass") {
		t.Errorf("a job without another pass: %s", m.Text)
	}
	n.Job.Next = time.Date(2026, 5, 2, 2, 0, 0, 0, time.FixedZone("CST", 8*3600))
	for lang, word := range map[string]string{"en": "Next pass", "zh": "下一轮"} {
		if m := render(t, lang, n); !strings.Contains(m.Text, word) || !strings.Contains(m.Text, "2026-05-01 18:00:00 UTC") || !strings.Contains(m.HTML, "2026-05-01 18:00:00 UTC") {
			t.Errorf("%s: text = %q, want %q in it, and the next pass's time in both text and HTML", lang, m.Text, word)
		}
	}
	target, got := hookServer(t, http.StatusOK, "")
	h := &Webhook{Name: "x", Kind: "json", URL: target, Private: true, Now: at(time.Unix(1_700_000_000, 0))}
	if err := h.Send(t.Context(), render(t, "en", n)); err != nil {
		t.Fatal(err)
	}
	var body struct{ Notices []map[string]any }
	if err := json.Unmarshal(got.body, &body); err != nil || len(body.Notices) != 1 || body.Notices[0]["next_pass_at"] != "2026-05-01T18:00:00Z" {
		t.Errorf("Unmarshal() = %v for body %s, want 1 notification with next_pass_at 2026-05-01T18:00:00Z", err, got.body)
	}
}

// TestRootOfReport: the message at the end of a job names what its report is signed with, in every language.
func TestRootOfReport(t *testing.T) {
	for _, lang := range Languages() {
		n := example(JobDone, 1)
		n.Job.Root, n.Job.SignedBy = "8ff081c2f78e", "79b940456be5"
		m := render(t, lang, n)
		for _, want := range []string{n.Job.Root, n.Job.SignedBy} {
			if !strings.Contains(m.Text, want) || !strings.Contains(m.HTML, want) {
				t.Errorf("%s: the message lacks %s", lang, want)
			}
		}
	}
}

func TestMessageNamesMissingRecords(t *testing.T) {
	for lang, want := range map[string]string{"en": "missing records: 4,321", "zh": "缺少 4,321 条记录"} {
		n := example(JobDone, 1)
		n.Job.MissingRecords = 4321
		m := render(t, lang, n)
		if !strings.Contains(m.Text, want) || !strings.Contains(m.HTML, want) || strings.Contains(m.Text, "accounted for") {
			t.Errorf("%s: want %q and no claim of completeness in:\n%s", lang, want, m.Text)
		}
	}
}

func TestMismatchNamesObjectsOnlyAtTheDestination(t *testing.T) {
	for lang, want := range map[string]string{"en": "exist only at the destination (3)", "zh": "3 个对象仅存在于目标端"} {
		n := example(Mismatch, 1)
		n.Job.Type, n.Job.State, n.Job.Counts, n.Reason = "verify", "succeeded", tally.Counts{Skipped: 5, Extra: 3}, ""
		if m := render(t, lang, n); !strings.Contains(m.Text, want) || strings.Contains(m.Text, "ctl errors") {
			t.Errorf("%s: want %q and no mention of ctl errors in:\n%s", lang, want, m.Text)
		}
	}
}

func TestFailureCountIsStatedOnce(t *testing.T) {
	for _, c := range []struct {
		counts                tally.Counts
		reason, subject, lead string
	}{
		{tally.Counts{Copied: 4, Failed: 1}, "1 object failed", "finished with 1 failed object", "finished: 1 of 5 objects failed.\nWhat to do"},
		{tally.Counts{Failed: 1}, "", "finished with 1 failed object", "finished: 1 of 1 object failed.\nWhat to do"},
		{tally.Counts{Failed: 2}, "2 objects failed; more", "finished with 2 failed objects", "failed.\nCause: 2 objects failed; more\nWhat to do"},
		{tally.Counts{}, "the source is now empty", "photos-2026 failed: the source is now empty", "photos-2026 failed.\nCause: the source is now empty\nWhat to do"},
	} {
		n := example(JobFailed, 1)
		n.Job.Counts, n.Job.Failures, n.Reason = c.counts, nil, c.reason
		if m := render(t, "en", n); !strings.HasSuffix(m.Subject, c.subject+" [test]") || !strings.Contains(m.Text, c.lead) {
			t.Errorf("reason %q: got subject %q and text\n%s\nwant %q and %q", c.reason, m.Subject, m.Text, c.subject, c.lead)
		}
	}
}

// TestAdviceFitsTheFailure checks that a notification gives only advice that applies to its job.
func TestAdviceFitsTheFailure(t *testing.T) {
	for _, test := range []struct {
		kind           Kind
		lang, jobType  string
		failed         int64
		want, unwanted string
	}{
		{Mismatch, "en", "verify", 1, "does not repair", "resent"},
		{Mismatch, "zh", "verify", 1, "不会修复", "重传"},
		{Mismatch, "en", "copy", 1, "resent", "does not repair"},
		{Mismatch, "zh", "copy", 1, "重传", "不会修复"},
		{JobFailed, "en", "copy", 0, "ctl status", "ctl retry"},
		{JobFailed, "zh", "copy", 0, "ctl status", "ctl retry"},
		{JobFailed, "en", "copy", 1, "ctl retry", "current state"},
		{JobFailed, "zh", "copy", 1, "ctl retry", "当前状态"},
	} {
		n := example(test.kind, 1)
		n.Job.Type, n.Job.Counts.Failed = test.jobType, test.failed
		if got := render(t, test.lang, n).Text; !strings.Contains(got, test.want) || strings.Contains(got, test.unwanted) {
			t.Errorf("%s for a %s job: rendered %q, want %q and not %q", test.kind, test.jobType, got, test.want, test.unwanted)
		}
	}
}

func TestUnprovenPassIsNotCalledASuccess(t *testing.T) {
	for _, lang := range Languages() {
		r, err := NewRenderer(Cluster{Name: "c"}, lang)
		if err != nil {
			t.Fatal(err)
		}
		m, err := r.Render([]Notice{{Kind: JobDone, Job: &Job{ID: "j", Unproven: "1 object differs"}}})
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(m.Subject, "succeeded") || strings.Contains(m.Subject, "成功") || !strings.Contains(m.Text, "1 object differs") {
			t.Errorf("the message in %s has the subject %q and the text %q; want the reason, and no success", lang, m.Subject, m.Text)
		}
	}
}

func TestMessageListsWhatStaysBehind(t *testing.T) {
	n := example(JobDone, 1)
	n.Job.Leftovers = map[string][]Leftover{"en": {{What: "tags", Objects: 60, Buckets: []string{"<b>"}}}, "zh": {{What: "标签"}}}
	if m := render(t, "en", n); !strings.Contains(m.Text, "tags (60)") || !strings.Contains(m.HTML, "&lt;b&gt;") {
		t.Errorf("the message lacks the tags of 60 objects in the escaped bucket <b>:\n%s", m.HTML)
	}
	if m := render(t, "zh", n); !strings.Contains(m.Text, "标签") {
		t.Errorf("the Chinese message lacks its list:\n%s", m.Text)
	}
}

func TestSubjectsSayWhatHappened(t *testing.T) {
	problem := &Problem{Condition: "blocked", Cause: "no node accepts work", Remedy: "start a node", Reminder: true}
	for want, n := range map[string]Notice{
		"Job j succeeded: 1 copied, 9 vanished":        {Kind: JobDone, Job: &Job{ID: "j", Counts: tally.Counts{Copied: 1, Vanished: 9}}},
		"Job j is blocked: no objects":                 {Kind: JobDone, Job: &Job{ID: "j", Obstructed: true}},
		"Job j succeeded: 7 matching":                  {Kind: JobDone, Job: &Job{ID: "j", Type: "verify", Counts: tally.Counts{Skipped: 7}}},
		"Job j recovered and succeeded: no objects":    {Kind: JobDone, Job: &Job{ID: "j"}, Recovered: true},
		"Job j is still blocked: no node accepts work": {Kind: JobStalled, Job: &Job{ID: "j"}, Problem: problem},
		"Node n is unreachable, and is needed by a, b": {Kind: NodeDead, Node: "n", Dependents: &[]string{"a", "b"}},
	} {
		if got := render(t, "en", n).Subject; got != want+" [test]" {
			t.Errorf("subject = %q, want %q", got, want)
		}
		if got := render(t, "zh", n).Text; n.Problem != nil && !strings.Contains(got, problem.Remedy) {
			t.Errorf("text = %q, want the remedy", got)
		}
	}
}

func TestWatchingJobIsNotReportedAsEnded(t *testing.T) {
	for _, c := range []struct{ lang, phase, subject, text string }{
		{"en", "in sync", "Job j is in sync: ", "keeps copying changes"},
		{"en", "syncing", "Job j is syncing: ", "keeps copying changes"},
		{"zh", "in sync", "任务 j 已同步：", "继续复制变更"},
		{"zh", "syncing", "任务 j 同步中：", "继续复制变更"},
	} {
		m := render(t, c.lang, Notice{Kind: JobDone, Job: &Job{ID: "j", Pass: 1, Status: c.phase}})
		if !strings.Contains(m.Subject, c.subject) {
			t.Errorf("subject = %q, want it to contain %q", m.Subject, c.subject)
		}
		if !strings.Contains(m.Text, c.text) {
			t.Errorf("text = %q, want it to contain %q", m.Text, c.text)
		}
	}
}

func TestLastMessageOfACutover(t *testing.T) {
	n := Notice{Kind: JobDone, Job: &Job{ID: "j", Status: "cut over", Started: time.Unix(1, 0), Ended: time.Unix(2, 0)}}
	for lang, wanted := range map[string][]string{
		"en": {"The cutover of job j is complete.", "Pass finished"},
		"zh": {"任务 j 的割接已完成。", "本轮结束"},
	} {
		got := render(t, lang, n).Text
		for _, want := range wanted {
			if !strings.Contains(got, want) {
				t.Errorf("text = %q, want it to contain %q", got, want)
			}
		}
	}
}

func TestSubjectsAreShort(t *testing.T) {
	for _, lang := range Languages() {
		for _, kind := range Kinds() {
			n := example(kind, 1)
			n.Node, n.Reason = strings.Repeat("n", 63), strings.Repeat("reason ", 50)
			if n.Job != nil {
				n.Job.ID, n.Job.Rates = strings.Repeat("j", 63)+"9", nil
			}
			for _, m := range []*Message{render(t, lang, n), render(t, lang, n, n)} {
				if length := len([]rune(m.Subject)); length > 100+len(" [test]") {
					t.Errorf("the subject %q has %d characters, want at most 100 before the cluster's name", m.Subject, length)
				}
			}
			const want = "j9 succeeded: 12,300,000 copied, 45,000 skipped, 12 vanished [test]"
			if got := render(t, "en", n).Subject; kind == JobDone && !strings.HasSuffix(got, want) {
				t.Errorf("subject = %q, want it to end with %q", got, want)
			}
		}
	}
}

func TestNodeAlertSaysOnlyWhatIsKnown(t *testing.T) {
	for want, n := range map[string]Notice{
		"is still stopped":       {Kind: NodeDead, Problem: &Problem{Code: "stopped", Reminder: true}},
		"failure tolerance is 1": {Kind: NodeDead, Tolerance: new(1)},
		"can stop the cluster":   {Kind: DiskLow, Tolerance: new(0)},
	} {
		m := render(t, "en", n)
		if got := m.Subject + m.Text; !strings.Contains(got, want) || strings.Contains(got, "no data") {
			t.Errorf("message = %q, want %q and no promise about data", got, want)
		}
	}
}

func TestBytesOfAnUnfinishedPass(t *testing.T) {
	r, err := NewRenderer(Cluster{}, "en")
	if err != nil {
		t.Fatal(err)
	}
	for size, want := range map[int64]string{5000: "listed so far 5 bytes 5.0 kB Job", 0: "listed so far 5 Job"} {
		j := &Job{ID: "j", Counts: tally.Counts{Listed: 5, BytesListed: size}}
		m, err := r.Render([]Notice{{Kind: JobStalled, Job: j}})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(strings.Fields(m.Text), " "); !strings.Contains(got, want) {
			t.Errorf("Render() with %d bytes listed = %q, want it to contain %q", size, got, want)
		}
	}
}

func TestTotalsUseTheWordsOfTheSubject(t *testing.T) {
	n := Notice{Kind: JobDone, Job: &Job{ID: "j", Counts: tally.Counts{Copied: 1, Skipped: 7}}}
	for lang, word := range map[string]string{"en": "skipped", "zh": "已跳过"} {
		if m := render(t, lang, n); !strings.Contains(m.Subject, word) || !strings.Contains(m.Text, "\n  "+word) {
			t.Errorf("want %q in the subject %q and as a row of the totals:\n%s", word, m.Subject, m.Text)
		}
	}
}

func TestLocationsNameTheirEndpointInTheLanguage(t *testing.T) {
	job := &Job{Source: "s3://a/ at http://h:1", Destination: "s3://b/c d at h.example"}
	for lang, want := range map[string][2]string{
		"en": {job.Source, job.Destination},
		"zh": {"s3://a/（端点 http://h:1）", "s3://b/c d（端点 h.example）"},
	} {
		r, err := NewRenderer(Cluster{}, lang)
		if err != nil {
			t.Fatal(err)
		}
		rows := r.facts(job)
		if got := [2]string{rows[1].Value, rows[2].Value}; got != want {
			t.Errorf("facts() in %s has the locations %q, want %q", lang, got, want)
		}
	}
}
