//go:build integration

package webform

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
)

func (b *tab) lacks(text string) *tab {
	b.t.Helper()
	if strings.Contains(b.body, text) {
		b.t.Errorf("%s shows %q, want a page without it", b.path, text)
	}
	return b
}

// inChinese returns the page for a visitor who reads Chinese.
func (b *tab) inChinese() *tab {
	next := *b
	next.lang = "zh"
	return &next
}

func TestPlanFlagsURLsThatCannotBeRead(t *testing.T) {
	n, site := startNodeWithLists(t), startSite(t)
	list, flagged := "", []string{site + "/403?***", "403 Forbidden"}
	for _, name := range []string{"403?k=" + signature, "a", "401", "404", "410", "500", "503", "b"} {
		list += site + "/" + name + "\n"
		if len(name) == 3 {
			flagged = append(flagged, site+"/"+name, "responded with "+name)
		}
	}
	file := filepath.Join(t.TempDir(), "urls.txt")
	write(t, file, list)
	for _, command := range [][]string{{"plan"}, {"ctl", "add", "--plan"}} {
		out, _ := n.Run(0, append(command, "urllist:"+file, n.Dst)...)
		for _, want := range append(flagged, "6 objects in the list cannot be read") {
			if !strings.Contains(out, want) || strings.Contains(out, signature) {
				t.Fatalf("%s printed:\n%s\nwant %q, and no signature", command, out, want)
			}
		}
	}
	form := openTab(t, n, signature).newJob("download").submit("destination.url", n.Dst)
	form.inChinese().submit("do", "plan", "list_text", site+"/403\n").lacks("responded with").lacks("cannot be read")
	form.submit("do", "plan", "list_text", list).shows(flagged...).shows("Cannot be read: 6", "To copy</dt><dd>2<").
		lacks(`id="guards"`).submit("do", "start")
	awaitFile(n, "b", "b")
}

func TestPlanShowsTheGuardsThatWouldStopTheJob(t *testing.T) {
	n, site, empty := startNodeWithLists(t), startSite(t), t.TempDir()
	b := openTab(t, n)
	plan := func(b *tab, goal string, pairs ...string) *tab {
		t.Helper()
		return b.newJob(goal).submit(append([]string{"do", "plan", "destination.url", n.Dst}, pairs...)...)
	}
	const noGuards = `id="guards"`
	for _, c := range []struct {
		goal, guard string
		pairs       []string
		accept      []string // makes the job an ordinary one
	}{
		{"migrate", "found an object in the source folder", []string{"source.url", empty}, []string{"migration.allow_empty", "true"}},
		{"migrate", "left out every object", []string{"source.url", n.Src, "filter.include", "none"}, []string{"filter.include", "d/0"}},
		{"verify", "compared nothing", []string{"source.url", empty}, []string{"source.url", n.Src}},
		{"download", "does not have the only object", []string{"list_text", site + "/404"}, []string{"list_text", site + "/a"}},
		{"download", "has 1 dead link", []string{"list_text", site + "/404\n" + site + "/a"}, []string{"filter.keys_required", "false"}},
	} {
		_, guards, _ := strings.Cut(plan(b, c.goal, c.pairs...).shows(`id="start"`, "what would stop the job:").body, noGuards)
		if guards, _, _ = strings.Cut(guards, "</section>"); !strings.Contains(guards, c.guard) {
			t.Errorf("the guards of %s with %q = %q, want %q", c.goal, c.pairs, guards, c.guard)
		}
		plan(b.inChinese(), c.goal, c.pairs...).shows(noGuards).lacks(c.guard).lacks("would stop")
		plan(b, c.goal, append(c.pairs, c.accept...)...).shows(`id="start"`).lacks(noGuards)
	}
	plan(b, "migrate", "source.url", empty).shows("The cutover would be refused")
	plan(b, "copy", "source.url", empty).lacks(noGuards).shows("found no objects at the source")

	write(t, n.Dst+"/extra", "x")
	n.Eventually("the extra file is old enough to be deleted", func() bool {
		return strings.Contains(plan(b, "sync", "source.url", empty).body, noGuards)
	})
	plan(b, "sync", "source.url", n.Src).lacks(noGuards)
	write(t, n.Dst+"/more", "x")
	n.Eventually("the limit is exceeded", func() bool {
		return strings.Contains(plan(b, "sync", "source.url", n.Src, "delete.max", "1", "delete.allowance", "").body, noGuards)
	})
	plan(b, "copy", "id", "j", "source.url", empty, "delete.mode", "apply").
		shows("would delete nothing").lacks("found none to delete").submit("do", "start")
	n.Reaches("j", fsm.Failed)
}

func TestMigrationOfADirectoryHasItsOwnWords(t *testing.T) {
	n := treetest.StartNode(t)
	b := openTab(t, n)
	b.get("/new").shows("or directory")
	plan := b.newJob("migrate").submit("do", "plan", "source.url", n.Src, "destination.url", n.Dst).shows("Migrate a directory")
	// The style sheet hides the words for a remote.
	notShown := regexp.MustCompile(`class="for-remote">[^<]*|With a remote, [^<]*|<[^>]*>`)
	for _, page := range []*tab{plan, plan.submit("do", "form")} {
		text := notShown.ReplaceAllString(strings.ReplaceAll(page.body, "<span ", ""), " ")
		if found := regexp.MustCompile(`(?i).{0,60}(bucket|lifecycle).{0,60}`).FindAllString(text, -1); found != nil {
			t.Errorf("the migration of a directory shows %q, want no words for buckets", found)
		}
	}
}
