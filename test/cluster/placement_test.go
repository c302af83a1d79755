//go:build integration

package cluster_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// awaitJob waits until a job's status satisfies a condition, and returns it.
func (n *node) awaitJob(t *testing.T, id, what string, holds func(*client.Job) bool) (d client.Job) {
	t.Helper()
	eventually(t, "job "+id+" "+what, func() bool {
		out, err := n.brigade("ctl", "status", "--json", "--jobID="+id)
		d = client.Job{}
		return err == nil && json.Unmarshal(out, &d) == nil && holds(&d)
	})
	return d
}

func (n *node) awaitPlacementWait(t *testing.T, id, reason string) {
	t.Helper()
	n.awaitJob(t, id, "waits with "+reason, func(d *client.Job) bool {
		return d.Class == client.PlacementClass && strings.Contains(d.Reason, reason)
	})
}

// awaitWorkers waits until a job succeeds, and checks which nodes worked on it.
func (n *node) awaitWorkers(t *testing.T, id string, want ...string) {
	t.Helper()
	d := n.awaitJob(t, id, "succeeds", func(d *client.Job) bool { return d.State == "succeeded" })
	if got := d.WorkerNames(); !slices.Equal(got, want) {
		t.Errorf("job %s was worked on by %q, want %q", id, got, want)
	}
}

func wantFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(folder(t, dir))); !slices.Equal(got, want) {
		t.Errorf("%s holds %q, want %q", dir, got, want)
	}
}

