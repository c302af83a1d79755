package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/scheduler"
)

// outlookOf returns the leader's outlook for the stop of node "me". The text lists the members as in
// "me! a! b:stopped", where an exclamation mark is a vote.
func outlookOf(t *testing.T, text string, jobs ...scheduler.Prospect) outlook {
	t.Helper()
	o := outlook{Jobs: jobs, Voters: map[string]bool{}, FromLeader: true}
	var members []cluster.Member
	for field := range strings.FieldsSeq(text) {
		id, state, _ := strings.Cut(field, ":")
		id, votes := strings.CutSuffix(id, "!")
		m := cluster.Member{ID: id, Alive: true}
		switch state {
		case "", "silent":
		case "stopping":
			m.Stopping = true
		case "stopped":
			m.Alive, m.Stopped = false, true
		case "crashed":
			m.Alive = false
		case "leaving":
			m.Leaving = true
		case "draining":
			m.Draining = true
		case "full":
			m.DiskLow = true
		case "worker":
			m.WorkerOnly, m.Temporary = true, true
		default:
			t.Fatalf("unknown state %q", state)
		}
		if votes {
			o.Voters[id] = slices.Contains([]string{"", "draining", "full"}, state)
		}
		members = append(members, m)
	}
	o.addMembers(members, "me")
	return o
}

var (
	photosJob  = scheduler.Prospect{Job: "photos", Working: true}
	nightlyJob = scheduler.Prospect{Job: "nightly"}
	localJob   = scheduler.Prospect{Job: "local", Working: true, Hosts: []string{"me"}, DirectoryOn: "me"}
	pinnedJob  = scheduler.Prospect{Job: "pinned", Working: true, Unable: []string{"a", "b"}}
	fuseJob    = scheduler.Prospect{Job: "fuse", Working: true, DirectoryOn: "me", Helpers: []string{"a", "b"}}
	awayNode   = scheduler.Prospect{Job: "away", Working: true, Hosts: []string{"b"}, DirectoryOn: "b"}
)

func TestHasWork(t *testing.T) {
	for _, test := range []struct {
		members string
		job     scheduler.Prospect
		want    bool
	}{
		{"me! a! b!:stopped", photosJob, true},
		{"me! a! b!:stopped", nightlyJob, false},
		{"me! a! b!:stopped", localJob, false},
		{"me! a! b!:stopped", pinnedJob, false},
		{"me! a! b!:stopped", fuseJob, false},
		{"me! a! b!:stopped", awayNode, false},
		{"me! a! b!:stopped w:worker", pinnedJob, true},
		{"me! a!:draining b!:stopped", photosJob, false},
		{"me! a!:full b!:stopped", photosJob, false},
		{"me! a!:leaving b!:stopping", photosJob, false},
		{"me! a!:stopping b!:stopped w:worker", photosJob, false},
		{"me! a! b!", scheduler.Prospect{Working: true, Hosts: []string{"a", "b"}, DirectoryOn: "a", Helpers: []string{"b"}}, true},
	} {
		if got := outlookOf(t, test.members, test.job).HasWork(); got != test.want {
			t.Errorf("HasWork() = %v for %+v among %q, want %v", got, test.job, test.members, test.want)
		}
	}
}

