//go:build integration

package cluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// putText writes an object past the proxy.
func (j *job) putText(t *testing.T, bucket, key, text string) {
	t.Helper()
	if _, err := j.client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(text)}); err != nil {
		t.Fatal(err)
	}
}

// checkText checks the content of an object at the destination. "" means that it must not exist.
func (j *job) checkText(t *testing.T, key, want string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(j.gateway.Dir, j.bucket, key)); string(got) != want {
		t.Errorf("destination object %s = %q, %v; want %q", key, got, err, want)
	}
}

// waitForLevel2 waits until the cluster has raised its feature level.
func waitForLevel2(t *testing.T, nodes ...*node) {
	t.Helper()
	eventually(t, "the feature level is 2", func() bool {
		return slices.ContainsFunc(nodes, func(n *node) bool { return strings.Contains(n.said(t), "raised the cluster's feature level") })
	})
}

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

// answer opens the question that a job's page asks before an action, and confirms it.
func (u *pageUser) answer(action string) {
	eventually(u.t, "the page asks before "+action, func() bool {
		u.activate("#act-" + action)
		return u.is("#ask-"+action, "e.matches(':popover-open')")
	})
	u.follow("#ask-" + action + " [name=do]")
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