func writeText(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestPathMeansTheSubmittersDirectory gives each of three nodes a directory of its own at one path.
func TestPathMeansTheSubmittersDirectory(t *testing.T) {
	parallel(t)
	s, c, common := newShare(t), newCluster(t, 3), t.TempDir()
	for _, n := range c.nodes {
		own := filepath.Join(s.folder, n.name)
		writeText(t, filepath.Join(own, "in", "from-"+n.name), n.name)
		writeText(t, filepath.Join(own, "keys.txt"), n.name+"\n")
		writeText(t, filepath.Join(common, "in", n.name), n.name)
		(&share{folder: own, point: s.point}).given(n, true)
		n.args = append(n.args, "--name", n.name)
		n.start(t)
	}
	c.waitWhole(t)
	leader, followers := c.leader(t)
	own := func(path string) string { return "file://" + s.point + "/" + path }
	shared := func(path string) string { return "file://" + common + "/" + path }
	for _, n := range c.nodes {
		n.must(t, "ctl", "add", own("in/"), shared("source-"+n.name+"/"), "--id", "source-"+n.name)
		n.must(t, "ctl", "add", shared("in/"), shared("list-"+n.name+"/"), "--id", "list-"+n.name, "--set", "filter.keys_from="+own("keys.txt"))
	}
	for _, n := range c.nodes {
		// The destinations that other nodes have filled at this path must not get in the way.
		n.must(t, "ctl", "add", shared("in/"), own("out/"), "--id", "destination-"+n.name)
		for _, kind := range []string{"source-", "list-", "destination-"} {
			leader.awaitJob(t, kind+n.name, "succeeds", func(d *client.Job) bool { return d.State == "succeeded" })
		}
		wantFiles(t, filepath.Join(common, "source-"+n.name), "from-"+n.name)
		wantFiles(t, filepath.Join(common, "list-"+n.name), n.name)
		wantFiles(t, filepath.Join(s.folder, n.name, "out"), "n1", "n2", "n3")
	}

	first, second := followers[0], followers[1]
	id := "source-" + first.name
	second.must(t, "ctl", "redo", id, "--paused")
	second.must(t, "ctl", "edit", id, "--set", "destination.url="+shared("edited/"))
	second.must(t, "ctl", "continue", id)
	leader.awaitWorkers(t, id, first.name)
	wantFiles(t, filepath.Join(common, "edited"), "from-"+first.name)
	for _, args := range [][]string{{"ctl", "status", "--jobID", id}, {"ctl", "report", id}} {
		if out := string(second.must(t, args...)); !strings.Contains(out, "\nnodes: "+first.name) && !strings.Contains(out, "\nnodes      "+first.name) {
			t.Errorf("%v does not name %s:\n%s", args, first.name, out)
		}
	}

	// The submitting node lacks these sources.
	writeText(t, filepath.Join(s.folder, second.name, "single", "f"), "")
	for _, n := range followers {
		writeText(t, filepath.Join(s.folder, n.name, "double", n.name), "")
	}
	leader.must(t, "ctl", "add", own("single/"), shared("single/"), "--id", "single")
	leader.must(t, "ctl", "add", own("double/"), shared("double/"), "--id", "double")
	leader.awaitWorkers(t, "single", second.name)
	leader.awaitPlacementWait(t, "double", "placement.nodes")
	leader.must(t, "ctl", "edit", "double", "--set", "placement.nodes="+second.name)
	leader.awaitWorkers(t, "double", second.name)
	wantFiles(t, filepath.Join(common, "double"), second.name)

	// Without the submitting node, only a placement moves the job.
	first.stop(t)
	leader.must(t, "ctl", "redo", id)
	leader.awaitPlacementWait(t, id, "directories on "+first.name)
	leader.must(t, "ctl", "edit", id, "--set", "placement.nodes="+second.name, "--yes")
	leader.awaitWorkers(t, id, second.name)
}

// TestPlacementKeepsNodesFromTheStores follows a job from having no eligible node to its removal by
// a leader that is not eligible.
func TestPlacementKeepsNodesFromTheStores(t *testing.T) {
	parallel(t)
	c, j := newCluster(t, 1), newJob(t)
	leader := c.nodes[0]
	late := c.addNode(t)
	leader.args = append(leader.args, "--name", "plain")
	late.args = append(late.args, "--name", "late", "--label", "site=dc2", "--label", "disk=ssd")
	leader.start(t)
	eventually(t, "a leader is elected", func() bool {
		_, err := leader.brigade("ctl", "add", "--dry-run", j.source+"/", t.TempDir()+"/")
		return err == nil
	})
	j.file(t, newRandom(t), "large", 12<<20)
	before := j.proxy.Counts()
	leader.must(t, "ctl", "add", j.jobFile(t, 10), "--set", "placement.labels=site=dc2", "--bandwidth", "100K",
		"--set", "multipart.threshold=5MiB", "--set", "multipart.part_size=5MiB")
	leader.awaitPlacementWait(t, j.id, "no eligible node")
	if out := string(leader.must(t, "ctl", "status")); !strings.Contains(out, "site=dc2") {
		t.Errorf("the list of jobs does not say what the job waits for:\n%s", out)
	}
	if got := j.proxy.Counts(); !maps.Equal(got, before) {
		t.Errorf("requests without an eligible node: %v, want %v", got, before)
	}

	late.start(t)
	d := leader.awaitJob(t, j.id, "uploads a part", func(*client.Job) bool { return j.proxy.Count(s3op.UploadPart) > 0 })
	if got := d.WorkerNames(); len(got) > 1 || len(got) == 1 && got[0] != "late" {
		t.Errorf("the job was worked on by %q, want only late", got)
	}
	for _, at := range c.nodes {
		var machines client.Machines
		if err := json.Unmarshal(at.must(t, "ctl", "status", "--machine", "--json"), &machines); err != nil {
			t.Fatal(err)
		}
		for _, m := range machines.Nodes {
			if got, want := m.Member().Labels.String(), map[string]string{"late": "disk=ssd,site=dc2"}[m.Name]; got != want {
				t.Errorf("%s shows the labels %q for %s, want %q", at.name, got, m.Name, want)
			}
		}
	}
	if out := string(leader.must(t, "ctl", "status", "--machine")); !strings.Contains(out, "disk=ssd site=dc2") {
		t.Errorf("ctl status --machine lacks the labels:\n%s", out)
	}

	leader.must(t, "ctl", "edit", j.id, "--set", "placement.labels=site=dc3")
	leader.awaitJob(t, j.id, "has no running task", func(d *client.Job) bool { return d.Class == client.PlacementClass && d.Tasks.Running == 0 })
	leader.must(t, "ctl", "pause", j.id)
	leader.must(t, "ctl", "edit", j.id, "--set", "placement.labels=", "--set", "placement.nodes=late")
	leader.must(t, "ctl", "rm", j.id)
	if j.proxy.Count(s3op.AbortMultipartUpload) == 0 {
		t.Error("ctl rm at an ineligible leader left the upload open")
	}
}

// TestChosenDirectoryIsPreviewedAndKept covers jobs that use another node's directory than the
// submitting node's.
func TestChosenDirectoryIsPreviewedAndKept(t *testing.T) {
	parallel(t)
	s, c, common := newShare(t), newCluster(t, 3), t.TempDir()
	for _, n := range c.nodes {
		dir := filepath.Join(s.folder, n.name)
		writeText(t, filepath.Join(dir, "in", n.name), n.name)
		(&share{folder: dir, point: s.point}).given(n, true)
		n.args = append(n.args, "--name", n.name)
		n.start(t)
	}
	c.waitWhole(t)
	leader, followers := c.leader(t)
	submitter, holder := followers[0], followers[1]
	own := func(path string) string { return "file://" + s.point + "/" + path }
	shared := func(path string) string { return "file://" + common + "/" + path }
	wantRefusal := func(n *node, want string, args ...string) {
		t.Helper()
		out, err := n.brigade(args...)
		if err == nil || !strings.Contains(string(out)+err.Error(), want) {
			t.Errorf("%v on %s = %q, %v; want a refusal with %q", args, n.name, out, err, want)
		}
	}

	// The destination exists only on another node, which counts if it sees the same source.
	writeText(t, filepath.Join(common, "in", "f"), "new")
	writeText(t, filepath.Join(s.folder, holder.name, "deep", "out", "f"), "precious")
	wantRefusal(submitter, "on "+holder.name+" already contains 1 object", "ctl", "add", shared("in/"), own("deep/out/"))
	if out := string(submitter.must(t, "ctl", "add", "--dry-run", own("in/"), own("deep/out/"))); !strings.Contains(out, "out is empty") {
		t.Errorf("ctl add --dry-run with the node's own source = %q, want an empty destination", out)
	}

	// The same description is another job on a node with other directories.
	writeText(t, filepath.Join(s.folder, holder.name, "single", holder.name), "")
	single := []string{"ctl", "add", own("single/"), shared("single/"), "--id", "single"}
	everywhere := []string{"ctl", "add", shared("in/"), shared("out/"), "--id", "everywhere"}
	submitter.must(t, single...)
	submitter.must(t, everywhere...)
	leader.awaitWorkers(t, "single", holder.name)
	for _, n := range c.nodes {
		n.must(t, single...)
		n.must(t, everywhere...)
	}
	writeText(t, filepath.Join(s.folder, submitter.name, "single", submitter.name), "")
	wantRefusal(submitter, "--id", single...)
	wantRefusal(submitter, "--id", append(single, "--yes")...)

	// The submitting node now has the source too, but the job keeps its directory.
	redo := func(want *node, edits ...string) {
		t.Helper()
		leader.must(t, "ctl", "redo", "single", "--paused")
		for _, edit := range edits {
			leader.must(t, "ctl", "edit", "single", "--set", edit, "--yes")
		}
		leader.must(t, "ctl", "continue", "single")
		leader.awaitWorkers(t, "single", want.name)
	}
	redo(holder)
	redo(holder, "placement.nodes="+submitter.name+","+holder.name, "destination.url="+shared("edited/"))
	wantFiles(t, filepath.Join(common, "edited"), holder.name)
	redo(submitter, "placement.nodes="+submitter.name)

	// A job whose node has left has neither an ETA nor the advice to bring the node back.
	for _, name := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
		writeText(t, filepath.Join(s.folder, holder.name, "slow", name), strings.Repeat("x", 100_000))
	}
	holder.must(t, "ctl", "add", own("slow/"), shared("slow/"), "--id", "slow", "--bandwidth", "30K")
	leader.awaitJob(t, "slow", "has an ETA", func(d *client.Job) bool { return d.ETASeconds != nil })
	holder.leave(t)
	holder.waitExit(t, 0)
	d := leader.awaitJob(t, "slow", "waits for a node that has left", func(d *client.Job) bool {
		return strings.Contains(d.Reason, "no longer in the cluster")
	})
	if d.ETASeconds != nil || !strings.Contains(d.Reason, "placement.nodes=NAME") {
		t.Errorf("the job has the ETA %v and the reason %q; want no ETA, and a remedy", d.ETASeconds, d.Reason)
	}
}