func TestNotes(t *testing.T) {
	type jobs = []scheduler.Prospect
	var many jobs
	for i := range 7 {
		many = append(many, scheduler.Prospect{Job: fmt.Sprint("j", i), Working: true})
	}
	const three = "me! a! b!"
	for _, test := range []struct {
		before, after string
		jobs          jobs
		want          string
	}{
		{three, three, nil, ""},
		{three, three, jobs{nightlyJob}, ""},
		{three, three, jobs{photosJob}, "job photos continues on A and B"},
		{three, three, many, "jobs j0, j1, j2, j3, j4 and 2 more continue on A and B"},
		{three, three, jobs{photosJob, awayNode}, "job photos continues on A and B\njob away continues on B"},
		{three, "me a! b:stopped", jobs{photosJob}, "job photos continues on A alone, which must be running for the cluster to start"},
		{
			three, "me a! b:stopped w:worker", jobs{photosJob},
			"job photos continues on A and W\nA has the only vote, and must be running for the cluster to start",
		},
		{"me! a", "me a!", nil, "A has the only vote, and must be running for the cluster to start"},
		{"me a!", "me a!", nil, ""},
		{
			three, three, jobs{fuseJob, localJob, pinnedJob},
			"jobs fuse and local wait until you start this node again, because their directories are here\n" +
				"job pinned waits until you start this node again, because no other running node can take its tasks",
		},
		{three, "me! a! b!:stopped", jobs{awayNode}, "the cluster has no quorum until you start this node or B"},
		{three, "me! a! b!:stopped", jobs{nightlyJob}, "job nightly waits, because the cluster has no quorum until you start this node or B"},
		{
			three, "me! a! b!:silent", jobs{localJob, photosJob},
			"job local waits until you start this node again, because its directory is here\n" +
				"job photos waits, because the cluster has no quorum until you start this node or B; " +
				"the votes cannot move, because B did not stop cleanly",
		},
		{three, "me! a! b!:stopping c!:stopping d!:stopped", nil, "the cluster has no quorum until you start 2 of this node, B, C and D"},
		{three, "me! a!:stopped b", nil, "the cluster has no quorum until you start this node and A"},
		{three, "me! a!:stopping b!:stopping", nil, ""},
		{
			"me! a:stopped", "me! a:stopped", jobs{photosJob},
			"job photos waits until the cluster is started again\nthis node has the only vote, and must be running for the cluster to start",
		},
		{"me!", "me!", nil, ""},
	} {
		got := departureNotes(outlookOf(t, test.before, test.jobs...), outlookOf(t, test.after, test.jobs...), "me", strings.ToUpper)
		if diff := cmp.Diff(test.want, strings.Join(got, "\n")); diff != "" {
			t.Errorf("Notes() for %q (-want +got):\n%s", test.after, diff)
		}
	}
}

func TestNotesWithoutTheLeader(t *testing.T) {
	before, after := outlookOf(t, "me! a! b!", localJob), outlookOf(t, "me! a! b!", scheduler.Prospect{Job: "local", Working: true})
	after.FromLeader = false
	if got := departureNotes(before, after, "me", strings.ToUpper); len(got) != 1 || !strings.Contains(got[0], "its directory is here") {
		t.Errorf("Notes() = %q after the leader has gone, want its earlier knowledge of the job", got)
	}
	before.FromLeader = false
	if got := departureNotes(before, after, "me", strings.ToUpper); got != nil {
		t.Errorf("Notes() = %q in a cluster that was already halted, want none", got)
	}
}

func TestSignalWarning(t *testing.T) {
	for _, test := range []struct {
		after string
		job   scheduler.Prospect
		warns bool
	}{
		{"me! a! b!:stopped", photosJob, true},
		{"me! a! b! c!:stopped d!:crashed", photosJob, true},
		{"me! a! b!", photosJob, false},
		{"me a!:stopping b!:stopped c!", photosJob, false},
		{"me! a! b!:crashed", photosJob, false},
		{"me! a!:stopping b!:stopped", photosJob, false},
		{"me! a! b!:stopped", nightlyJob, false},
		{"me! a! b!:stopped", localJob, false},
	} {
		want := ""
		if test.warns {
			want = "this signal halts job photos, because the node keeps its vote; " +
				"to let the other nodes continue, start this node again and stop it with brigade node stop"
		}
		before, after := outlookOf(t, "me! a! b!", test.job), outlookOf(t, test.after, test.job)
		if got := signalWarning(before, after, "me"); got != want {
			t.Errorf("SignalWarning() = %q for job %s among %q, want %q", got, test.job.Job, test.after, want)
		}
	}
}
