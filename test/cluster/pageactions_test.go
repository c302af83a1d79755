//go:build integration

package cluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestPageActions uses the pages that a plain migration does not need.
func TestPageActions(t *testing.T) {
	parallel(t)
	u, j := newPageUser(t, false), newJob(t)
	j.putText(t, j.bucket, "reviewed", "x")
	written := time.Now()
	for _, key := range []string{"a", "b"} {
		u.check(os.WriteFile(filepath.Join(j.source, key), []byte("content"), 0o600))
	}
	at := startCluster(t, 1).nodes[0]
	waitForLevel2(t, at)
	u.signIn(at)
	u.manageCluster(at)

	// A pass keeps the objects that arrived just before it.
	eventually(t, "the extra object is old enough", func() bool { return time.Since(written) > 3*time.Second })
	at.must(t, "ctl", "add", j.jobFile(t, 10), "--yes", "--set", "delete.mode=plan")
	u.follow(`nav [href="/"]`)
	u.says(j.id)
	u.audit("jobs")
	u.follow("#job-" + j.id + " a")
	u.approveDeletions(j)
	u.verifyAndRepair(j)
	u.follow("#to-job", "#act-reports")
	u.audit("reports")
	u.follow("#to-job", "#act-remove", "#confirm")
	u.says("Job removed.")
	u.follow(`nav [href="/history"]`)
	u.says("approve-deletions")
	u.audit("history")
	u.follow(`nav [href="/machines"]`, `[href$="/out"]`)
	u.audit("node-out")
	var stop string
	u.read("main code", "e.textContent", &stop)
	u.checkConsole()
	u.follow(".who button")
	u.audit("sign-in")
	at.stopBy(t, strings.Fields(stop)[1:]...)
}

func (u *pageUser) approveDeletions(j *job) {
	const succeeded = "document.querySelector('.top .state.done')?.innerText === 'finished'"
	u.until("the pass has succeeded", succeeded)
	u.follow(`#next[href$="/deletions"]`)
	u.says("reviewed")
	u.audit("deletions")
	u.follow("#approve")
	u.audit("confirm")
	j.checkText(u.t, "reviewed", "x")
	u.check(os.Remove(filepath.Join(j.source, "b"))) // after the review, so its copy must stay
	u.follow("#confirm")
	u.until("the deletions are done", succeeded+` && !document.querySelector('[href$="/deletions"]')`)
	j.checkText(u.t, "reviewed", "")
	j.checkText(u.t, "b", "content")
}

func (u *pageUser) verifyAndRepair(j *job) {
	j.putText(u.t, j.bucket, "a", "corrupt")
	u.follow("#act-verify")
	u.fill("verify", "reread")
	u.follow("#start-verify")
	u.sees(".repair")
	u.audit("verify")
	u.follow(".repair", "#confirm")
	u.says("Repaired: 1.")
	j.checkText(u.t, "a", "content")
	j.checkText(u.t, "b", "content")
}

func (u *pageUser) manageCluster(at *node) {
	u.follow(`nav [href="/tokens"]`)
	u.fill("name", "auditor")
	u.audit("tokens")
	u.follow("#create")
	u.audit("token")
	var secret string
	u.read("#secret", "e.value", &secret)
	holder := &visitor{file: filepath.Join(u.t.TempDir(), "token"), home: u.t.TempDir()}
	u.check(os.WriteFile(holder.file, []byte(secret), 0o600))
	checkToken := func(valid bool) {
		if _, err := holder.call(fmt.Sprint("http://127.0.0.1:", at.ports.HTTP), "status"); (err == nil) != valid {
			u.t.Errorf("ctl status with the new token = %v, want success: %t", err, valid)
		}
	}
	checkToken(true)
	u.follow(`nav [href="/tokens"]`, `[href$="name=auditor"]`, "#confirm")
	checkToken(false)

	u.follow(`nav [href="/settings"]`, `[href="/settings/edit"]`)
	u.fill("set:limit.bandwidth", "77MB/s")
	u.audit("settings-form")
	u.follow("#save")
	u.says("77MB/s")
	u.audit("settings")
	snapshot := u.download(`[href="/settings/snapshot"]`, "*.snapshot")
	if info, err := os.Stat(snapshot); err != nil || info.Size() == 0 {
		u.t.Errorf("Stat(snapshot) = %v, %v; want a file with content", info, err)
	}
	u.follow(`nav [href="/machines"]`)
	u.audit("nodes")
}
