//go:build integration

package watch_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/oracle/migration"
	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/test/servers"
)

const (
	bucket        = "data" // has this name on both servers
	exitConflicts = 4
	// The directories of the objects that change without events, in a gap and after the last one.
	inGap, afterGaps = silentDir + "in-gap/", silentDir + "after-gaps/"
	// contested changes at the source without an event, and at the destination after the switch.
	contested = afterGaps + "contested"
	// stable never changes at the source.
	stable = "docs/stable"
)

// scenario is the migration of a source that is in use. Its methods are the phases.
type scenario struct {
	*cluster
	seed     uint64
	faults   *eventFaults
	src, dst *writer
	// histories is set if the job copies all versions of all buckets.
	histories bool
	// switched holds the destination's keys that the application has written since the switch.
	switched map[string][]account.Version
}

func newScenario(t *testing.T) *scenario {
	seed := uint64(envNumber(t, "WATCH_SEED", int(seeds.For(t)%1e9)))
	t.Logf("WATCH_SEED=%d", seed)
	return &scenario{cluster: startCluster(t, t.TempDir()), seed: seed, faults: &eventFaults{rand: rand.New(rand.NewPCG(seed, 0))}}
}

// start fills the source and adds the job, which reaches the source at endpoint.
func (s *scenario) start(src, dst *servers.S3Server, endpoint string, watch any) {
	ctx, r := s.t.Context(), rand.New(rand.NewPCG(s.seed, 1))
	s.src = &writer{Client: account.New(src), name: "src", rand: r, exists: map[[2]string]bool{}}
	s.dst = &writer{Client: account.New(dst), name: "dst", rand: r, exists: map[[2]string]bool{}}
	spec, name := map[string]any{"watch": watch, "task": map[string]any{"objects": 10}}, ""
	if s.histories {
		s.addBucket(bucket, account.Enabled)
		s.addBucket("second", account.Enabled)
		spec["versions"], spec["buckets"] = "all", map[string]any{"all": true}
	} else {
		s.addBucket(bucket, account.Unversioned)
		must(s.t, s.dst.CreateBucket(ctx, bucket, account.Unversioned))
		spec["delete"], name = unlimitedDeletes, bucket
	}
	for _, key := range []string{stable, contested, inGap + "replaced", inGap + "deleted", afterGaps + "replaced", afterGaps + "deleted"} {
		must(s.t, s.src.put(ctx, bucket, key))
	}
	must(s.t, s.src.change(ctx, 30))
	spec["source"], spec["destination"] = side(src, endpoint, name), side(dst, dst.URL, name)
	s.addJob(spec)
}

func (s *scenario) addBucket(name string, kind account.Kind) {
	must(s.t, s.src.CreateBucket(s.t.Context(), name, kind))
	s.src.buckets = append(s.src.buckets, name)
}

// compare downloads both servers, and returns an error if they differ in the keys with a prefix. The
// writes since the switch are expected at the destination.
func (s *scenario) compare(prefix string) error {
	want, err := s.src.Read(s.t.Context(), "")
	must(s.t, err)
	got, err := s.dst.Read(s.t.Context(), "")
	if err != nil {
		return err // The job may have deleted a listed object.
	}
	for key, history := range s.switched {
		want[bucket].Keys[key] = history
	}
	differences := slices.DeleteFunc(account.Diff(want, got, account.Options{IDs: s.histories}),
		func(d account.Difference) bool { return !strings.HasPrefix(d.Key, prefix) })
	if len(differences) > 0 {
		return errors.New(account.Summary(differences))
	}
	return nil
}

func (s *scenario) requireEqual(when string) {
	s.t.Helper()
	if err := s.compare(""); err != nil {
		s.t.Fatalf("%s %s, the servers have %v", finding, when, err)
	}
}

// followEvents changes the source during the first pass and afterwards, while no event is lost. The
// job must learn of the changes from the given kind of source.
func (s *scenario) followEvents(kind string) {
	must(s.t, s.src.changeDuring(s.t.Context(), func() {
		s.awaitJob("a pass succeeds while the source changes", func(j *client.Job) bool { return j.Watch.Gap == nil })
	}))
	s.awaitJob("the job has applied events from "+kind, func(j *client.Job) bool {
		return j.Watch.InSync && j.Watch.Source == kind && j.Watch.Received > 0
	})
	await(s.t, timeout, "the servers are equal", func() error { return s.compare("") })
}

