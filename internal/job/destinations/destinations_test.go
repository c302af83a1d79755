package destinations

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
)

func at(path string) fsm.Location { return fsm.Location{Server: "s3", Path: []byte(path)} }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// localJob is the state of one local job, without Raft.
type localJob struct {
	*Member
	t     *testing.T
	id    string
	nonce []byte
	ends  *fsm.Ends
	index uint64
}

// stateDir holds the jobs of one state directory.
type stateDir struct {
	t    *testing.T
	path string
	jobs map[string]*localJob
}

func newStateDir(t *testing.T) *stateDir { return &stateDir{t, t.TempDir(), map[string]*localJob{}} }

func (d *stateDir) record() *Record {
	return &Record{StateDir: d.path, Warnf: d.t.Errorf, Peek: func(id string) (*fsm.Machine, *spool.Local, error) {
		return d.jobs[id].Machine, d.jobs[id].Spool, nil
	}}
}

// add submits a job at a feature level. It has not exchanged any entries.
func (d *stateDir) add(id string, level int, from, to string) *localJob {
	must(d.t, os.MkdirAll(filepath.Join(d.path, "jobs", id), 0o700))
	segments, err := spool.Open(filepath.Join(d.path, "jobs", id, "spool"))
	must(d.t, err)
	j := &localJob{t: d.t, id: id, nonce: bytes.Repeat([]byte(id[:1]), 16), ends: &fsm.Ends{Source: at(from), Destination: at(to)}}
	j.Member = &Member{Record: d.record(), Machine: fsm.NewMachine(), Spool: segments, Propose: j.propose}
	j.Include(j.ends.Destination)
	d.jobs[id] = j
	j.apply(fsm.RaiseLevel{Level: level}, fsm.SubmitJob{ID: id, Nonce: j.nonce, Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: 1})
	return j
}

func (j *localJob) propose(_ context.Context, c fsm.Command) error {
	text, err := fsm.EncodeAt(fsm.MaxLevel, c)
	if err != nil {
		return err
	}
	j.index++
	return j.Machine.Apply(j.index, text).(fsm.Result).Err
}

func (j *localJob) apply(commands ...fsm.Command) {
	j.t.Helper()
	for _, c := range commands {
		must(j.t, j.propose(j.t.Context(), c))
	}
}

func (j *localJob) job() (job *fsm.Job) {
	j.Machine.Read(func(s *fsm.State) { job = s.Job(j.id) })
	return job
}

func (j *localJob) exchange() {
	j.t.Helper()
	_, err := j.Sync(j.t.Context())
	must(j.t, err)
}

// pass runs a pass that copies one object, whose record has the job's ID as its text.
func (j *localJob) pass() {
	j.t.Helper()
	pass := j.job().Pass + 1
	j.apply(fsm.StartPass{Job: j.id, Nonce: j.nonce, Pass: pass, At: 2, Clock: 2, Ends: j.ends})
	var scan uint64
	j.Machine.Read(func(s *fsm.State) { scan = s.LastTask() })
	j.apply(fsm.AssignTasks{Grants: []fsm.Grant{{Task: scan, Node: "n"}}})
	name, err := j.Spool.Put(j.t.Context(), []byte(j.id))
	must(j.t, err)
	j.apply(fsm.AdvanceTask{
		Task: scan, Epoch: j.index, Done: true, Counts: fsm.Counts{Listed: 1, Copied: 1}, Audit: &fsm.Segment{Name: name[:], Lines: 1},
	}, fsm.FinishPass{Job: j.id, Nonce: j.nonce, Pass: pass, At: 3})
}

func (j *localJob) finish(when int64) {
	j.t.Helper()
	j.pass()
	j.apply(fsm.StepCutover{Job: j.id, Nonce: j.nonce, Step: fsm.StepFinal, At: when})
}

func (j *localJob) wantProtected(since int64) {
	j.t.Helper()
	j.exchange()
	if got := j.job().Guard.ProtectedSince(); got != since {
		j.t.Errorf("job %s is protected since %d, want %d", j.id, got, since)
	}
}

func TestOrdinaryJobCostsNoCommandAndNoEntry(t *testing.T) {
	d := newStateDir(t)
	j := d.add("a", fsm.MaxLevel, "from/", "to/")
	j.pass()
	before := j.index
	j.exchange()
	must(t, j.Leave(t.Context()))
	if records, err := d.record().Read(t.Context()); len(records) > 0 || err != nil || j.index != before {
		t.Errorf("Read() = %v, %v after %d commands, want no record and no command", records, err, j.index-before)
	}
}

