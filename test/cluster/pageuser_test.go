//go:build integration

package cluster_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
)

// pageUser operates the web UI with real input events. Its scripts only read and scroll the page.
type pageUser struct {
	*tab
	keyboard  bool   // use Tab and Enter instead of the mouse
	axe       string // source of axe-core
	downloads string
}

func newPageUser(t *testing.T, keyboard bool) *pageUser {
	t.Helper()
	packages, _ := servers.Packages()
	axe, err := os.ReadFile(filepath.Join(packages, "axe-core", "axe.min.js"))
	if err != nil {
		needs.Lacks(t, "axe-core (make sdks)")
	}
	u := &pageUser{downloads: t.TempDir(), tab: openTab(t), keyboard: keyboard, axe: string(axe)}
	u.check(u.DownloadTo(u.downloads))
	u.check(u.Like(1100, 800, "light", "en"))
	return u
}

func (u *pageUser) check(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

func (u *pageUser) signIn(at *node) {
	u.t.Helper()
	u.check(u.Go(strings.TrimSpace(string(at.must(u.t, "ctl", "open", "--print")))))
	u.sees("#live")
}

func (u *pageUser) sees(selector string) {
	u.t.Helper()
	u.until("the page has "+selector, fmt.Sprintf("document.readyState === 'complete' && !!document.querySelector(%q)", selector))
}

// read evaluates an expression in which e is the selected element.
func (u *pageUser) read(selector, expression string, into any) {
	u.t.Helper()
	u.check(u.Run(fmt.Sprintf("((e) => %s)(document.querySelector(%q))", expression, selector), into))
}

func (u *pageUser) is(selector, condition string) (holds bool) {
	u.t.Helper()
	u.read(selector, "!!("+condition+")", &holds)
	return holds
}

// reach clicks an element or, with the keyboard, moves the focus to it.
func (u *pageUser) reach(selector string) {
	u.t.Helper()
	u.sees(selector)
	for range 2 { // Sections are nested at most this deep.
		if !u.is(selector, "!e.matches('summary') && e.closest('details:not([open])')") {
			break
		}
		u.activate("details:not([open]):has(" + selector + ") > summary")
	}
	if !u.keyboard {
		// The list of a select is outside the page, so the mouse focuses it through its label.
		var box struct{ X, Y, Width, Height float64 }
		u.read(selector, "(e = e.options ? e.labels[0] : e, e.scrollIntoView({block: 'center'}), e.getClientRects()[0].toJSON())", &box)
		u.check(u.Click(box.X+box.Width/2, box.Y+box.Height/2))
		return
	}
	backward := u.is(selector, "document.activeElement.compareDocumentPosition(e) & Node.DOCUMENT_POSITION_PRECEDING")
	for range 200 {
		if u.is(selector, "e === document.activeElement") {
			return
		}
		u.check(u.Key("Tab", backward))
	}
	u.t.Fatalf("Tab does not reach %s", selector)
}

func (u *pageUser) activate(selector string) {
	u.t.Helper()
	u.reach(selector)
	if u.keyboard {
		u.check(u.Key("Enter", false))
	}
}

// follow activates each element in turn, and waits for the page that it leads to.
func (u *pageUser) follow(selectors ...string) {
	u.t.Helper()
	for _, selector := range selectors {
		u.sees(selector)
		u.check(u.Run("window.previous = true", nil))
		// A refresh can move the element just before the click, so repeat a click that missed.
		u.read(selector, "e.addEventListener('click', () => window.previous = 'left')", nil)
		eventually(u.t, selector+" is activated", func() bool {
			u.activate(selector)
			var missed bool
			return u.Run("window.previous === true", &missed) != nil || !missed
		})
		u.until(selector+" leads to a page", "!window.previous && document.readyState === 'complete'")
	}
}

// fill types into the named field, or chooses one of its options.
func (u *pageUser) fill(name, value string) {
	u.t.Helper()
	field := fmt.Sprintf("[name=%q]", name)
	u.reach(field)
	if !u.is(field, "e.options") {
		u.check(u.Type(value))
	}
	for range 30 {
		if u.is(field, fmt.Sprintf("e.value === %q", value)) {
			return
		}
		u.check(u.Key("ArrowDown", false))
	}
	u.t.Fatalf("cannot enter %q in the field %s", value, name)
}

// download returns the path of the file that a link downloads.
func (u *pageUser) download(selector, pattern string) string {
	u.t.Helper()
	u.activate(selector)
	var files []string
	eventually(u.t, pattern+" is downloaded", func() bool {
		files, _ = filepath.Glob(filepath.Join(u.downloads, pattern))
		partial, _ := filepath.Glob(filepath.Join(u.downloads, "*.crdownload"))
		return len(files) > 0 && len(partial) == 0
	})
	return files[0]
}

// audit runs axe-core on the page in both themes. The dark theme changes only colors, so it needs
// only their rules. If BRIGADE_SCREENSHOTS names a directory, audit also saves screenshots there.
func (u *pageUser) audit(name string) {
	u.t.Helper()
	if u.keyboard {
		return // the pages are the same as with the mouse
	}
	u.check(u.Run(u.axe+";0", nil))
	for _, v := range []struct {
		width        int
		theme, rules string
	}{{390, "dark", "runOnly: ['cat.color'], rules: {'color-contrast-enhanced': {enabled: false}}"}, {1100, "light", ""}} {
		u.check(u.Like(v.width, 800, v.theme, "en"))
		var found []string
		u.check(u.Run(`axe.run({preload: false, resultTypes: ['violations'], `+v.rules+`}).then((r) => r.violations
			.filter((v) => v.impact === 'serious' || v.impact === 'critical')
			.map((v) => v.id + ': ' + v.nodes[0].html + ': ' + v.nodes[0].failureSummary))`, &found))
		for _, violation := range found {
			u.t.Errorf("page %s, %s theme: %s", name, v.theme, violation)
		}
		if dir := os.Getenv("BRIGADE_SCREENSHOTS"); dir != "" {
			var image bytes.Buffer
			u.check(u.Picture(&image, false))
			u.check(os.WriteFile(filepath.Join(dir, v.theme+"-"+name+".png"), image.Bytes(), 0o600))
		}
	}
}

// checkConsole fails for any console error except status 503, which is correct during an election.
func (u *pageUser) checkConsole() {
	u.t.Helper()
	for _, text := range u.Errors() {
		if !strings.Contains(text, "status of 503") {
			u.t.Errorf("console error: %s", text)
		}
	}
}