// changeSilently creates, replaces and deletes an object in a directory whose events are lost.
func (s *scenario) changeSilently(dir string) {
	ctx := s.t.Context()
	must(s.t, errors.Join(s.src.put(ctx, bucket, dir+"new"), s.src.put(ctx, bucket, dir+"replaced"), s.src.Delete(ctx, bucket, dir+"deleted", "")))
}

// closeGap loses changes during an outage, and then calls end. The job must notice that it needs a
// pass, and have those changes when it next claims to be in sync.
func (s *scenario) closeGap(end func()) {
	s.changeSilently(inGap)
	lost := time.Now()
	end()
	s.awaitSync(lost)
	if err := s.compare(inGap); err != nil {
		s.t.Fatalf("%s the job is in sync after a gap, but the servers have %v", finding, err)
	}
}

// cutOver loses events that only the final comparison can make up for, and switches to the
// destination. The leader is killed before the switch is confirmed.
func (s *scenario) cutOver(strict bool) {
	must(s.t, s.src.changeDuring(s.t.Context(), func() { s.cutover(0, "wait", "--max-lag", "1m") }))
	s.changeSilently(afterGaps)
	must(s.t, s.src.put(s.t.Context(), bucket, contested))
	exit := exitConflicts
	if strict {
		s.cutover(0, "stopped", "--strict")
		s.requireEqual("when a strict cutover is ready")
		exit = 0
	} else {
		s.awaitSync(time.Time{})
		time.Sleep(account.ClockError)
		s.cutover(0, "stopped")
	}
	if !strict { // A strict cutover compares again if the leader's death interrupts its subscription.
		s.writeAtDestination()
	}
	// On a busy machine, an unplanned election may have caused another pass that leaves nothing to find.
	s.t.Logf("%v; left for the final comparison: %v", s.faults, s.compare(""))
	s.killLeader()
	s.startNodes()
	file := s.confirmSwitch(exit)
	if strict {
		s.writeAtDestination()
	}
	s.requireEqual("after the cutover")
	s.checkReport(file, strict)
	s.runAgain()
}

// writeAtDestination writes as the application does after the switch.
func (s *scenario) writeAtDestination() {
	keys := []string{stable, contested, "docs/written after the switch"}
	for _, key := range keys {
		must(s.t, s.dst.put(s.t.Context(), bucket, key))
	}
	now, err := s.dst.ReadBucket(s.t.Context(), bucket)
	must(s.t, err)
	s.switched = map[string][]account.Version{}
	for _, key := range keys {
		s.switched[key] = now.Keys[key]
	}
}

// checkReport requires the report to vouch for exactly the source objects that have no conflict.
func (s *scenario) checkReport(file string, strict bool) {
	single := bucket
	if s.histories {
		single = ""
	}
	report, err := migration.ReadReport(file, single)
	must(s.t, err)
	for _, name := range s.src.buckets {
		keys, err := s.src.List(s.t.Context(), name)
		must(s.t, err)
		for key := range keys {
			outcome, conflict := report.Outcome(name, key), !strict && name == bucket && s.switched[key] != nil
			if vouched := outcome == "copied" || outcome == "skipped"; outcome == "" || vouched == conflict {
				s.t.Errorf("%s the report has the outcome %q for %s/%s; want a conflict: %t", finding, outcome, name, key, conflict)
			}
		}
	}
}

// runAgain runs a pass after the cutover, which must still protect the destination.
func (s *scenario) runAgain() {
	done := s.awaitJob("the job has succeeded", func(j *client.Job) bool { return j.State == "succeeded" })
	s.insist("another pass is requested", func(ctx context.Context, api *client.Client) error {
		_, err := api.Run(ctx, jobID)
		return err
	})
	s.awaitJob("that pass has succeeded", func(j *client.Job) bool { return j.Pass > done.Pass && j.State == "succeeded" })
	s.requireEqual("after a pass that followed the cutover")
}
