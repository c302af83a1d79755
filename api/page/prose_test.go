package page

import (
	"fmt"
	"html"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/seeds"
)

func TestProseNamesControlsInsteadOfCommands(t *testing.T) {
	for text, want := range map[string]string{
		"fix the cause, then resume the job with ctl continue": "fix the cause, then resume the job with <b>Resume</b>",
		"if no pass starts, run brigade ctl run JOB":           "if no pass starts, choose <b>Run a pass now</b>",
		"ctl errors lists the dead links, and ctl retry requests them again": "<b>Problems</b> lists the dead links, " +
			"and <b>Retry</b> requests them again",
		"pause it (ctl pause), edit it":                         "pause it (<b>Pause</b>), edit it",
		"brigade ctl status --machine shows them":               `<a href="/machines">Nodes</a> shows them`,
		"remove it with brigade node rm":                        `remove it with <b>Remove</b> under <a href="/machines">Nodes</a>`,
		"run brigade ctl rm a b, then wait":                     "choose <b>Remove the job</b> (<code>a</code>, <code>b</code>), then wait",
		"run brigade ctl cutover j --step stopped":              "choose <b>Writes have stopped</b>",
		"run brigade ctl cutover j --step abort --yes, or wait": "choose <b>Abort the cutover</b>, or wait",
		"run brigade ctl edit j --set a=1,2 --set 'b=<x y>', then run brigade ctl run j": "choose <b>Edit the job</b> " +
			"(<code>a=1,2</code>, <code>b=&lt;x y&gt;</code>), then choose <b>Run a pass now</b>",
		"allow it with brigade ctl set allow_move=on": `allow it with <a href="/settings">Settings</a> (<code>allow_move=on</code>)`,
		"copy it with --verify size":                  "copy it with <code>verify=size</code>",
		"use --set compare=always, which overwrites":  "use <code>compare=always</code>, which overwrites",

		// The UI has no control for these.
		"see brigade raft recover --help":                       "see brigade raft recover --help",
		"run brigade ctl destinations release d1 --yes":         "run brigade ctl destinations release d1 --yes",
		"reset it (ctl redo --paused) and then edit it":         "reset it (ctl redo --paused) and then edit it",
		"run brigade ctl report j --lost":                       "run brigade ctl report j --lost",
		`"ctl run" not found in /srv/ctl run or in kubectl run`: "&#34;ctl run&#34; not found in /srv/ctl run or in kubectl run",
		"ctl running": "ctl running",
	} {
		if got := string(prose(english, text)); got != want {
			t.Errorf("prose(%q) = %q, want %q", text, got, want)
		}
	}
	const text = "如果没有开始新的一轮，请运行 brigade ctl run JOB；或用 ctl continue 继续任务"
	want := fmt.Sprintf("如果没有开始新的一轮，请选择 <b>%s</b>；或用 <b>%s</b> 继续任务",
		translate(chinese, "Run a pass now"), translate(chinese, "Resume"))
	if got := string(prose(chinese, text)); got != want {
		t.Errorf("prose(%q) = %q, want %q", text, got, want)
	}
}