func TestCutoverOutlastsItsStateUntilItIsReleased(t *testing.T) {
	d := newStateDir(t)
	migration, part, beside := d.add("a", fsm.MaxLevel, "from/", "to/"), d.add("b", fsm.MaxLevel, "x/", "to/x/"), d.add("c", fsm.MaxLevel, "y/", "too/")
	part.pass()
	beside.pass()
	migration.exchange()
	migration.finish(7)
	must(t, migration.Leave(t.Context()))
	must(t, os.RemoveAll(filepath.Join(d.path, "jobs", "a")))
	part.wantProtected(7)
	beside.wantProtected(0)
	part.Machine.Read(func(s *fsm.State) {
		filled := s.FilledFor(s.Job("b"))
		if text, err := part.Spool.Get(t.Context(), [32]byte(filled[len(filled)-1].Records[0].Name)); string(text) != "a" {
			t.Errorf("the migration's records are %q, %v, want a copy in the other job's spool", text, err)
		}
	})

	must(t, d.record().Release(t.Context(), fsm.ReleaseDestination{At: at("to/x/"), Nested: true}))
	part.wantProtected(0)
	migration.wantProtected(7)
	must(t, d.record().Release(t.Context(), fsm.ReleaseDestination{At: at("to/")}))
	migration.wantProtected(0)
	if records, err := d.record().Read(t.Context()); len(records) > 0 || err != nil {
		t.Errorf("Read() = %v, %v, want no job to bring the entry back", records, err)
	}
}

func TestLostRecordIsRebuilt(t *testing.T) {
	d := newStateDir(t)
	migration := d.add("a", fsm.MaxLevel, "from/", "to/")
	migration.finish(7)
	migration.exchange()
	must(t, os.RemoveAll(Dir(d.path)))
	other := d.add("b", fsm.MaxLevel, "from/", "to/")
	other.pass()
	other.wantProtected(7)
	migration.wantProtected(7)
}

func TestStateOfTheLastReleaseIsConverted(t *testing.T) {
	d := newStateDir(t)
	old := d.add("a", 3, "from/", "to/")
	old.finish(7)
	for name, content := range map[string]legacyFile{
		"protected/a.json":         {Job: "a", Since: time.Unix(0, 7), Protected: []fsm.Location{at("to/")}},
		"protected/discarded.json": {Job: "discarded", Since: time.Unix(0, 5), Protected: []fsm.Location{at("one/"), at("two/")}},
		"0123456789abcdef.json":    {Job: "pending", Brought: 9, Ends: fsm.Ends{Source: at("x/"), Destination: at("y/")}},
	} {
		text, _ := json.Marshal(content)
		must(t, os.MkdirAll(filepath.Join(d.path, "destinations", "protected"), 0o700))
		must(t, os.WriteFile(filepath.Join(d.path, "destinations", name), text, 0o600))
	}
	for to, since := range map[string]int64{"to/x/": 7, "two/": 5, "y/": 0} {
		j := d.add(fmt.Sprint(since, "job"), fsm.MaxLevel, "x/", to)
		j.exchange()
		j.pass()
		j.wantProtected(since)
	}
	pending := d.jobs["0job"]
	if got := pending.job().Limits.Delete.Brought; got < 9 {
		t.Errorf("the new job's baseline excludes %d objects, want the 9 that were pending", got)
	}

	must(t, d.record().Release(t.Context(), fsm.ReleaseDestination{At: at("to/")}))
	old.apply(fsm.RaiseLevel{Level: fsm.MaxLevel})
	old.wantProtected(0)
}

func TestEntryIsRestoredToADeletedRecordOnlyOnce(t *testing.T) {
	d := newStateDir(t)
	migration, forgotten := d.add("m", fsm.MaxLevel, "from/", "to/"), d.add("f", fsm.MaxLevel, "from/", "to/")
	migration.finish(9)
	migration.exchange()
	forgotten.pass()
	forgotten.exchange()
	forgotten.exchange() // Now the job has nothing left to merge.

	// Only the running job still knows of the cutover.
	must(t, os.RemoveAll(filepath.Join(d.path, "jobs", "m")))
	must(t, os.RemoveAll(Dir(d.path)))
	records, err := forgotten.Sync(t.Context())
	if err != nil || len(records) != 1 {
		t.Errorf("Sync() = %d records, %v; want the record of the cutover", len(records), err)
	}
	forgotten.wantProtected(9)

	must(t, d.record().Release(t.Context(), fsm.ReleaseDestination{At: at("to/")}))
	forgotten.exchange()
	forgotten.wantProtected(0)
}
