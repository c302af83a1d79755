//go:build integration

package webform

import (
	"html"
	"os"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
)

// await returns the page at path once it shows text. Pages are cached briefly.
func (b *tab) await(n *treetest.Node, path, text string) (page *tab) {
	b.t.Helper()
	n.Eventually(path+" shows "+text, func() bool {
		page = b.get(path)
		return strings.Contains(html.UnescapeString(page.body), text)
	})
	return page
}

func (b *tab) omits(text string) *tab {
	b.t.Helper()
	if strings.Contains(html.UnescapeString(b.body), text) {
		b.t.Errorf("%s shows %q, want it omitted", b.path, text)
	}
	return b
}

func wantStatus(t *testing.T, n *treetest.Node, id, text string) {
	t.Helper()
	if out, _ := n.Run(0, "ctl", "status", id); !strings.Contains(out, text) {
		t.Errorf("ctl status %s = %s, want it to contain %q", id, out, text)
	}
}

func TestCheckAfterCutoverLeadsToAPass(t *testing.T) {
	const complete = "every selected file has reached the destination"
	n := treetest.StartNode(t)
	n.Run(0, "ctl", "add", n.Src, n.Dst, "--id", "j", "--set", "preset=migrate", "--yes")
	b := openTab(t, n)
	b.await(n, "/jobs/j", "ready for the cutover")
	b.get("/jobs/j/run").shows("deletes files that exist only at the destination")
	b.get("/jobs/j/cutover/stopped").post()
	b.await(n, "/jobs/j/cutover", `id="switched"`).get("/jobs/j/cutover/switched").post()
	b.await(n, "/jobs/j", complete)
	b.get("/jobs/j/verify").shows(`href="/jobs/`+fsm.CheckID("j")+`"`, "check of the cutover")
	b.get("/jobs/" + fsm.CheckID("j")).shows(`Checks the cutover of <a href="/jobs/j">`)

	write(t, n.Src+"/late", "written to the source")
	write(t, n.Dst+"/new", "written by an application")
	b.get("/jobs/j/verify").post("job", "j-check-1", "verify", "checksum").shows(`id="run-pass"`)
	b.await(n, "/jobs/j", "needs review").shows("found 1 missing or different file", `href="/jobs/j-check-1#failures"`).omits(complete)
	b.await(n, "/", "found 1 missing or different file")
	wantStatus(t, n, "j", "job j-check-1 has found 1 missing or different object")
	b.await(n, "/jobs/j-check-1", `href="/jobs/j/run"`).shows("<bdi>new</bdi>", "Applications may have written such files")

	b.get("/jobs/j/run").omits("deletes files that exist only").shows("deletes nothing").post()
	b.await(n, "/jobs/j", "the source was written to after").shows("1 file still had to be copied").omits("A check has found")
	wantStatus(t, n, "j", "1 object still had to be copied")
	for _, name := range []string{"/late", "/new"} {
		_, err := os.Stat(n.Dst + name)
		must(t, err)
	}
	b.get("/jobs/j/run").post()
	b.await(n, "/jobs/j", complete)
}

func TestCheckNamesFilesOnlyAtTheDestination(t *testing.T) {
	const extra = "1 file exists only at the destination"
	n := treetest.StartNode(t)
	n.Run(0, "ctl", "add", n.Src, n.Dst, "--id", "j", "--yes")
	n.Reaches("j", fsm.Succeeded)
	write(t, n.Dst+"/d/0", "damaged")
	must(t, os.Remove(n.Dst+"/d/1"))
	write(t, n.Dst+"/extra.txt", "extra")
	b := openTab(t, n)
	b.get("/jobs/j/verify").post("job", "j-check-1", "verify", "checksum")
	b.await(n, "/jobs/j", "2 files differ").shows(extra, `href="/jobs/j-check-1#failures"`)
	b.get("/jobs/j/repair?check=j-check-1").post()
	b.await(n, "/jobs/j-check-1", "have been repaired, but "+extra).shows("<bdi>extra.txt</bdi>", "delete them and verify again")
	b.await(n, "/jobs/j", "Every file that the job selected").shows(extra).omits("missing or different")
	wantStatus(t, n, "j", "1 object only at the destination")

	must(t, os.Remove(n.Dst+"/extra.txt"))
	b.get("/jobs/j/verify").post("job", "j-check-2", "verify", "checksum")
	b.await(n, "/jobs/j", "There is nothing to do")
}
