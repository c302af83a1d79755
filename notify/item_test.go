package notify

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/tally"
)

// wantInOrder checks that text contains the parts in the given order.
func wantInOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	rest := text
	for _, part := range parts {
		var found bool
		if _, rest, found = strings.Cut(rest, part); !found {
			t.Errorf("the message lacks %q, or has it too early; want the order %q in:\n%s", part, parts, text)
			return
		}
	}
}

func TestAlertsOpenWithEventCauseAndAction(t *testing.T) {
	for lang, labels := range map[string][]string{"en": {"Cause: ", "What to do: "}, "zh": {"原因：", "处理办法："}} {
		for _, kind := range Kinds() {
			if SeverityOf(kind) == Info {
				continue
			}
			n := example(kind, 1)
			if n.Job != nil {
				n.Job.Rates = nil
			}
			lines := strings.Split(render(t, lang, n).Text, "\n")
			if !strings.HasPrefix(lines[1], labels[0]) || !strings.HasPrefix(lines[2], labels[1]) {
				t.Errorf("%s in %s begins with %q, want the event, the cause and the action", kind, lang, lines[:3])
			}
			if strings.Count(lines[2], "brigade ") > 1 {
				t.Errorf("%s in %s advises %q, want at most one command", kind, lang, lines[2])
			}
		}
	}
}

func TestCountsFollowAndHashesComeLast(t *testing.T) {
	n := example(JobFailed, 1)
	n.Link, n.Job.Root, n.Job.SignedBy = "https://10.0.0.1:7460/jobs/photos-2026", "8ff081c2f78e", "79b940456be5"
	m := render(t, "en", n)
	for _, body := range []string{m.Text, m.HTML} {
		wantInOrder(t, body, "666 of", "Cause: ", "gone from the source", "ctl retry", n.Link, "Totals", "Failures by class",
			"Destination", "Duration", n.Job.Root, n.Job.SignedBy)
	}
}

func TestNoCauseIsCutShort(t *testing.T) {
	cause := strings.Repeat("a long error ", 150) + "with its end"
	for name, n := range map[string]Notice{
		"reason":    {Kind: JobPaused, Reason: cause},
		"problem":   {Kind: JobStalled, Job: &Job{}, Problem: &Problem{Cause: cause}},
		"abandoned": {Kind: JobFailed, Job: &Job{Abandoned: cause}},
		"obstacle":  {Kind: JobDone, Job: &Job{Obstacles: []string{cause}}},
		"object":    {Kind: JobDone, Job: &Job{Failures: []Failures{{Class: "auth", Key: "k", Cause: cause}}}},
		"bucket":    {Kind: JobFailed, Job: &Job{Buckets: &Buckets{Problems: []BucketProblem{{Bucket: "b", Reason: cause}}}}},
	} {
		for _, lang := range Languages() {
			if m := render(t, lang, n); !strings.Contains(m.Text, cause) || !strings.Contains(m.HTML, cause) {
				t.Errorf("%s in %s: the text or the HTML lacks the whole cause:\n%s", name, lang, m.Text)
			}
		}
	}
}

func TestFailedObjectsExplainOnlyAFailure(t *testing.T) {
	job := &Job{Failures: []Failures{{Class: "auth", Cause: "denied"}}}
	for code, want := range map[string]string{"failed": "Cause: why; typical error: denied", "outage": "Cause: why"} {
		text := render(t, "en", Notice{Kind: JobFailed, Job: job, Problem: &Problem{Code: code, Cause: "why"}}).Text
		if got := strings.Split(text, "\n")[1]; got != want {
			t.Errorf("the second line for the cause %s is %q, want %q", code, got, want)
		}
	}
}

func TestChosenLimitIsNotAFault(t *testing.T) {
	job := &Job{ID: "j", ReachedLimit: true, Failures: []Failures{{Class: "auth", Cause: "denied"}}}
	text := render(t, "en", Notice{Kind: JobPaused, Job: job, Reason: "reached the limit"}).Text
	wantInOrder(t, text, "Cause: reached the limit\nWhat to do: when you are ready")
}

func TestSubjectKeepsTheCauseAndTheClusterName(t *testing.T) {
	job := &Job{ID: "customer-photos-2019-to-archive-frankfurt-wave-03"}
	for reason, wants := range map[string][2]string{
		"source directory does not exist: /mnt/gone":                        {"source directory does not exist", "源目录不存在"},
		"source directory does not exist on n2, n3: /srv":                   {"does not exist on n2", "n2, n3 上不存在源目录"},
		`source: open "` + strings.Repeat("key/", 50) + `": it is damaged`:  {"source: it is damaged", "源端：it is damaged"},
		"destination s3://archive/ at https://s3.example.com: wrong region": {"destination: wrong region", "目标端：wrong region"},
		strings.Repeat("many words ", 20) + "HTTP 503":                      {"(HTTP 503)", "(HTTP 503)"},
	} {
		for i, lang := range Languages() {
			subject := render(t, lang, Notice{Kind: JobPaused, Job: job, Reason: reason}).Subject
			wantInOrder(t, subject, "wave-03", wants[i], " [test]")
		}
	}
}

