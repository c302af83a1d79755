package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/test/driver"
)

const (
	founders = 3
	bucket   = "demo"
	prefix   = "go/"
	jobID    = "go-source"
	look     = 250 * time.Millisecond // polling interval; each poll starts a process
	report   = 3 * time.Second        // interval between progress lines
	limit    = 100 * time.Second      // timeout for the whole demo
)

// demo holds the state of one run of the demo.
type demo struct {
	binary, out, source string
	files               map[string]file
	server              *s3Server
	mail                *mailServer
	nodes               []*node
	began               time.Time
	result              atomic.Pointer[email] // result is the email about the job's end, or nil.
}

func (d *demo) key() string { return filepath.Join(d.out, "cluster.key") }

// say prints an event, prefixed with the elapsed time.
func (d *demo) say(who, format string, args ...any) {
	fmt.Printf("%5.1fs  %-6s  %s\n", time.Since(d.began).Seconds(), who, fmt.Sprintf(format, args...))
}

// tell runs the steps of the demo in order.
func (d *demo) tell(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the demo did not finish within %v", limit))
	defer cancel()
	fmt.Printf("\nThree local nodes will copy Go's source tree to an S3 server. The job is limited to %s,\n"+
		"which leaves time to add a fourth node and kill the leader. Logs: %s\n\n", rate(d.cap()), d.out)
	steps := []func(context.Context) error{d.openBucket, d.found, d.setUpEmail, d.submit, d.watch, d.prove, d.showEmail}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			if ctx.Err() != nil {
				err = errors.Join(context.Cause(ctx), err)
			}
			return fmt.Errorf("%w\nthe nodes' logs are in %s", err, d.out)
		}
	}
	fmt.Printf("\nNext, run %s copy -h, or do all this yourself with docs/getting-started.md.\n", shorten(d.binary))
	return nil
}

// cap returns the bandwidth limit, in bytes per second, that stretches the job to the duration
// lasts.
func (d *demo) cap() int64 { return bytesOf(d.files) / int64(lasts/time.Second) }

func rate(bytesPerSecond int64) string { return humanize.IBytes(uint64(bytesPerSecond)) + "/s" }

// shorten returns path relative to the working directory, if it is inside that directory.
func shorten(path string) string {
	if dir, err := os.Getwd(); err == nil {
		if rel, err := filepath.Rel(dir, path); err == nil && !strings.HasPrefix(rel, "..") {
			return rel
		}
	}
	return path
}

func (d *demo) openBucket(ctx context.Context) error {
	name := bucket
	if _, err := clientOf(d.server).CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &name}); err != nil {
		return fmt.Errorf("create the bucket: %w", err)
	}
	d.say("s3", "created bucket %q on an in-process server at %s, which hashes uploads and discards them", bucket, d.server.URL)
	return nil
}

// found starts three nodes and waits until they elect a leader.
func (d *demo) found(ctx context.Context) error {
	if _, err := d.program().Output(ctx, "keygen", d.key()); err != nil {
		return err
	}
	for range founders {
		if _, err := d.newNode(); err != nil {
			return err
		}
	}
	for _, n := range d.nodes {
		if err := d.start(n, d.nodes[:founders]); err != nil {
			return err
		}
	}
	d.say("nodes", "starting n1, n2 and n3 with the same cluster key and the same list of addresses")
	var m driver.Machines
	if err := d.until(ctx, "a leader", func() bool {
		return d.alive(ctx, d.nodes[0], &m) && m.Leader != "" && len(m.Nodes) == founders
	}); err != nil {
		return err
	}
	d.say(d.nameOf(m.Leader), "was elected leader")
	return nil
}

// setUpEmail points the cluster at the demo's mail server.
func (d *demo) setUpEmail(ctx context.Context) error {
	err := d.ctl(ctx, d.nodes[0], nil, "set", "mail.host="+d.mail.Address.IP.String(),
		fmt.Sprint("mail.port=", d.mail.Address.Port), "mail.security=none",
		"mail.from=brigade@example.com", "mail.to=you@example.com")
	if err != nil {
		return err
	}
	d.say("mail", "will go to an in-process server at %s", d.mail.Address)
	return nil
}

