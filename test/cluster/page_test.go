//go:build integration

package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/browser"
	"github.com/bucketbrigade/brigade/test/needs"
)

// tab is a browser in a test.
type tab struct {
	*browser.Browser
	t *testing.T
}

func openTab(t *testing.T) *tab {
	t.Helper()
	path, ok := browser.Find()
	if !ok {
		needs.Lacks(t, "a browser (package chromium)")
	}
	b, err := browser.Start(path, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			var text string
			_ = b.Run("location.href + '\\n' + document.body.innerText", &text)
			t.Logf("the page at the end: %.3000s\nits console: %v", text, b.Errors())
		}
		_ = b.Close() // it was killed
	})
	return &tab{b, t}
}

// until waits for a condition in the page. While it loads there is none.
func (b *tab) until(what, script string) {
	b.t.Helper()
	eventually(b.t, what, func() bool {
		var holds bool
		return b.Run(script, &holds) == nil && holds
	})
}

// says waits until the page has a text in it.
func (b *tab) says(text string) {
	b.t.Helper()
	b.until(fmt.Sprintf("the page says %q", text), fmt.Sprintf("!!document.getElementById('live') && document.body.innerText.includes(%q)", text))
}

// press presses a button as soon as there is one. The page must be complete, because the button may
// open a question that comes later in it.
func (b *tab) press(button string) {
	b.t.Helper()
	b.until("there is a button "+button,
		fmt.Sprintf("document.readyState === 'complete' && (() => { const b = document.querySelector(%q); b?.click(); return !!b })()", button))
}

// does presses a button until the page shows what comes of it: where the leader changes just then, the page asks to look again.
func (b *tab) does(button, shows string) {
	b.t.Helper()
	b.press(button)
	b.until("the page shows "+shows,
		fmt.Sprintf("!!document.querySelector(%q) || (document.querySelector('.notice.bad') && document.querySelector(%q)?.click(), false)", shows, button))
}

// timelineHas waits until the job's timeline has events with the given texts, in this order from its oldest.
func (b *tab) timelineHas(texts ...string) {
	b.t.Helper()
	const titles = "[...document.querySelectorAll('.timeline b')].reverse().map((e) => e.textContent).join()"
	b.until(fmt.Sprintf("the timeline has %q", texts), fmt.Sprintf("/%s/.test(%s)", strings.Join(texts, ".*"), titles))
}

// errors are those in the console, but for requests that no node answered: nodes end in this test.
func (b *tab) errors() []string {
	return slices.DeleteFunc(b.Errors(), func(said string) bool { return strings.Contains(said, "Failed to load resource") })
}

// TestPageInABrowser follows a job from the page: it is paused, limited and continued there, its leader is killed, it ends; then the node goes
// that the page is of.
func TestPageInABrowser(t *testing.T) {
	parallel(t)
	b := openTab(t)
	j := newJob(t)
	j.files(t, newRandom(t), 3000) // more than are written in minutes, as slowly as below
	c := startCluster(t, 3)
	leader, others := c.leader(t)
	at := others[0]
	j.slow(2 * time.Second)
	j.add(t, at, 25)

	if err := b.Go(strings.TrimSpace(string(at.must(t, "ctl", "open", "--print")))); err != nil {
		t.Fatal(err)
	}
	b.says(j.id)
	b.press("#job-" + j.id + " a")
	b.press("[popovertarget=ask-pause]")
	b.until("it asks first", "!!document.querySelector('#ask-pause:popover-open')")
	if d, ok := j.status(t, at); ok && d.State == "paused" {
		t.Error("the job is paused before the question was answered")
	}
	b.does("#ask-pause [value=pause]", "[popovertarget=ask-continue]")
	limit := "const f = document.getElementById('limits'); f.elements.bandwidth.value = '50M'; f.querySelector('button').click()"
	b.until("the limit is written", "(() => { "+limit+"; return true })()")
	b.until("the limits are changed", "document.body.innerText.includes('Limits updated.') || (document.querySelector('.notice.bad') && (() => { "+limit+" })(), false)")
	b.does("#ask-continue [value=continue]", "[popovertarget=ask-pause]")
	if d, ok := j.status(t, at); !ok || d.State != "running" && d.State != "pending" {
		t.Errorf("the job is %+v", d)
	}

	b.until("the page is marked", "(window.same = true)")
	leader.proc.Kill()
	j.proxy.Clear()
	b.until("the page shows the end by itself",
		fmt.Sprintf("(window.same || location.port !== '%d') && document.querySelector('.top .state.done')?.innerText === 'finished'", at.ports.HTTP))
	b.timelineHas("Job submitted", "Job paused", "Job edited", "Job resumed", "succeeded")
	if said := b.errors(); len(said) > 0 {
		t.Errorf("the console has errors: %q", said)
	}
	j.finish(t, at)

	leader.start(t)
	c.waitWhole(t)
	b.until("the page knows other nodes", "document.body.dataset.others.trim() !== '' || (performance.now() > 5000 && location.reload(), false)")
	at.proc.Kill()
	b.until("the page goes on at another node", fmt.Sprintf("location.port !== '%d' && document.querySelector('.top .state.done')?.innerText === 'finished'", at.ports.HTTP))
	b.timelineHas("Job submitted", "Job paused", "Job edited", "Job resumed", "succeeded")
}