func TestDigestOpensWithTheProblemThatRemains(t *testing.T) {
	about := func(kind Kind, id string) Notice { return Notice{Kind: kind, Job: &Job{ID: id}, Reason: "why " + id} }
	m := render(t, "en", about(JobStalled, "a"), about(JobDone, "b"), about(JobStalled, "c"), about(JobRecovered, "a"))
	if want := "4 notifications: Job c is stalled: why c [test]"; m.Subject != want {
		t.Errorf("subject = %q, want %q", m.Subject, want)
	}
	if want := "Job c is making no progress.\nCause: why c\nWhat to do: "; !strings.HasPrefix(m.Text, want) {
		t.Errorf("text = %q, want the prefix %q", m.Text, want)
	}
}

func TestMessageNamesItsOwnCauseAndRemedy(t *testing.T) {
	const (
		denied   = `destination: put "a": permission denied (EACCES)`
		limit    = "nothing was deleted: 3 objects would go, more than delete.max: 1"
		noBucket = "destination: no bucket (NoSuchBucket) [request 18F76DE7601BE39C]; check its name"
	)
	differs := []Failures{{Class: "mismatch", Count: 1, Key: "k", Cause: "odd content"}}
	for name, c := range map[string]struct {
		notice                    Notice
		subject, en, zh, unwanted string
	}{
		"a directory has no keys": {
			Notice{Kind: CredentialRefused, Reason: denied, Job: &Job{DeniedPath: "/data/in"}},
			"EACCES", "access to /data/in", "访问 /data/in", "credentials"},
		"rejected keys": {
			Notice{Kind: CredentialRefused, Reason: "source: odd signature", Job: &Job{}},
			"odd signature", "correct the keys", "更正密钥", "file system"},
		"a mismatch": {
			Notice{Kind: Mismatch, Job: &Job{Failures: differs}},
			"odd content", "expected size or checksum", "预期的大小或校验和", "at the destination do not match"},
		"a failed verification": {
			Notice{Kind: Mismatch, Job: &Job{Type: "verify", Failures: differs}},
			"odd content", "ctl errors", "ctl errors", "resent"},
		"a deletion limit": {
			Notice{Kind: JobFailed, Reason: limit, Job: &Job{}},
			"", "approve the deletions", "批准删除", "current state"},
		"missing objects": {
			Notice{Kind: JobDone, Job: &Job{Counts: tally.Counts{Copied: 1, Vanished: 2}}},
			"", "2 objects were listed, but not found at the source", "2 个对象已列出", "Every object"},
		"skipped entries": {
			Notice{Kind: JobDone, Job: &Job{SkippedEntries: 2}},
			"", "2 entries were not copied, although the job has no filter", "但有 2 个条目未复制", "Every object"},
		"skipped empty directories": {
			Notice{Kind: JobDone, Job: &Job{SkippedEmptyDirs: true}},
			"", "Empty directories were not copied", "空目录未复制", "no filter"},
		"a request ID": {
			Notice{Kind: JobPaused, Reason: noBucket, Job: &Job{}},
			"(NoSuchBucket)", "18F76DE7601BE39C", "18F76DE7601BE39C", "18F76DE7601BE39C]; check its name [test]"},
	} {
		for lang, want := range map[string]string{"en": c.en, "zh": c.zh} {
			m := render(t, lang, c.notice)
			if !strings.Contains(m.Subject, c.subject) || strings.Contains(m.Subject, "18F76") {
				t.Errorf("%s in %s: subject = %q, want %q and no request ID", name, lang, m.Subject, c.subject)
			}
			if !strings.Contains(m.Text, want) || strings.Contains(m.Subject+m.Text, c.unwanted) {
				t.Errorf("%s in %s: want %q and not %q in:\n%s\n%s", name, lang, want, c.unwanted, m.Subject, m.Text)
			}
		}
	}
}

func TestMissingDirectoryIsTranslatedWithItsNodes(t *testing.T) {
	for side, chinese := range map[string]string{"source": "源目录", "destination": "目标目录"} {
		reason := side + " directory does not exist on n2, n3: /srv; n1 was down or not accepting work, so it was not checked"
		text := render(t, "zh", Notice{Kind: JobPaused, Job: &Job{ID: "j"}, Reason: reason}).Text
		wantInOrder(t, text, "原因：n2, n3 上不存在"+chinese+"：/srv；n1 当时已下线")
	}
}