// submit submits the job through a follower, to show that any node accepts jobs.
func (d *demo) submit(ctx context.Context) error {
	at := d.nodes[0]
	if leader, err := d.leader(ctx); err == nil && leader == at {
		at = d.nodes[1]
	}
	text := fmt.Sprintf(`id: %s
type: copy
source: {url: "file://%s/"}
destination: {url: "s3://%s/%s?endpoint=%s&region=%s", access_key: "file:%s", secret_key: "file:%s"}
limits: {bandwidth: %d}
task: {objects: 200}
`, jobID, d.source, bucket, prefix, d.server.URL, d.server.Region, d.secret("access"), d.secret("secret"), d.cap())
	path := filepath.Join(d.out, "job.yaml")
	err := errors.Join(
		os.WriteFile(d.secret("access"), []byte(d.server.AccessKey), 0o600),
		os.WriteFile(d.secret("secret"), []byte(d.server.SecretKey), 0o600),
		os.WriteFile(path, []byte(text), 0o600))
	if err != nil {
		return err
	}
	if err := d.ctl(ctx, at, nil, "add", path); err != nil {
		return err
	}
	d.say("job", "submitted through %s: %s files, %s, up to 200 files per task", at.name, humanize.Comma(int64(len(d.files))), humanize.IBytes(uint64(bytesOf(d.files))))
	return nil
}

func (d *demo) secret(name string) string { return filepath.Join(d.out, name+".key") }

// watch follows the job until it finishes. Along the way, it adds a node and kills the leader.
func (d *demo) watch(ctx context.Context) error {
	if err := d.follow(ctx, 2); err != nil {
		return err
	}
	if err := d.join(ctx); err != nil {
		return err
	}
	if err := d.follow(ctx, 5); err != nil {
		return err
	}
	if err := d.killLeader(ctx); err != nil {
		return err
	}
	return d.follow(ctx, 101)
}

// follow prints the job's progress until the given percentage of objects is processed or the job
// finishes.
func (d *demo) follow(ctx context.Context, percent int64) error {
	shown := time.Now()
	return d.until(ctx, "the job to make progress", func() bool {
		at, j := d.anyNode(), driver.Job{}
		if d.ctl(ctx, at, &j, "status", "--jobID="+jobID) != nil || j.Stale {
			return false
		}
		share := j.Objects["found"] * 100 / int64(len(d.files))
		if time.Since(shown) >= report {
			shown = time.Now()
			d.say("", "%3d %%  %s", share, d.tasks(ctx))
		}
		return share >= percent || j.State != "running" && j.State != "pending"
	})
}

// tasks returns a summary of the number of tasks on each node.
func (d *demo) tasks(ctx context.Context) string {
	var m driver.Machines
	if !d.alive(ctx, d.anyNode(), &m) {
		return ""
	}
	var parts []string
	for _, n := range d.nodes {
		for _, s := range m.Nodes {
			if n.proc.Running() && d.nameOf(s.ID) == n.name {
				parts = append(parts, fmt.Sprintf("%s=%d", n.name, s.Busy))
			}
		}
	}
	return "running tasks: " + strings.Join(parts, ", ")
}

// join adds a fourth node in the middle of the job.
func (d *demo) join(ctx context.Context) error {
	n, err := d.newNode()
	if err != nil {
		return err
	}
	began := time.Now()
	if err := d.start(n, d.nodes[:1]); err != nil {
		return err
	}
	d.say(n.name, "is starting with the cluster key and the address of one node")
	var m driver.Machines
	if err := d.until(ctx, n.name+" to receive a task", func() bool {
		if !d.alive(ctx, d.nodes[0], &m) {
			return false
		}
		for _, s := range m.Nodes {
			if d.nameOf(s.ID) == n.name && s.Busy > 0 {
				return true
			}
		}
		return false
	}); err != nil {
		return err
	}
	d.say(n.name, "joined the cluster and received its first task after %.1f s", time.Since(began).Seconds())
	return nil
}

