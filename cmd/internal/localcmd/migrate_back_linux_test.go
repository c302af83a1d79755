//go:build integration

package localcmd_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// reversal migrates between two servers in both directions, with one state directory or cluster.
type reversal struct {
	*treetest.Bench
	t          *testing.T
	node       *treetest.Node // nil for local commands
	gate       string         // the program of a gate that has no clients; "" for --final
	old, fresh *account.Client
	oldURL     string
	freshURL   string
	jobs       map[string]bool // the IDs that the node has
	servers    map[*account.Client]*servers.S3Server
}

// forEachReversal runs a test on each host and with each way to finish. bucket is "" for all buckets.
// Each run starts two servers, so only the nightly suite has all four combinations.
func forEachReversal(t *testing.T, bucket string, test func(*reversal)) {
	t.Parallel()
	type variant struct{ cluster, gated bool }
	variants := map[string]variant{"local final": {}, "node gate": {true, true}}
	if needs.Nightly {
		variants["local gate"], variants["node final"] = variant{gated: true}, variant{cluster: true}
	}
	for name, c := range variants {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src := servers.StartMinIO(t)
			dst, err := servers.RunMinIO(t.TempDir(), src.AccessKey, src.SecretKey)
			mustSucceed(t, err)
			t.Cleanup(func() { dst.Stop() })
			r := &reversal{t: t, old: account.New(src), fresh: account.New(dst), jobs: map[string]bool{}}
			r.servers = map[*account.Client]*servers.S3Server{r.old: src, r.fresh: dst}
			if c.cluster {
				r.node = treetest.StartNode(t)
				r.Bench = r.node.Bench
			} else {
				r.Bench = treetest.NewBench(t)
			}
			if c.gated {
				r.gate = filepath.Join(t.TempDir(), "gate")
				mustSucceed(t, os.WriteFile(r.gate, []byte("#!/bin/sh\necho $1 >>\"$0.steps\"\n"), 0o700))
			}
			r.oldURL, r.freshURL = serverPair(r.Bench, src, dst, bucket)
			test(r)
		})
	}
}

// finish runs a migration to its end, and returns the output. assignments change the keys of its job.
func (r *reversal) finish(code int, id, from, to string, assignments ...string) string {
	r.t.Helper()
	flags := []string{"--yes"}
	for _, assignment := range assignments {
		flags = append(flags, "--set", assignment)
	}
	ending := []string{"-o", filepath.Join(r.Dir, "report.html")}
	if r.gate != "" {
		ending = append(ending, "--switch-with", r.gate, "--switch-deadline", "60s", "--switch-partial")
	}
	if r.node == nil {
		mode := map[bool]string{false: "--final", true: "--watch"}[r.gate != ""]
		out, log := r.Run(code, append(append([]string{"migrate", from, to, mode}, flags...), ending...)...)
		return log + out
	}
	switch {
	case !r.jobs[id]:
		if r.gate != "" {
			flags = append(flags, "--set=watch=true")
		}
		r.Run(exitcode.OK, append([]string{"ctl", "add", from, to, "--id", id, "--set=preset=migrate"}, flags...)...)
		r.jobs[id] = true
	case len(assignments) > 0:
		r.editBetweenPasses(id, flags)
	}
	if r.gate != "" {
		ending = append(ending, "--yes")
	} else {
		ending = append(ending, "--step", "stopped")
	}
	out, log := r.Run(code, append([]string{"ctl", "cutover", id, "--timeout", treetest.Patience.String()}, ending...)...)
	return log + out
}

// editBetweenPasses edits a job of the node. A watching job may start a pass at any moment, and then
// refuses the edit.
func (r *reversal) editBetweenPasses(id string, flags []string) {
	r.t.Helper()
	r.node.Eventually("the job accepts an edit", func() bool {
		r.Stderr.Reset()
		code := tree.Run(r.t.Context(), r.App, append([]string{"ctl", "edit", id}, flags...))
		if code != exitcode.OK && !strings.Contains(r.Stderr.String(), "ctl pause") {
			r.t.Fatalf("ctl edit %s %q exited with %d, want 0:\n%s", id, flags, code, r.Stderr.String())
		}
		return code == exitcode.OK
	})
}

// firstPass copies everything without finishing the migration.
func (r *reversal) firstPass() {
	if r.node == nil {
		r.Run(exitcode.OK, "migrate", r.oldURL, r.freshURL, "--yes")
		return
	}
	r.Run(exitcode.OK, "ctl", "add", r.oldURL, r.freshURL, "--id", "forward", "--set=preset=migrate", "--yes")
	r.node.Reaches("forward", fsm.Succeeded)
	if r.gate != "" {
		r.Run(exitcode.OK, "ctl", "edit", "forward", "--set=watch=true", "--yes")
	}
	r.jobs["forward"] = true
}

func (r *reversal) forward(assignments ...string) {
	r.finish(exitcode.OK, "forward", r.oldURL, r.freshURL, assignments...)
	if r.gate != "" {
		mustSucceed(r.t, os.Remove(r.gate+".steps"))
	}
}

func (r *reversal) back(code int, assignments ...string) string {
	r.t.Helper()
	out := r.finish(code, "back", r.freshURL, r.oldURL, assignments...)
	if steps, _ := os.ReadFile(r.gate + ".steps"); code != exitcode.OK && strings.Contains(string(steps), "hold") {
		r.t.Errorf("the gate took the steps %q, want no hold before a refusal", steps)
	}
	return out
}

// consent returns the assignments without which the job may not change the old buckets.
func (r *reversal) consent() []string {
	if r.node == nil {
		return nil
	}
	return []string{"buckets.existing=configure"}
}

