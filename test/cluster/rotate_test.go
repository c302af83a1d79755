//go:build integration

package cluster_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// keyStatus is what `ctl key rotate --json` prints.
type keyStatus struct {
	Phase, Current, Other, Next string
	Waits, Sealed               []string
}

// ownKeyFiles gives each node a key file of its own, and returns their paths.
func (c *cluster) ownKeyFiles(t *testing.T) []string {
	t.Helper()
	var files []string
	for _, n := range c.nodes {
		file := filepath.Join(c.dir, n.name+".key")
		copyFile(t, c.keyFile, file)
		n.args[slices.Index(n.args, "--cluster-key-file")+1] = file
		files = append(files, file)
	}
	return files
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	text, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

// keygen runs it, and returns the IDs of the keys that the file holds then.
func keygen(t *testing.T, args ...string) (ids []string) {
	t.Helper()
	out, err := exec.Command(shared.binary, append([]string{"keygen", "--json"}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("keygen %v failed: %v: %s", args, err, out)
	}
	var file struct{ Keys []string }
	if err := json.Unmarshal(out, &file); err != nil {
		t.Fatalf("cannot decode the output of keygen %v: %v: %s", args, err, out)
	}
	return file.Keys
}

// rotate runs `ctl key rotate` at a node.
func (n *node) rotate(t *testing.T, args ...string) (d keyStatus) {
	t.Helper()
	// The node waits three seconds for the step before to take effect everywhere, then asks the user to come back.
	// It does the same while gossip suspects a node, which can happen to a healthy one on a busy machine.
	waits := regexp.MustCompile("is suspect|encrypted with the old key|does not use key")
	var out []byte
	var err error
	eventually(t, "the step before has taken effect", func() bool {
		out, err = n.brigade(append([]string{"ctl", "key", "rotate", "--json"}, args...)...)
		return err == nil || !waits.MatchString(err.Error())
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(out, &d); err != nil {
		t.Fatalf("read keys: %v: %s", err, out)
	}
	return d
}

// mayNotRotate wants a step refused, in such words.
func (n *node) mayNotRotate(t *testing.T, words string, args ...string) {
	t.Helper()
	if _, err := n.brigade(append([]string{"ctl", "key", "rotate"}, args...)...); err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("rotate %v at %s: %v, want %q", args, n.name, err, words)
	}
}

// gaps measures how long something did not happen at most.
type gaps struct {
	mu      sync.Mutex
	last    time.Time
	longest time.Duration
}

func (g *gaps) happened() {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if !g.last.IsZero() {
		g.longest = max(g.longest, now.Sub(g.last))
	}
	g.last = now
}

// take returns the longest gap so far, the one that lasts included, and starts again.
func (g *gaps) take() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	longest := max(g.longest, now.Sub(g.last))
	g.last, g.longest = now, 0
	return longest
}

// watchers measure, until they are stopped, when each node answers over a new connection, and when objects are written.
type watchers struct {
	answers map[string]*gaps // by node
	writes  gaps
	stop    func()
}

func (c *cluster) watch(t *testing.T, j *job) *watchers {
	t.Helper()
	w := &watchers{answers: map[string]*gaps{}}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	w.stop = func() { cancel(); running.Wait() }
	t.Cleanup(w.stop)
	every := func(do func()) {
		running.Go(func() {
			tick := time.NewTicker(100 * time.Millisecond) // each look is a TLS handshake
			defer tick.Stop()
			for ctx.Err() == nil {
				do()
				select {
				case <-tick.C:
				case <-ctx.Done():
				}
			}
		})
	}
	client := &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // who answers, others tell
	}}
	for _, n := range c.nodes {
		g := &gaps{last: time.Now()}
		w.answers[n.name] = g
		every(func() {
			resp, err := client.Get(fmt.Sprintf("https://127.0.0.1:%d/readyz", n.ports.HTTP))
			if err != nil {
				return
			}
			if resp.Body.Close(); resp.StatusCode == http.StatusOK {
				g.happened()
			}
		})
	}
	w.writes.last = time.Now()
	count := j.proxy.Count(s3op.PutObject)
	every(func() {
		if now := j.proxy.Count(s3op.PutObject); now > count {
			count = now
			w.writes.happened()
		}
	})
	return w
}

// take returns the longest gaps since the last time: without an answer of some node, and without a write.
func (w *watchers) take() (answers, writes time.Duration) {
	for _, g := range w.answers {
		answers = max(answers, g.take())
	}
	return answers, w.writes.take()
}

