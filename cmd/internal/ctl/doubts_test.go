//go:build integration

package ctl_test

import (
	"encoding/json"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/notify"
)

// TestEveryDoubtOnEverySurface takes each row of the table of doubts through the JSON, the exit code, the
// cutover, the terminal, the web UI, email and the signed report.
func TestEveryDoubtOnEverySurface(t *testing.T) {
	if got, want := len(doubt.Kinds()), len(doubtScenes); got != want {
		t.Errorf("the table has %d rows for %d scenes, want one for each", got, want)
	}
	for _, k := range doubt.Kinds() {
		t.Run(string(k.Code), func(t *testing.T) {
			t.Parallel()
			want, ok := doubtScenes[k.Code]
			if !ok {
				t.Fatalf("doubtScenes has no scene for %s", k.Code)
			}
			s := newScene()
			want.change(s)
			c := &surfaceCheck{T: t, code: k.Code, want: want, scene: s, stand: newStand(t, s.job(), s.leader)}
			c.checkJSON()
			c.checkCutover()
			c.checkTexts()
			c.checkReport()
		})
	}
}

type surfaceCheck struct {
	*testing.T
	code  fsm.Doubt
	want  doubtScene
	scene *scene
	stand *stand

	document client.Job
	sentence *client.Message // from the JSON; nil if that lacks the doubt
}

func (c *surfaceCheck) checkJSON() {
	if err := json.Unmarshal([]byte(c.stand.ctl("status", "j", "--json")), &c.document); err != nil {
		c.Fatal(err)
	}
	v := c.document.Verdict
	for _, o := range migration.ObstaclesOf(&c.document) {
		if o.Code == c.code {
			c.sentence = o.Message
		}
	}
	for _, d := range slices.Concat(v.Reasons, v.Notes) {
		if d.Code == c.code && d.Remedy != "" {
			c.sentence = d.Message
		}
	}
	if c.sentence == nil && c.want.shown != reportOnly {
		c.Fatalf("the JSON has the verdict %+v, want %s with a remedy", v, c.code)
	}
	if v.Proven != c.want.proven {
		c.Errorf("the JSON has the verdict %+v, want proven = %t", v, c.want.proven)
	}
	if got := jobstatus.ExitCode(&c.document); got != c.want.exit {
		c.Errorf("ExitCode() = %d for the verdict %+v, want %d", got, v, c.want.exit)
	}
}

func (c *surfaceCheck) checkCutover() {
	j, d := &c.scene.Job, &c.document
	var proceeds bool
	switch {
	case j.Type == fsm.TypeVerify:
		return
	case j.OpenAttempt() != nil:
		proceeds = migration.Step(d.Final.Step) == migration.Protect
	default:
		proceeds = d.Verdict.Proven && jobstatus.StatusOf(d).Phase == jobstatus.Ready
	}
	if want := c.want.proven && (!c.want.blocks || c.want.shown == reportOnly); proceeds != want {
		c.Errorf("the cutover proceeds: %t, with the step %q; want %t", proceeds, d.Final.Step, want)
	}
}

// promise matches the statuses and sentences that claim success.
var promise = regexp.MustCompile(`(?i)\b(is|state:? +|>)\s*(safe to switch|in sync)\b|Job j succeeded`)

func (c *surfaceCheck) checkTexts() {
	kind := notify.Cutover
	if c.scene.Type == fsm.TypeVerify {
		kind = notify.JobDone
	}
	for _, lang := range report.Languages() {
		texts := map[string]string{"web page": c.stand.webPage("j", lang), "email": c.stand.email(&c.scene.Job, kind, lang)}
		if lang == report.English {
			texts["terminal"] = c.stand.ctl("status", "j")
		}
		for surface, text := range texts {
			if want := c.wantedText(lang); !strings.Contains(text, want) {
				c.Errorf("the %s in %s lacks %q:\n%s", surface, lang, want, text)
			}
			if found := promise.FindString(text); found != "" && !c.want.proven {
				c.Errorf("the %s in %s says %q, want no promise", surface, lang, found)
			}
		}
	}
}

// wantedText returns the text that the terminal, the web UI and email must have, or "".
func (c *surfaceCheck) wantedText(lang string) string {
	switch c.want.shown {
	case sentence:
		text := catalog.Translate(lang, c.sentence.Text, c.sentence)
		if lang != report.English && text == c.sentence.Text {
			c.Errorf("%q has no translation", text)
		}
		return text
	case leftover:
		return catalog.Leftovers.Text(lang, "object tags")
	default:
		return ""
	}
}

func (c *surfaceCheck) checkReport() {
	s := c.scene
	if s.leader == "" { // A node signs the state that it has, whatever the other nodes do.
		return
	}
	statement := report.About(&s.Job, s.spec)
	statement.Settled, statement.Proof.Checksum = 0, 1
	s.records(&statement)
	statement.AddMigration(&s.Job, s.spec, nil, nil, s.localFlags...)
	if m := statement.Migration; m != nil {
		if got, want := m.Answer == report.AnswerNo, !c.want.proven || c.want.blocks; got != want {
			c.Errorf("the report's answer is %q with %+v, want no: %t", m.Answer, m.Concerns, want)
		}
	}
	seal := must(report.Sign(&statement, c.stand.sealer))
	for _, lang := range report.Languages() {
		text, want := html.UnescapeString(string(must(seal.Page(lang)))), c.reportedText(lang)
		if !strings.Contains(strings.ToLower(text), strings.ToLower(want)) {
			c.Errorf("the report in %s lacks %q; its statement is %+v", lang, want, statement.Migration)
		}
	}
}

// reportedText returns the text that the signed report must have.
func (c *surfaceCheck) reportedText(lang string) string {
	if c.want.shown == leftover {
		return c.wantedText(lang)
	}
	m := c.sentence
	if m == nil { // Each scene is about one bucket or two objects.
		count := int64(2)
		if c.scene.Survey != nil || c.code == "retained_versions" || c.code == "buckets_vanished" {
			count = 1
		}
		m = doubt.Describe(c.code, doubt.Facts{Count: count}).Message
	}
	return catalog.Translate(lang, m.Text, m)
}
