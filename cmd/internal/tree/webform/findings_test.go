//go:build integration

package webform

import (
	"html"
	"net/http"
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
	b.await(n, "/", "found 1 missing or different object")
	wantStatus(t, n, "j", "job j-check-1 has found 1 missing or different object")
	b.await(n, "/jobs/j-check-1", `href="/jobs/j/run"`).shows("<bdi>new</bdi>", "Applications may have written such files")

	b.get("/jobs/j/run").omits("deletes files that exist only").shows("deletes nothing").post()
	b.await(n, "/jobs/j", "the source was written to after").shows("1 file still had to be copied").omits("A check has found")
	wantStatus(t, n, "j", "1 object still had to be copied")
	b.await(n, "/jobs/j-check-1", "has run a pass since this check").omits(`href="/jobs/j/run"`)
	for _, name := range []string{"/late", "/new"} {
		_, err := os.Stat(n.Dst + name)
		must(t, err)
	}
	b.get("/jobs/j/run").post()
	b.await(n, "/jobs/j", `class="verdict done"`).omits("Late writes")
}

func TestCheckNamesFilesOnlyAtTheDestination(t *testing.T) {
	const extra = "1 file exists only at the destination"
	n := treetest.StartNode(t)
	n.Run(0, "ctl", "add", n.Src, n.Dst, "--id", "j", "--yes")
	n.Reaches("j", fsm.Succeeded)
	write(t, n.Dst+"/d/0", "damaged")
	must(t, os.Remove(n.Dst+"/d/1"))
	write(t, n.Dst+"/stray", "extra")
	b := openTab(t, n)
	b.get("/jobs/j/verify").post("job", "j-check-1", "verify", "checksum")
	b.await(n, "/jobs/j", "2 files differ").shows(extra, `href="/jobs/j-check-1#failures"`)
	b.get("/jobs/j/repair?check=j-check-1").post()
	b.await(n, "/jobs/j-check-1", "have been repaired, but "+extra).shows("<bdi>stray</bdi>", "delete them and verify again")
	b.await(n, "/jobs/j", "Every file that the job selected").shows(extra).omits("missing or different")
	wantStatus(t, n, "j", "1 object only at the destination")

	must(t, os.Remove(n.Dst+"/stray"))
	b.get("/jobs/j/verify").post("job", "j-check-2", "verify", "checksum")
	n.Reaches("j-check-2", fsm.Succeeded)
	if found := n.Status("j").Findings; found != nil {
		t.Errorf("after a check without differences the findings are %+v, want none", found)
	}
}

func TestLateWriteNeedsReviewUntilAPassFindsNothing(t *testing.T) {
	const warning = "may still be writing"
	n := treetest.StartNode(t)
	n.Run(0, "ctl", "add", n.Src, n.Dst, "--id", "j", "--set", "preset=migrate", "--watch", "--yes")
	b := openTab(t, n)
	b.await(n, "/jobs/j", "Prepare the cutover")
	b.send(http.MethodPost, "/jobs/j/cutover/stopped?strict", b.get("/jobs/j/cutover/stopped").fields)
	b.await(n, "/jobs/j/cutover", `id="switched"`)
	write(t, n.Src+"/straggler", "late")
	b.await(n, "/jobs/j", warning)
	b.await(n, "/jobs/j/cutover", `id="switched"`).get("/jobs/j/cutover/switched").post()
	b.await(n, "/jobs/j", "needs review").shows(warning, "straggler")
	b.await(n, "/", "the source was written to after it was safe to switch")
	wantStatus(t, n, "j", warning)
	b.get("/jobs/j/run").post()
	b.await(n, "/jobs/j", `class="verdict done"`).omits(warning)
}
