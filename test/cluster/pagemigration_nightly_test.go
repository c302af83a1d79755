//go:build integration && nightly

package cluster_test

import (
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
)

func TestPageMigrationByMouse(t *testing.T)    { testPageMigration(t, false) }
func TestPageMigrationByKeyboard(t *testing.T) { testPageMigration(t, true) }

// testPageMigration takes a migration from the first remote to the signed report in the web UI.
func testPageMigration(t *testing.T, keyboard bool) {
	parallel(t)
	u, j := newPageUser(t, keyboard), newJob(t)
	source := j.gateway.NewBucket(t)
	for i := range 20 {
		j.putText(t, source, fmt.Sprint("photo-", i), fmt.Sprint("content ", i))
	}
	const refused = "<b>refused.tmp"
	j.putText(t, source, refused, "x")
	c := startCluster(t, 3)
	_, others := c.leader(t)
	at := others[0]
	waitForLevel2(t, c.nodes...)
	u.signIn(at)
	u.addRemotes(j, source)

	release := make(chan struct{})
	j.proxy.Add(refusing(func(key string) bool { return key == refused }))
	j.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Key: "photo-7", Fault: faults.Fault{Until: release}})
	u.startJob(j, source)
	eventually(t, "the copy is in progress", func() bool { return j.proxy.KeyCount(s3op.PutObject, "photo-7") > 0 })
	leader, _ := c.leader(t)
	leader.proc.Kill()
	close(release)
	eventually(t, "the leader has exited", func() bool { return !leader.proc.Running() })
	leader.start(t)
	c.waitWhole(t)

	u.says(refused)
	u.audit("job")
	u.excludeFromJob("*.tmp")
	u.cutOver(func() { j.putText(t, j.bucket, "photo-0", "written after the switch") })
	report := u.download("#signed-report", j.id+"-report.html")
	if out, err := at.executable().Output(t.Context(), "verify-report", report); err != nil {
		t.Errorf("verify-report rejected the downloaded report: %v: %s", err, out)
	}
	u.follow("#conflicts")
	u.says("photo-0")
	u.audit("conflicts")
	j.checkText(t, "photo-0", "written after the switch")
	for i := 1; i < 20; i++ {
		j.checkText(t, fmt.Sprint("photo-", i), fmt.Sprint("content ", i))
	}
	if leader != at { // On a busy machine the page's own node may have become the leader.
		u.checkConsole()
	}
}

func (u *pageUser) fillRemote(j *job, name, endpoint string) {
	u.fill("name", name)
	u.fill("endpoint", endpoint)
	u.fill("region", j.gateway.Region)
	u.fill("access_key", j.gateway.AccessKey)
	u.fill("secret_key", j.gateway.SecretKey)
}

// addRemotes adds the source's remote. The destination's is added from the job's form.
func (u *pageUser) addRemotes(j *job, bucket string) {
	u.follow(`nav [href="/remotes"]`, "#add-remote", "#vendor-other")
	u.fillRemote(j, "old", j.gateway.URL)
	u.audit("remote-form")
	u.follow("#save")
	u.fill("bucket", bucket)
	u.follow("#test")
	u.sees("#checks")
	u.audit("remote")
	u.follow(`nav [href="/remotes"]`)
	u.audit("remotes")
}

func (u *pageUser) startJob(j *job, source string) {
	u.follow(`nav [href="/"]`, `[href="/new"]`)
	u.audit("goals")
	u.follow("#goal-copy")
	u.fill("id", j.id)
	u.follow("#browse-source", `[name=open][value="old:"]`, `[name=open][value="old:`+source+`/"]`)
	u.audit("browse")
	u.follow("#choose", "#add-destination", "#vendor-other")
	u.fillRemote(j, "new", j.proxy.URL)
	u.follow("#save")
	u.fill("destination.url", j.bucket+"/")
	u.fill("watch.source", "webhook")
	u.audit("job-form")
	u.follow("#plan")
	u.sees("#start")
	u.audit("plan")
	u.follow("#start")
}

func (u *pageUser) excludeFromJob(pattern string) {
	u.answer("pause")
	u.follow("#act-configuration")
	u.audit("configuration")
	u.follow("#edit")
	u.fill("filter.exclude", pattern)
	u.follow("#save")
	u.answer("continue")
}

func (u *pageUser) cutOver(switchApplications func()) {
	u.follow("#act-cutover")
	u.says("You can stop writes to the source now.")
	u.audit("cutover")
	u.follow("#stopped", "#confirm")
	u.says("It is safe to switch")
	switchApplications()
	u.follow("#switched", "#confirm")
	u.says("The cutover is complete")
}