// create gives the old server a bucket with an object and the given settings.
func (r *reversal) create(bucket string, settings ...string) {
	mustSucceed(r.t, r.old.CreateBucket(r.t.Context(), bucket, account.Unversioned))
	r.put(r.old, bucket, "key")
	r.set(r.old, bucket, 1, settings...)
}

func (r *reversal) put(c *account.Client, bucket, key string) {
	_, err := c.Put(r.t.Context(), bucket, key, account.Object{Data: []byte(key)})
	mustSucceed(r.t, err)
}

func (r *reversal) set(c *account.Client, bucket string, value int, settings ...string) {
	for _, name := range settings {
		mustSucceed(r.t, c.SetSetting(r.t.Context(), bucket, name, value))
	}
}

func (r *reversal) publish(bucket, prefix string) {
	policy := `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": ["*"]},
		"Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::` + bucket + "/" + prefix + `*"]}]}`
	_, err := r.old.S3.PutBucketPolicy(r.t.Context(), &s3.PutBucketPolicyInput{Bucket: &bucket, Policy: &policy})
	mustSucceed(r.t, err)
}

func (r *reversal) makePrivate(c *account.Client, bucket string) {
	_, err := c.S3.DeleteBucketPolicy(r.t.Context(), &s3.DeleteBucketPolicyInput{Bucket: &bucket})
	mustSucceed(r.t, err)
}

func (r *reversal) wantSameSettings(buckets ...string) {
	r.t.Helper()
	for _, bucket := range buckets {
		got, err := r.old.ReadSettings(r.t.Context(), bucket)
		mustSucceed(r.t, err)
		want, err := r.fresh.ReadSettings(r.t.Context(), bucket)
		mustSucceed(r.t, err)
		if !maps.Equal(got, want) {
			r.t.Errorf("the old server's bucket %s has %v, want %v", bucket, got, want)
		}
	}
}

func TestGoingBackCarriesSettings(t *testing.T) {
	forEachReversal(t, "", func(r *reversal) {
		ctx, removed, added := r.t.Context(), "removed", "added"
		all := []string{account.Tags, account.Lifecycle, account.Policy}
		r.create(removed, account.Lifecycle)
		r.publish(removed, "")
		r.create("changed", account.Tags, account.Lifecycle)
		r.create(added)
		r.create("unchanged", all...)
		r.forward()

		r.makePrivate(r.fresh, removed)
		_, err := r.fresh.S3.DeleteBucketLifecycle(ctx, &s3.DeleteBucketLifecycleInput{Bucket: &removed})
		mustSucceed(r.t, err)
		r.set(r.fresh, "changed", 2, account.Tags, account.Lifecycle)
		r.set(r.fresh, added, 2, all...)
		_, err = r.fresh.S3.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{
			Bucket: &added, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
		})
		mustSucceed(r.t, err)
		r.put(r.fresh, added, "key")
		r.back(exitcode.OK, r.consent()...)
		r.wantSameSettings(removed, "changed", added, "unchanged")
	})
}

func TestGoingBackWaitsForAConflictingSetting(t *testing.T) {
	forEachReversal(t, "data", func(r *reversal) {
		r.create("data", account.Tags, account.Lifecycle)
		r.forward()
		r.set(r.fresh, "data", 2, account.Tags, account.Lifecycle)
		r.set(r.old, "data", 3, account.Tags)
		output.Contains(r.t, "the refusal", r.back(exitcode.Differs, r.consent()...), "make both the same", "buckets.changed_rules=ignore")
		r.set(r.old, "data", 2, account.Tags)
		r.back(exitcode.OK)
		r.wantSameSettings("data")
	})
}

func TestGoingBackAcceptsAConflictingSetting(t *testing.T) {
	forEachReversal(t, "", func(r *reversal) {
		r.create("conflict", account.Tags)
		r.create("other", account.Tags)
		r.forward()
		r.set(r.old, "conflict", 3, account.Tags)
		r.set(r.fresh, "conflict", 2, account.Tags)
		r.set(r.fresh, "other", 2, account.Tags)
		if r.node != nil {
			output.Contains(r.t, "the refusal", r.back(exitcode.Differs), r.consent()...)
		}
		output.Contains(r.t, "the refusal", r.back(exitcode.Differs, r.consent()...), "buckets.changed_rules=ignore")
		r.back(exitcode.OK, "buckets.changed_rules=ignore")
		r.wantSameSettings("other")
	})
}

func TestGoingBackPublishesNothing(t *testing.T) {
	forEachReversal(t, "", func(r *reversal) {
		r.create("site")
		r.publish("site", "www/")
		r.forward()
		r.makePrivate(r.fresh, "site")
		r.put(r.fresh, "site", "private")
		r.publish("site", "")
		output.Contains(r.t, "the refusal", r.back(exitcode.Failed, r.consent()...), "make both the same", "could PUBLISH")
		if keys, err := r.old.List(r.t.Context(), "site"); err != nil || keys["private"] != nil {
			r.t.Errorf("the public bucket has %v (%v), want it without the private object", keys, err)
		}
		r.makePrivate(r.old, "site")
		r.back(exitcode.OK)
	})
}

func TestGoingBackFromABucketThatExisted(t *testing.T) {
	forEachReversal(t, "data", func(r *reversal) {
		r.create("data", account.Tags)
		mustSucceed(r.t, r.fresh.CreateBucket(r.t.Context(), "data", account.Unversioned))
		r.set(r.fresh, "data", 1, account.Tags)
		r.forward()
		r.set(r.fresh, "data", 2, account.Tags)
		output.Contains(r.t, "the refusal", r.back(exitcode.Differs, r.consent()...), "make both the same")
	})
}
