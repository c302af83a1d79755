//go:build integration

package webform

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/servers"
)

func write(t *testing.T, path, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(content), 0o600))
}

func TestFormMarksErrors(t *testing.T) {
	n := treetest.StartNode(t)
	form := openTab(t, n).newJob("copy")
	form.submit("do", "plan").rejects("source.url")
	form = form.submit("source.url", n.Src, "destination.url", n.Dst)
	form.submit("do", "plan", "priority", "high", "id", "a b", "compare", "<b>").rejects("priority", "id", "compare").holds("compare", "<b>")
	form.submit("do", "plan", "price.traffic", "0,09").rejects("price.traffic")
	form.submit("do", "plan", "destination.url", "nowhere:bucket").rejects("destination.url")
	form.submit("do", "plan", "placement.labels", "site=moon").rejects("placement.labels")
	form.submit("do", "plan", "source.url", n.Src+"-missing").rejects("source.url").submit("do", "skip-plan").shows("There is no plan")
}

func TestPlannedJobStartsOnce(t *testing.T) {
	n := treetest.StartNode(t)
	write(t, n.Dst+"/extra", "x")
	write(t, n.Dst+"/d/0", "old")
	form := openTab(t, n).newJob("copy").submit("id", "j", "source.url", n.Src, "destination.url", n.Dst, "delete.mode", "plan")
	n.Eventually("the extra file is old enough to be deleted", func() bool {
		return strings.Contains(form.submit("do", "plan").body, "Selected for deletion")
	})
	plan := form.submit("do", "plan", "price.currency", "EUR", "price.storage", "1073741824")
	plan.shows("To copy</th><td>10<", "Selected for deletion</th><td>1<", "overwritten: 1", "90.00 <bdi>EUR", "j: plan only", "<dd>at least ")
	form.post("do", "start").shows("was not started").awaitPlan().shows("Start the job")
	for range 2 {
		plan.submit("do", "start", "id", "other", "filter.exclude", "**").shows(`id="verdict"`)
	}
	n.Reaches("j", fsm.Succeeded)
	n.CheckCopied()
	form.submit("do", "plan").rejects("id")
	form.submit("do", "plan", "id", "other").shows("Skipped (already there)</th><td>10<")
}

func TestEditKeepsConcurrentChanges(t *testing.T) {
	n := treetest.StartNode(t)
	b := openTab(t, n)
	b.newJob("copy").submit("do", "plan", "id", "j", "source.url", n.Src, "destination.url", n.Dst, "filter.exclude", "tmp/\r\n{a,b}.c").submit("do", "start")
	n.Reaches("j", fsm.Succeeded)
	before, _ := n.Run(0, "ctl", "look", "j")
	form := b.get("/jobs/j/edit")
	form.submit("do", "yaml").submit("do", "save").shows("Configuration saved.")
	if after, _ := n.Run(0, "ctl", "look", "j"); after != before {
		t.Errorf("configuration after saving no changes:\n%s\nwant:\n%s", after, before)
	}
	form.submit("do", "save", "priority", "5")
	form.submit("do", "save", "retries", "7")
	conflict := form.submit("do", "save", "priority", "6").rejects("priority")
	b.get("/jobs/j/edit").holds("priority", "5").holds("retries", "7")
	conflict.submit("do", "save")
	question := form.submit("do", "save", "delete.mode", "apply").shows("cannot be recovered")
	b.get("/jobs/j/edit").holds("priority", "6").holds("retries", "7").holds("delete.mode", "")
	question.submit("do", "save-deleting").get("/jobs/j/edit").holds("delete.mode", "apply")
}

func TestMoveNeedsPermissionAndWarns(t *testing.T) {
	const warning = "deletes each source object"
	n := treetest.StartNode(t)
	b := openTab(t, n)
	b.get("/new").shows("An admin has to allow moving")
	form := b.newJob("move").shows(`id="allow-move"`).submit("id", "j", "source.url", n.Src, "destination.url", n.Dst, "move.min_age", "0s")
	form.submit("do", "plan").rejects("move.enabled").shows("allow_move")
	n.Run(0, "ctl", "set", "allow_move=on")
	form.submit("do", "plan").shows(warning).submit("do", "start")
	n.Reaches("j", fsm.Succeeded)
	n.Eventually("the page counts the moved objects", func() bool {
		return strings.Contains(b.get("/jobs/j").body, "Deleted from the source</dt><dd>10 files<")
	})
	b.get("/jobs/j/edit").submit("do", "save", "filter.exclude", "tmp/").shows(warning).submit("do", "save-deleting").shows("Configuration saved.")
}

func TestJobSecretsAreUsedButNeverShown(t *testing.T) {
	n, s3 := treetest.StartNode(t), servers.StartVersityGW(t)
	b := openTab(t, n, s3.SecretKey)
	file := "id: j\nsource: {url: " + n.Src + "}\ndestination:\n  url: s3://" + s3.NewBucket(t) + "/?endpoint=" + s3.URL +
		"\n  access_key: " + s3.AccessKey + "\n  secret_key: " + s3.SecretKey + "\n"
	editor := b.newJob("yaml")
	editor.submit("file", file+"oops: [").rejects("file").shows("oops: [", "Enter them again")
	editor.submit("file", file).submit("browse", "destination").shows("Use this location").submit("do", "yaml").
		submit("do", "plan").submit("do", "start").shows(`id="verdict"`)
	n.Reaches("j", fsm.Succeeded)

	form := b.get("/jobs/j/edit")
	b.expire()
	editor.submit("file", file).submit("renewed_token", b.token).shows("id: j", `secret_key: "***"`)
	b.expire()
	form.submit("do", "save", "priority", "3").submit("renewed_token", b.token).submit("do", "save").
		get("/jobs/j/edit").holds("priority", "3").holds("destination.secret_key", "***")
}

func TestEditRejectsAReplacedJob(t *testing.T) {
	n := treetest.StartNode(t)
	b := openTab(t, n)
	start := func() {
		b.newJob("copy").submit("do", "plan", "id", "j", "source.url", n.Src, "destination.url", n.Dst).submit("do", "start")
		n.Reaches("j", fsm.Succeeded)
	}
	start()
	form := b.get("/jobs/j/edit")
	question := form.submit("do", "save", "delete.mode", "apply")
	n.Run(0, "ctl", "rm", "j")
	start()
	form.submit("do", "save", "priority", "5").shows("was replaced")
	question.submit("do", "save-deleting").shows("was replaced").submit("do", "save").shows("was replaced")
	b.get("/jobs/j/edit").holds("delete.mode", "").submit("do", "save", "delete.mode", "apply").submit("do", "save-deleting")
	b.get("/jobs/j/run").shows("This job deletes files")
}
