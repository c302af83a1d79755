//go:build integration

package webform

import (
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/test/servers"
)

func addRemote(b *tab, name string, s3 *servers.S3Server) *tab {
	b.t.Helper()
	return b.get("/new-remote").submit("vendor", "minio").
		submit("name", name, "endpoint", s3.URL, "access_key", s3.AccessKey, "secret_key", s3.SecretKey)
}

func TestRemoteLifecycle(t *testing.T) {
	n, s3 := treetest.StartNode(t), servers.StartVersityGW(t)
	b, bucket := openTab(t, n, s3.SecretKey, "hunter2"), s3.NewBucket(t)
	form := addRemote(b, "a b", s3).rejects("name")
	for field, value := range map[string]string{
		"endpoint": "http://me:hunter2@127.0.0.1", "proxy": "ftp://me:hunter2@127.0.0.1", "options": "secret_key=hunter2",
		"ca": "PRIVATE KEY hunter2", "fingerprint": "x", "role_arn": "x",
	} {
		form.submit("name", "store", field, value).rejects(field)
	}
	form.submit("name", "store", "endpoint", "").rejects("endpoint")
	page := form.submit("name", "store").shows("Remote saved.")
	addRemote(b, "store", s3).rejects("name").shows("Choose another name.")
	plan := b.newJob("copy").submit("do", "plan", "source.url", n.Src, "destination.url", "store:"+bucket).shows("Start the job")

	edit := b.get("/remotes/store/edit")
	edit.submit("endpoint", "http://"+treetest.ClosedPort(t)).rejects("access_key")
	edit.submit("options", "list_order=none").shows("Remote saved.")
	edit.submit("secret_key", "hunter2").shows("has changed since")
	page.submit("bucket", bucket, "write", "on").shows("The test passed.")
	plan.post("do", "start").shows("was not started").awaitPlan().shows("Start the job")

	b.get("/remotes/store/edit").submit("secret_key", "hunter2").submit().shows("The test failed.")
	b.get("/remotes/store/edit").submit("secret_key", "***"+s3.SecretKey).submit().shows("The test passed.")
	b.get("/remotes").shows(s3.URL).get("/remotes/store/remove").shows("will be lost").submit().shows("no remotes yet")
}

func TestEditOfAChangedRemoteGoesOn(t *testing.T) {
	b, endpoint := openTab(t, treetest.StartNode(t), "hunter2"), "http://"+treetest.ClosedPort(t)
	b.get("/new-remote").submit("vendor", "minio").
		submit("name", "store", "endpoint", endpoint, "access_key", "a", "secret_key", "hunter2", "options", "list_order=none").shows("Remote saved.")
	mine := b.get("/remotes/store/edit")
	b.get("/remotes/store/edit").submit("region", "theirs", "options", "", "vendor", "other").shows("Remote saved.")
	mine = mine.submit("region", "mine", "secret_key", "hunter2-mine").shows("has changed since", "changed region to: theirs").rejects("region")
	mine.holds("region", "mine").holds("options", "").holds("vendor", "other")
	b.get("/remotes/store/edit").holds("region", "theirs")
	mine.submit().shows("Remote saved.")
	mine = b.get("/remotes/store/edit").holds("region", "mine").holds("options", "")

	b.get("/remotes/store/remove").submit().shows("no remotes yet")
	mine = mine.submit("region", "again", "secret_key", "hunter2-again").shows("has removed this remote").rejects("access_key")
	mine.holds("region", "again").holds("endpoint", endpoint).holds("access_key", "").holds("secret_key", "***")
	b.get("/remotes/store/edit").shows("Someone may have removed it.")
	mine.submit("access_key", "a").shows("Remote saved.", "again", "Stored encrypted")
	// This form is for a remote that does not exist, and must not overwrite one that does.
	mine.submit("access_key", "a", "region", "late").shows("has changed since").holds("region", "late")
}
