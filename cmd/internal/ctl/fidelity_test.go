//go:build integration

package ctl_test

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fake "github.com/bucketbrigade/brigade/test/fakes/oss"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// TestCtlReportLost lists what copied objects lost, and ctl why tells it of one.
func TestCtlReportLost(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "preserve: {md5: true}\nfilter: {include: [\"1\", \"2\"]}"))
	n.Reaches("photos", fsm.Succeeded)
	const loss = `metadata "md5chksum": not supported by file systems`
	out, _ := n.Run(exitcode.OK, "ctl", "report", "photos")
	output.Contains(t, "report", out, "2 objects were copied with some metadata not preserved; for details, see brigade ctl report photos --lost\n")
	output.Contains(t, "report", out, "user metadata of 2 objects")
	out, _ = n.Run(exitcode.OK, "ctl", "report", "photos", "--lost")
	if want := "d/1\t" + loss + "\nd/2\t" + loss + "\n"; out != want {
		t.Errorf("listed %q, want %q", out, want)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "report", "photos", "--lost", "--json")
	for line := range strings.Lines(out) {
		var r record.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil || len(r.Lost) != 1 || r.Lost[0] != loss {
			t.Errorf("record = %s, %v; want the single loss %v", line, err, loss)
		}
	}
	out, _ = n.Run(exitcode.OK, "ctl", "why", "photos", "d/1")
	output.Contains(t, "why", out, "lost       "+loss)
	out, _ = n.Run(exitcode.OK, "ctl", "look", "photos")
	output.Contains(t, "look", out, "md5", "storage_class")
}

// TestImportAwaitsArchivedObjects: they are asked to be restored, the pass ends, and it is retried until they can be read. Until
// then no task is held.
func TestImportAwaitsArchivedObjects(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	const waits = "waiting for 1 archived object to be restored; next check at "
	began := time.Now()
	account := fake.Options{AccessKey: "key", SecretKey: "secret", Now: func() time.Time {
		if !strings.Contains(b.Stderr.String(), waits) {
			return began // however slow the machine is, nothing is restored before the wait is told
		}
		return time.Now()
	}}
	server := fake.New(account)
	at := fakehttp.Start(t, server)
	cold := server.NewBucket("cold-bucket")
	for _, key := range []string{"d/cold", "d/warm"} {
		class := map[string]string{"d/cold": "ColdArchive", "d/warm": "Standard"}[key]
		if err := cold.Put(&memory.Object{Key: key, Data: []byte(key), ETag: "E", Type: "Normal", Class: class, Modified: began}, nil); err != nil {
			t.Fatal(err)
		}
	}
	server.SetRestoreTime(time.Second)
	b.App.Stores["oss"] = job.Providers()["oss"]
	b.App.ArchivedEvery = 400 * time.Millisecond
	b.Env["BRIGADE_SRC_ACCESS_KEY"], b.Env["BRIGADE_SRC_SECRET_KEY"] = account.AccessKey, account.SecretKey
	src := "oss://cold-bucket/?region=cn-hangzhou&endpoint=" + url.QueryEscape(at)
	_, errs := b.Run(exitcode.OK, "import", src, b.Dst, "--yes", "--set", "archived=restore", "--set", "restore.days=1", "--set", "restore.speed=Expedited")
	output.Contains(t, "stderr", errs, waits)
}

// TestClassThatTheDestinationLacks is refused when the job is submitted, by import and by a cluster.
func TestClassThatTheDestinationLacks(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	const says = `preserve.storage_class: the destination has no storage class "ICE"; allowed: keep, default`
	_, errs := n.Run(exitcode.Usage, "import", n.Src, n.Dst, "--set", "preserve.storage_class=ICE")
	output.Contains(t, "import", errs, says)
	_, errs = n.Run(exitcode.Usage, "ctl", "add", n.JobFile("photos", "preserve: {storage_class: ICE}"))
	output.Contains(t, "ctl add", errs, says)
}