// TestKeyRotation changes the key of three nodes while a job runs, and compares what is felt of it with what is felt of the
// restart of one node.
func TestKeyRotation(t *testing.T) {
	parallel(t)
	j, later := newJob(t), newJob(t)
	later.id = "later"
	random := newRandom(t)
	j.files(t, random, 2700)
	later.files(t, random, 50)
	c := newCluster(t, 3)
	files := c.ownKeyFiles(t)
	for _, n := range c.nodes {
		n.args = append(n.args, "--http-tls", "always")
		n.start(t)
	}
	c.waitWhole(t)
	n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
	ann, bert := n1.invite(t, "ann", "admin"), n2.invite(t, "bert", "viewer")
	later.slow(time.Hour) // nothing of it is done before the key has changed
	later.add(t, n2, 10)
	n2.must(t, "ctl", "pause", later.id)
	j.prolong(400 * time.Millisecond)
	j.add(t, n1, 20)
	j.waitWrites(t, 100)

	w := c.watch(t, j)
	n3.stop(t)
	n3.start(t)
	c.waitWhole(t)
	j.waitWrites(t, 30)
	restart, restartWrites := w.take()

	c.plantSettings(t, secrets{})
	n1.mayNotRotate(t, "brigade keygen --add", "--switch")
	n1.mayNotRotate(t, "no key rotation is in progress", "--finish")
	keys := keygen(t, "--add", files[0])
	before, after := keys[0], keys[1]
	n2.mayNotRotate(t, "does not have the new key: copy the key file", "--switch")
	for _, n := range []*node{n2, n3} {
		ann.mayNot(t, n1, n.id(t), "key", "rotate", "--switch")
	}
	bert.mayNot(t, n1, "requires the admin role", "key", "rotate")
	for _, file := range files[1:] {
		copyFile(t, files[0], file)
	}
	if d := n3.rotate(t); d.Phase != "offered" || d.Current != before || d.Other != after || d.Next != "brigade ctl key rotate --switch" {
		t.Errorf("with the new key everywhere: %+v", d)
	}
	n3.mayNotRotate(t, " --switch first", "--finish")
	if d := n2.rotate(t, "--switch"); d.Phase != "switched" || d.Current != after || len(d.Waits)+len(d.Sealed) > 0 {
		t.Errorf("after the switch: %+v", d)
	}
	j.waitWrites(t, 30)
	stale := &visitor{file: filepath.Join(t.TempDir(), "stale.token"), home: ann.home}
	copyFile(t, ann.file, stale.file)
	ann.may(t, n3, "status") // takes the new authority, which the old one vouches for
	if d := n3.rotate(t, "--finish"); d.Phase != "settled" || d.Current != after || !strings.Contains(d.Next, "--remove "+before) {
		t.Errorf("at the end: %+v", d)
	}
	j.waitWrites(t, 100)
	answers, writes := w.take()
	w.stop()
	const least = 2 * time.Second // a restart may take this long, even if it was quicker here
	figure.AtMost(t, "the longest silence of a node during the rotation", answers, max(restart, least))
	figure.AtMost(t, "the longest pause in writes during the rotation", writes, max(restart, restartWrites, least))
	if d, ok := j.status(t, n1); !ok || d.State != "running" {
		t.Errorf("the job did not run while the key changed: it is %s", d.State)
	}

	for _, n := range c.nodes {
		ann.may(t, n, "status")
		stale.mayNot(t, n, "not issued by the CA of the token's cluster", "status")
	}
	bert.mayNot(t, n2, "get a new token file", "status") // did not come by while both keys were valid
	for _, file := range files {
		if left := keygen(t, "--remove", before, file); len(left) != 1 || left[0] != after {
			t.Errorf("keys in %s after --remove = %v, want only %v", file, left, after)
		}
	}
	if d := n1.rotate(t); d.Phase != "settled" || strings.Contains(d.Next, "--remove") {
		t.Errorf("with the old key gone: %+v", d)
	}
	c.oldKeyIsRefused(t, n2, before, after)
	for _, line := range [][]string{{"ctl", "mail", "test"}, {"ctl", "webhook", "test", "chat"}} {
		if _, err := n2.brigade(line...); err == nil || !strings.Contains(err.Error(), "could not be delivered") {
			t.Errorf("%v after the change of the key: %v", line, err)
		}
	}
	d, ok := n2.notices(t)
	if !ok || len(d.Receivers) != 2 {
		t.Fatalf("the notices are %+v, want two recipients", d)
	}
	if !strings.Contains(d.Receivers[0].Problem, "nothing is listening") || !strings.Contains(d.Receivers[1].Problem, "refused") {
		t.Errorf("with the new key, settings are not opened: %+v", d)
	}
	later.proxy.Clear()
	j.proxy.Clear()
	n3.must(t, "ctl", "continue", later.id)
	later.finish(t, n3)
	j.finish(t, n1)
	for _, n := range c.nodes {
		n.stop(t)
	}
	c.noKeyInClear(t, append(files, c.keyFile))
}

// oldKeyIsRefused starts a stranger, and then a node of the cluster, with the key that was replaced.
func (c *cluster) oldKeyIsRefused(t *testing.T, member *node, before, after string) {
	t.Helper()
	lines := map[*node][]string{}
	for _, n := range c.nodes {
		lines[n] = n.args
	}
	stranger := c.addNode(t)
	for n, line := range lines { // a new node changes them
		n.args = line
	}
	stranger.start(t)
	stranger.waitSaid(t, fmt.Sprintf("peer 127.0.0.1:%d does not have this cluster's key", member.ports.Gossip))
	member.waitSaid(t, "peer 127.0.0.1 does not have this cluster's key")
	stranger.stop(t)
	c.nodes = c.nodes[:len(c.nodes)-1]

	member.stop(t)
	good := member.args
	member.args = slices.Clone(good)
	member.args[slices.Index(member.args, "--cluster-key-file")+1] = c.keyFile
	member.start(t)
	member.waitExit(t, 1)
	member.waitSaid(t, "key "+before, "was retired on", "put the current key, "+after, "in the file and restart the node")
	member.args = good
	member.start(t)
	c.waitWhole(t)
}

// noKeyInClear looks for the keys in everything that the nodes keep and said.
func (c *cluster) noKeyInClear(t *testing.T, files []string) {
	t.Helper()
	for _, n := range c.nodes {
		kept := readFiles(t, n.data)
		kept[n.log] = []byte(n.said(t))
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(string(text)) {
				for path, text := range kept {
					if holds(text, strings.TrimSpace(line)) {
						t.Errorf("the cluster key stands in %s", path)
					}
				}
			}
		}
	}
}
