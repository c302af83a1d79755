package localcmd

import (
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// endedCheck returns a verify job that has ended with these counts, after the changes.
func endedCheck(counts fsm.Counts, changes ...func(*fsm.Job)) *fsm.Job {
	j := &fsm.Job{Type: fsm.TypeVerify, State: fsm.Failed, Counts: counts}
	for _, change := range changes {
		change(j)
	}
	return j
}

func withLostRange(j *fsm.Job)     { j.TasksLost = 1 }
func withMissingObject(j *fsm.Job) { j.Classes = map[string]int64{audit.ClassMissing: 1} }

func withDifferentSetting(j *fsm.Job) {
	j.Bucket = &fsm.Bucket{Settings: []fsm.BucketSetting{{Outcome: fsm.OutcomeDiffers}}}
}

func TestHasOnlyExtras(t *testing.T) {
	extra := fsm.Counts{Extra: 1}
	for _, c := range []struct {
		name string
		job  *fsm.Job
		want bool
	}{
		{"only extras", endedCheck(extra), true},
		{"no extras", endedCheck(fsm.Counts{}), false},
		{"a copy", endedCheck(extra, func(j *fsm.Job) { j.Type = fsm.TypeCopy }), false},
		{"unfinished", endedCheck(extra, func(j *fsm.Job) { j.State = fsm.Paused }), false},
		{"nothing found", endedCheck(fsm.Counts{Extra: 1, Vanished: 1}), false},
		{"a failure", endedCheck(fsm.Counts{Extra: 1, Failed: 1}), false},
		{"a changed object", endedCheck(fsm.Counts{Extra: 1, Changed: 1}), false},
		{"a conflict", endedCheck(fsm.Counts{Extra: 1, Conflicts: 1}), false},
		{"a lost range", endedCheck(extra, withLostRange), false},
		{"a missing object", endedCheck(extra, withMissingObject), false},
		{"a setting", endedCheck(extra, withDifferentSetting), false},
	} {
		if got := hasOnlyExtras(c.job); got != c.want {
			t.Errorf("%s: hasOnlyExtras() = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestPassExitCode(t *testing.T) {
	extra := endedCheck(fsm.Counts{Extra: 1})
	for _, c := range []struct {
		name  string
		flags *importFlags
		code  int
		job   *fsm.Job
		want  int
	}{
		{"extras", &importFlags{}, exitcode.Differs, extra, exitcode.Differs},
		{"--one-way", &importFlags{oneWay: true}, exitcode.Differs, extra, exitcode.OK},
		{"--one-way and another code", &importFlags{oneWay: true}, exitcode.Fatal, extra, exitcode.Fatal},
		{"--one-way and a failure", &importFlags{oneWay: true}, exitcode.Differs, endedCheck(fsm.Counts{Failed: 1}), exitcode.Differs},
		{"--one-way and names left out", &importFlags{oneWay: true, last: ending{namesLeftOut: 1}}, exitcode.Differs, extra, exitcode.Failed},
		{"differences and names left out", &importFlags{last: ending{namesLeftOut: 1}}, exitcode.Differs, extra, exitcode.Differs},
	} {
		if got := c.flags.passExitCode(c.code, c.job, c.flags.last.namesLeftOut); got != c.want {
			t.Errorf("%s: passExitCode() = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestUnrepairedExitCode(t *testing.T) {
	for _, c := range []struct {
		name  string
		flags *importFlags
		job   *fsm.Job
		want  int
	}{
		{"all repairable", &importFlags{}, endedCheck(fsm.Counts{Failed: 1}, withMissingObject), exitcode.OK},
		{"an unreadable object", &importFlags{}, endedCheck(fsm.Counts{Failed: 2}, withMissingObject), exitcode.Failed},
		{"a changed object", &importFlags{}, endedCheck(fsm.Counts{Changed: 1}), exitcode.Failed},
		{"a lost range", &importFlags{}, endedCheck(fsm.Counts{}, withLostRange), exitcode.Failed},
		{"names left out", &importFlags{last: ending{namesLeftOut: 1}}, endedCheck(fsm.Counts{}), exitcode.Failed},
		{"extras", &importFlags{}, endedCheck(fsm.Counts{Extra: 1}), exitcode.Differs},
		{"extras with --one-way", &importFlags{oneWay: true}, endedCheck(fsm.Counts{Extra: 1}), exitcode.OK},
		{"a setting", &importFlags{oneWay: true}, endedCheck(fsm.Counts{}, withDifferentSetting), exitcode.Differs},
	} {
		if got := c.flags.unrepairedExitCode(c.job); got != c.want {
			t.Errorf("%s: unrepairedExitCode() = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestRanToEnd(t *testing.T) {
	for _, c := range []struct {
		name string
		code int
		want bool
	}{
		{"success", exitcode.OK, true},
		{"failed objects", exitcode.Failed, true},
		{"differences", exitcode.Differs, false},
		{"interrupted", exitcode.Interrupted, false},
	} {
		if got := ranToEnd(exitcode.Reported(c.code)); got != c.want {
			t.Errorf("%s: ranToEnd() = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestWatchExitCode(t *testing.T) {
	for _, c := range []struct {
		name    string
		verdict client.Verdict
		unread  bool
		want    int
	}{
		{"in sync", client.Verdict{Proven: true}, false, exitcode.OK},
		{"unread events", client.Verdict{Proven: true}, true, exitcode.Interrupted},
		{"failing changes", client.Verdict{Reasons: []client.Doubt{{Code: fsm.DoubtStuck}}}, true, exitcode.Failed},
	} {
		if got := watchExitCode(&client.Job{Verdict: &c.verdict}, c.unread); got != c.want {
			t.Errorf("%s: watchExitCode() = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestMigrationVerdict(t *testing.T) {
	for _, c := range []struct {
		name  string
		pass  int
		final bool
		next  migration.Step
		want  int
	}{
		{"done", exitcode.OK, true, migration.Done, exitcode.OK},
		{"a step remains", exitcode.OK, true, migration.Blocked, exitcode.Differs},
		{"the cutover of a watch", exitcode.OK, false, migration.None, exitcode.OK},
		{"the pass failed", exitcode.Failed, true, migration.Blocked, exitcode.Failed},
	} {
		if got := exitcode.Of(migrationVerdict(exitcode.Reported(c.pass), c.final, c.next)); got != c.want {
			t.Errorf("%s: exit code of migrationVerdict() = %v, want %v", c.name, got, c.want)
		}
	}
}
