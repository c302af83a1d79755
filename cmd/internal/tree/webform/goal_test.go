//go:build integration

package webform

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestMigrationStartsWithoutRemotes(t *testing.T) {
	n, from, to := treetest.StartNode(t), servers.StartVersityGW(t), servers.StartVersityGW(t)
	bucket := from.NewBucket(t)
	write(t, filepath.Join(from.Dir, bucket, "f"), "x")
	b := openTab(t, n, from.SecretKey, to.SecretKey, "hunter2")
	form := b.newJob("migrate").shows("There are none yet").untick("versions")
	for _, side := range []struct {
		name, remote string
		s3           *servers.S3Server
	}{{"source", "old", from}, {"destination", "new", to}} {
		form = form.submit("remote_for", side.name).shows("Amazon S3").submit("vendor", "minio").
			submit("name", side.remote, "endpoint", side.s3.URL, "access_key", side.s3.AccessKey, "secret_key", "hunter2").
			shows("was not saved", "still has the value that you entered").
			submit("secret_key", side.s3.SecretKey).shows("passed its connection test").holds(side.name+".remote", side.remote)
	}
	form.submit("do", "plan").shows(`id="plan-buckets"`, bucket, "Will be created", "What stays behind", "quotas").
		submit("do", "start").shows(`id="verdict"`)

	if history := b.get("/history").shows("remote-add").body; strings.Contains(history, "remote-rm") {
		t.Error("the history has remote-rm, want no trace of the remotes that failed their test")
	}

	c, err := n.Client()
	must(t, err)
	old, err := c.Remote(t.Context(), "old")
	must(t, err)
	old.Definition.Vendor = "" // as ctl remote edit sends it
	_, err = c.EditRemote(t.Context(), old.Revision, old.Definition)
	must(t, err)
	b.get("/remotes/old").shows("<dd>MinIO</dd>")
	b.get("/remotes/old/edit").submit("vendor", "ceph").shows("<dd>Ceph</dd>")

	got, _ := n.Run(0, "ctl", "look", "migrate-old")
	b.get("/jobs/migrate-old/edit").submit("do", "save").shows("Configuration saved.")
	if after, _ := n.Run(0, "ctl", "look", "migrate-old"); after != got {
		t.Errorf("configuration after saving no changes:\n%s\nwant:\n%s", after, got)
	}
	n.Run(0, "ctl", "add", "old:", "new:", "--id", "typed", "--set", "preset=migrate", "--watch", "--versions", "current",
		"--set", "delete.allowance=1000", "--yes")
	if want, _ := n.Run(0, "ctl", "look", "typed"); strings.ReplaceAll(got, "migrate-old", "typed") != want {
		t.Errorf("configuration from the form:\n%s\nwant that of the preset:\n%s", got, want)
	}
}

func TestGoalsStateTheirDeletionLimit(t *testing.T) {
	const limit = "Deleting more than 1,000 objects from a bucket in 24 hours"
	n := treetest.StartNode(t)
	b := openTab(t, n)
	b.newJob("migrate").shows(limit)
	form := b.newJob("sync").shows(limit).submit("source.url", n.Src, "destination.url", n.Dst)
	form.submit("do", "plan").shows(strings.Replace(limit, "a bucket", "the directory", 1), "allowance: 1000")
	form.submit("do", "plan", "delete.allowance", "").shows("more than 1% of the objects (at most 1,000)")
	form.untick("delete.mode").submit("do", "plan").shows("Nothing will be deleted.")
}

func TestHeldDeletionsCanBeApprovedDuringACutover(t *testing.T) {
	n := treetest.StartNode(t)
	b := openTab(t, n)
	b.newJob("sync").submit("do", "plan", "id", "j", "source.url", n.Src, "destination.url", n.Dst,
		"watch.source", "poll", "watch.interval", "1h", "delete.allowance", "").submit("do", "start")
	n.Reaches("j", fsm.Waiting)
	must(t, os.Remove(n.Src+"/d/0"))
	b.get("/jobs/j/cutover/stopped").submit()
	var list *tab
	n.Eventually("the deletion can be approved", func() bool {
		list = b.get("/jobs/j/deletions")
		return strings.Contains(list.body, `id="approve"`)
	})
	list.shows("d/0", `id="raise"`)
	b.get("/jobs/j/edit?focus=delete.max").shows(`aria-describedby="about-delete.max" autofocus`, `id="advanced" class="panel" open`)
	review := regexp.MustCompile(`/jobs/j/deletions/approve\?review=\w+`).FindString(list.body)
	b.get(review).shows("Delete these files?").submit().shows("Deletions approved.")
	n.Eventually("it is safe to switch", func() bool { return strings.Contains(b.get("/jobs/j").body, "It is safe to switch") })
}

// TestControlsKeepEveryValue takes values of every key through the form, for goals with different controls.
func TestControlsKeepEveryValue(t *testing.T) {
	n := treetest.StartNode(t)
	c, err := n.Client()
	must(t, err)
	table, err := c.JobKeys(t.Context(), "en")
	must(t, err)
	editor := openTab(t, n).newJob("yaml")
	for _, goal := range []string{"preset=migrate", "type=copy", "watch.source=poll", "move.enabled=true", "type=verify"} {
		for round := range 4 { // enough for each word of the keys that a goal asks about
			fields := map[string]string{}
			for _, k := range table.Keys {
				if words := slices.Concat(k.Choices, []string{k.Example}); !k.Secret && words[round%len(words)] != "" {
					fields[k.Key] = words[round%len(words)]
				}
			}
			for _, key := range []string{"preset", "type", "watch.source", "move.enabled"} {
				delete(fields, key)
			}
			key, value, _ := strings.Cut(goal, "=")
			fields[key] = value
			want, err := c.Convert(t.Context(), client.Draft{Fields: fields})
			must(t, err)
			got := editor.submit("file", want.File, "do", "form").submit("do", "yaml").fields.Get("file")
			if got = strings.ReplaceAll(got, "\r\n", "\n"); got != want.File {
				t.Fatalf("job file after a visit to the form:\n%s\nwant:\n%s", got, want.File)
			}
		}
	}
	vendors := editor.get("/new-remote")
	for _, provider := range table.Providers {
		vendors.shows(`id="vendor-` + provider + `"`)
	}
}

func TestSlowPlanContinuesInTheBackground(t *testing.T) {
	n, s3 := treetest.StartNode(t), servers.StartVersityGW(t)
	b, bucket := openTab(t, n), s3.NewBucket(t)
	proxy := faults.Start(t, faults.Target{URL: s3.URL, Region: s3.Region, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey})
	write(t, filepath.Join(s3.Dir, bucket, "f"), "x")
	b.get("/new-remote").submit("vendor", "other", "name", "slow", "endpoint", proxy.URL, "access_key", s3.AccessKey, "secret_key", s3.SecretKey)
	release := make(chan struct{})
	proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.ListObjects}, Fault: faults.Fault{Until: release}})
	form := b.newJob("copy").submit("source.remote", "slow", "source.url", bucket+"/", "destination.url", n.Dst)

	stopped := form.post("do", "plan").shows("Making the plan")
	stopped.post("do", "stop-plan").shows("There is no plan", `id="start"`)
	restarted := stopped.post("do", "check-plan").shows("had expired", "Making the plan")
	close(release)
	restarted.submit("do", "check-plan").shows("To copy</dt><dd>1<", "had expired")
}