// killLeader kills the leader without warning and waits for a new one.
func (d *demo) killLeader(ctx context.Context) error {
	old, err := d.leader(ctx)
	if err != nil {
		return err
	}
	old.proc.Kill()
	died := time.Now()
	d.say(old.name, "(the leader) was killed with SIGKILL; the other nodes keep running their tasks")
	var m driver.Machines
	if err := d.until(ctx, "a new leader", func() bool {
		return d.alive(ctx, d.anyNode(), &m) && m.Leader != "" && m.Leader != old.id && !m.Stale
	}); err != nil {
		return err
	}
	d.say(d.nameOf(m.Leader), "became the leader after %.1f s; the tasks of %s will be reassigned when its 15 s lease expires", time.Since(died).Seconds(), old.name)
	return nil
}

// prove checks that the job succeeded and verifies the bucket with an independent client.
func (d *demo) prove(ctx context.Context) error {
	var j driver.Job
	if err := d.ctl(ctx, d.anyNode(), &j, "status", "--jobID="+jobID); err != nil {
		return err
	}
	if j.State != "succeeded" {
		return fmt.Errorf("the job did not succeed (state %s): %s", j.State, j.Reason)
	}
	d.say("job", "%s: %s objects found = %s copied + %s skipped, %s transferred", j.State, humanize.Comma(j.Objects["found"]),
		humanize.Comma(j.Objects["copied"]), humanize.Comma(j.Objects["skipped"]), humanize.IBytes(uint64(j.Bytes["moved"])))
	if err := compare(ctx, clientOf(d.server), bucket, prefix, d.files); err != nil {
		return err
	}
	d.say("check", "listed %s objects with the AWS SDK; every size and MD5 matches the source", humanize.Comma(int64(len(d.files))))
	return nil
}

// receive keeps the email that reports the job's success.
func (d *demo) receive(message email) {
	if strings.Contains(message.subject, jobID+" succeeded") {
		d.result.Store(&message)
	}
}

// showEmail waits for the email about the job, and prints it.
func (d *demo) showEmail(ctx context.Context) error {
	if err := d.until(ctx, "the email", func() bool { return d.result.Load() != nil }); err != nil {
		return err
	}
	d.say("mail", "the new leader sent this email:\n")
	for line := range strings.Lines(d.result.Load().String()) {
		fmt.Print("    ", line)
	}
	return nil
}

// until polls until holds returns true or ctx is done.
func (d *demo) until(ctx context.Context, what string, holds func() bool) error {
	tick := time.NewTicker(look)
	defer tick.Stop()
	for !holds() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w", what, context.Cause(ctx))
		}
	}
	return nil
}

// alive reads the cluster's status from a node into m, and reports whether the node responded.
func (d *demo) alive(ctx context.Context, at *node, m *driver.Machines) bool {
	// Clear the fields that the response may omit.
	*m = driver.Machines{}
	return d.ctl(ctx, at, m, "status", "--machine") == nil
}

// anyNode returns a running node.
func (d *demo) anyNode() *node {
	for _, n := range d.nodes {
		if n.proc.Running() {
			return n
		}
	}
	return d.nodes[0]
}

// leader returns the current leader.
func (d *demo) leader(ctx context.Context) (*node, error) {
	var m driver.Machines
	if !d.alive(ctx, d.anyNode(), &m) || m.Leader == "" {
		return nil, errors.New("the cluster has no leader")
	}
	name := d.nameOf(m.Leader)
	for _, n := range d.nodes {
		if n.name == name {
			return n, nil
		}
	}
	return nil, fmt.Errorf("the leader %s is not one of the demo's nodes", m.Leader)
}