func TestProseMarksTimes(t *testing.T) {
	marked := func(instant, text string) string {
		return `<time datetime="` + instant + `" data-exact>` + text + "</time>"
	}
	const at = "2026-03-04T05:06:07Z"
	for text, want := range map[string]string{
		"to be retried at " + at:             "to be retried at " + marked(at, "2026-03-04 05:06:07 UTC"),
		"重试时间为" + at + "。":                   "重试时间为" + marked(at, "2026-03-04 05:06:07 UTC") + "。",
		"(2026-03-04T13:06:07.25+08:00).":    "(" + marked("2026-03-04T05:06:07.25Z", "2026-03-04 05:06:07.25 UTC") + ").",
		"until Wed 2026-03-04 22:00 UTC":     "until " + marked("2026-03-04T22:00:00Z", "2026-03-04 22:00:00 UTC"),
		"Wed 2026-03-04 22:00 Asia/Shanghai": marked("2026-03-04T14:00:00Z", "2026-03-04 14:00:00 UTC"),
		"until Wed 2026-03-04 22:00 Nowhere": "until Wed 2026-03-04 22:00 Nowhere",

		// Names, values and examples stay as they are.
		`key "backup ` + at + `" is missing`:  "key &#34;backup " + at + "&#34; is missing",
		"open logs/" + at + ": denied":        "open logs/" + at + ": denied",
		"open " + at + ".log: denied":         "open " + at + ".log: denied",
		"set filter.since=" + at:              "set filter.since=" + at,
		"expected a time such as 1h or " + at: "expected a time such as 1h or " + at,
		"at 2026-13-04T05:06:07Z":             "at 2026-13-04T05:06:07Z",
	} {
		if got := string(prose(english, text)); got != want {
			t.Errorf("prose(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestProseKeepsTextAsText(t *testing.T) {
	random := rand.New(rand.NewPCG(seeds.For(t), 0))
	parts := []string{
		"<i>", "&", `"`, "'", " ", " ", ",", "run ", "brigade ctl edit ", "brigade ctl rm ", "ctl set ", " --set ", "--verify ", "a=",
		"2026-03-04T05:06:07Z", "such as ", "运行",
	}
	for range 2000 {
		var text strings.Builder
		for range random.IntN(12) {
			text.WriteString(parts[random.IntN(len(parts))])
		}
		got := string(prose(english, text.String()))
		if strings.Contains(got, "<i") || strings.Count(html.UnescapeString(got), "<i>") > strings.Count(text.String(), "<i>") {
			t.Fatalf("prose(%q) = %q, want the input's tags escaped", text.String(), got)
		}
	}
}

func TestProblemsOfferTheActionsThatTheyName(t *testing.T) {
	j := &client.Job{ID: "j", State: fsm.Paused, Pass: 1, Class: "permanent", Reason: "the directory was replaced at 2026-03-04T05:06:07Z; " +
		"restore it and resume the job (ctl continue), or restart it from scratch (ctl redo, import --restart), or pause it (ctl pause)"}
	problemsFor := func(operates bool) string {
		page := rendered(t, "job.html", newDetail(jobHead{jobRow: newRow(j), Operates: operates}))
		_, section, _ := strings.Cut(page, `<section id="failures"`)
		section, _, _ = strings.Cut(section, "</section>")
		return section
	}
	section := problemsFor(true)
	for _, want := range []string{`popovertarget="ask-continue"`, `href="/jobs/j/restart"`, `href="/jobs/j/edit"`, "<time "} {
		if n := strings.Count(section, want); n != 1 {
			t.Errorf("the problems contain %q %d times, want once:\n%s", want, n, section)
		}
	}
	wantAbsent(t, section, "ctl ", "--restart", "ask-pause")
	wantAbsent(t, problemsFor(false), "ctl ", "href=", "<button")
}

func TestJobOfADirectoryShowsNoCommands(t *testing.T) {
	j := &client.Job{ID: "j", State: fsm.Waiting, Reason: "if no pass starts, run brigade ctl run JOB"}
	head := jobHead{jobRow: newRow(j)}
	head.Spec.Source.URL = "file:///srv/"
	wantVisible(t, rendered(t, "job.html", newDetail(head)), "if no pass starts, choose Run a pass now")
}

func TestAdviceOffersTheCutover(t *testing.T) {
	head := jobHead{jobRow: newRow(&client.Job{ID: "j", State: fsm.Succeeded}), Operates: true}
	links := head.ActionsFor(problem{Advice: "when the cause has been fixed, run brigade ctl cutover j --step stopped"})
	if len(links) != 1 || links[0].URL != "/jobs/j/cutover" {
		t.Errorf("ActionsFor() = %+v, want only a link to the cutover", links)
	}
}

func TestEveryControlIsTranslated(t *testing.T) {
	for command, c := range controls() {
		for _, label := range slices.DeleteFunc([]string{c.button(), c.page}, func(label string) bool { return label == "" }) {
			if translate(chinese, label) == label {
				t.Errorf("the label %q for %s has no Chinese", label, command)
			}
		}
	}
}
