//go:build integration

package cluster_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// pauseLimit is how soon after `ctl pause` the last write must have ended, and pauseWatch how long it is looked for later ones.
const (
	pauseLimit = 2 * time.Second
	pauseWatch = 3 * time.Second
)

// waitStill waits until a paused job holds no task and has no request in flight.
func (j *job) waitStill(t *testing.T, at *node) {
	t.Helper()
	eventually(t, "the paused job has stopped", func() bool {
		d, ok := j.status(t, at)
		requests, _ := j.proxy.InFlight()
		return ok && d.Tasks["running"] == 0 && requests == 0
	})
}

// TestRedoOutlivesLateWrites pauses and redoes a job while a node that is suspended has a write under way that the network
// keeps. The source changes meanwhile. What arrives late is refused, and so are the results of the node when it wakes.
func TestRedoOutlivesLateWrites(t *testing.T) {
	parallel(t)
	j := newJob(t)
	random := newRandom(t)
	j.files(t, random, 50)
	const key = "d000/late"
	j.file(t, random, key, 100<<10)
	c := startCluster(t, 3)
	holder := c.takesAll(t, false)
	arrives := make(chan struct{})
	j.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Key: key, Times: 1, Fault: faults.Fault{Until: arrives}})
	j.add(t, c.nodes[0], 1000)
	eventually(t, "the write is under way", func() bool { return j.proxy.KeyCount(s3op.PutObject, key) == 1 })
	j.waitAllButOne(t)
	holder.signal(t, syscall.SIGSTOP)

	witness := c.otherThan(holder)
	witness.must(t, "ctl", "pause", j.id)
	j.file(t, random, key, 90<<10)
	if err := os.Chtimes(filepath.Join(j.source, key), time.Now(), time.Now().Add(time.Second)); err != nil {
		t.Fatal(err)
	}
	witness.must(t, "ctl", "redo", j.id)
	for _, n := range c.nodes {
		if n != holder {
			eventually(t, "a drained node gets work again", func() bool { _, err := n.brigade("node", "undrain"); return err == nil })
		}
	}
	redone := time.Now()
	var d driver.Job
	eventually(t, "the job is done afresh", func() bool {
		got, ok := j.status(t, witness)
		d = got
		return ok && got.State == "succeeded"
	})
	t.Logf("done afresh %v after the redo", time.Since(redone))
	// A task that is granted twice counts objects written just before the pass as recovered.
	copied := d.Objects["copied"]
	written := copied - d.Objects["recovered"]
	if copied < 1 || written > 1 || copied+d.Objects["skipped"] != int64(len(j.want)) || d.Pass != 1 {
		t.Errorf("the job counts %v in pass %d", d.Objects, d.Pass)
	}
	close(arrives)
	holder.signal(t, syscall.SIGCONT)
	c.waitWhole(t)
	eventually(t, "the node that woke holds nothing", func() bool {
		m, ok := holder.machines(t)
		return ok && !m.Stale && m.Node(holder.id(t)).Busy == 0
	})
	j.checkContent(t)
	if now, ok := j.status(t, witness); !ok || now.Objects["copied"] != copied || now.State != "succeeded" {
		t.Errorf("after the node woke the job is %s and counts %v", now.State, now.Objects)
	}
}

// waitAllButOne waits until the bucket has all objects but one.
func (j *job) waitAllButOne(t *testing.T) {
	t.Helper()
	eventually(t, "all else is there", func() bool {
		out, err := j.client.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: &j.bucket})
		return err == nil && len(out.Contents) == len(j.want)-1
	})
}

// TestRemoveAbortsItsUploads removes a job with uploads open, one of them created by a request whose answer got lost. Its
// uploads are gone then, those of others stay, at the same keys too, and no object is deleted.
func TestRemoveAbortsItsUploads(t *testing.T) {
	parallel(t)
	j := newJob(t)
	random := newRandom(t)
	j.files(t, random, 20)
	for _, key := range []string{"big", "lost"} {
		j.file(t, random, key, partsSize)
	}
	c := startCluster(t, 3)
	_, others := c.leader(t)
	foreign := map[string]string{}
	for _, key := range []string{"big", "lost", "elsewhere"} {
		out, err := j.client.CreateMultipartUpload(t.Context(), &s3.CreateMultipartUploadInput{Bucket: &j.bucket, Key: &key})
		if err != nil {
			t.Fatal(err)
		}
		foreign[aws.ToString(out.UploadId)] = key
	}

	// The server creates the upload of one key and the node does not learn of it; its look for what it left behind is held.
	held, listings := make(chan struct{}), 0
	defer close(held)
	afterPlans := func(string) bool { listings++; return listings > 2 } // each upload is planned by one
	j.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.ListMultipartUploads}, Match: afterPlans, Fault: faults.Fault{Until: held}})
	j.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.CreateMultipartUpload}, Key: "lost", Times: 1, Fault: faults.Fault{DropAnswer: true}})
	j.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.UploadPart}, Fault: faults.Fault{Bandwidth: 1 << 20}})
	j.add(t, c.nodes[0], 1000)
	eventually(t, "uploads are open", func() bool {
		return len(j.uploads(t)) == len(foreign)+2 && j.proxy.Count(s3op.UploadPart) > 0
	})
	eventually(t, "all small objects are there", func() bool {
		out, err := j.client.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: &j.bucket})
		return err == nil && len(out.Contents) == 20
	})
	others[0].must(t, "ctl", "pause", j.id)
	j.proxy.Clear()
	if out := string(others[0].must(t, "ctl", "rm", j.id)); !strings.Contains(out, "move removed") {
		t.Errorf("rm says %s", out)
	}
	if got := j.uploads(t); !maps.Equal(got, foreign) {
		t.Errorf("uploads %q are open, %q are of others", got, foreign)
	}
	delete(j.want, "big")
	delete(j.want, "lost")
	for id, key := range foreign {
		if _, err := j.client.AbortMultipartUpload(t.Context(), &s3.AbortMultipartUploadInput{Bucket: &j.bucket, Key: &key, UploadId: &id}); err != nil {
			t.Errorf("the upload of %q is not there any more: %v", key, err)
		}
	}
	j.checkContent(t)
	if n := j.proxy.Count(s3op.DeleteObject); n > 0 {
		t.Errorf("%d deletions were asked for", n)
	}
}

// uploads are the keys of all open uploads by their IDs.
func (j *job) uploads(t *testing.T) map[string]string {
	t.Helper()
	out, err := j.client.ListMultipartUploads(t.Context(), &s3.ListMultipartUploadsInput{Bucket: &j.bucket})
	if err != nil {
		t.Fatalf("list uploads: %v", err)
	}
	all := map[string]string{}
	for _, u := range out.Uploads {
		all[aws.ToString(u.UploadId)] = aws.ToString(u.Key)
	}
	return all
}
