package fsm

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"testing"
)

// scene is a state that a table test sets up directly, so that each row can change a single fact. It has two
// copy jobs whose second passes ran from time 100 to 200 and succeeded. Both write to the location to/.
type scene struct {
	*State
	job, other *Job    // j copies from/, and o copies other/
	own, entry *Writer // their entries, until a rule replaces the record
	record     *Destination
}

func newScene() *scene {
	s := &scene{State: newState()}
	s.level, s.index = MaxLevel, 50
	s.job, s.other = s.addJob("j", endsAt("from/", "to/")), s.addJob("o", endsAt("other/", "to/"))
	s.record = &Destination{At: onS3("to/"), Writers: []Writer{
		{Job: "j", Source: onS3("from/")},
		{Job: "o", Source: onS3("other/")},
	}}
	s.destinations, s.own, s.entry = destinations{s.record}, &s.record.Writers[0], &s.record.Writers[1]
	return s
}

func (s *scene) addJob(id string, ends *Ends) *Job {
	s.jobs[id] = &Job{
		ID: id, Type: TypeCopy, Spec: []byte(`{}`), Ends: ends,
		State: Succeeded, Pass: 2, Submitted: 90, Started: 100, Finished: 200, Proof: &Proof{Pass: 2},
	}
	return s.jobs[id]
}

func (s *scene) spec(text string) { s.job.Spec = []byte(text) }

// migrate makes j a migration without a check.
func (s *scene) migrate() { s.spec(`{"migration":{"keep_newer":true}}`) }

// watch makes j a watching job that is in sync.
func (s *scene) watch() {
	s.job.State, s.job.Limits.Watch.Source = Waiting, WatchAuto
	s.job.Watch = &Watch{Feed: Feed{State: FeedLive}}
}

// drain makes j a watching job whose writes were stopped at time 210.
func (s *scene) drain() {
	s.watch()
	s.job.Watch.Cutover = Cutover{Stage: CutoverDraining, Stopped: 210}
}

// attempt gives j an open attempt that began at time 95.
func (s *scene) attempt() { s.job.Attempt = &Attempt{Began: 95, Pass: 2} }

// switched gives j a finished cutover, which has protected its destination since time 220.
func (s *scene) switched() {
	s.job.Watch, s.own.Protected = &Watch{Cutover: Cutover{Stage: CutoverDone, Ready: 220}}, 220
}

// moved records that j has moved an object.
func (s *scene) moved() { s.job.Totals = &Totals{ByPasses: Work{Moved: 1}} }

// follower returns the follower of j, which it creates if necessary.
func (s *scene) follower() *Job {
	id := FollowerID("j")
	if s.jobs[id] == nil {
		s.jobs[id] = &Job{ID: id, Type: TypeCopy, Parent: "j", Owner: "j", State: Running, Limits: s.job.Limits}
	}
	return s.jobs[id]
}

// adopt makes j a child of o.
func (s *scene) adopt() {
	s.other.Buckets, s.job.Parent, s.job.Child = &Buckets{}, "o", &Child{State: BucketRunning, Began: true}
	s.indexChild(s.job, true)
}

// task adds a task to a job. The first one has the ID 1.
func (s *scene) task(job *Job, t Task) *Task {
	s.addTask(job, &t)
	return &t
}

// stored returns j as the state has it now.
func (s *scene) stored() *Job { return s.jobs["j"] }

// entryOf returns the last entry of a job in the record at a path, or a zero one.
func (s *scene) entryOf(job, path string) *Writer {
	for _, w := range slices.Backward(s.destinations.writersAt(new(onS3(path)))) {
		if w.Job == job {
			return &w
		}
	}
	return &Writer{}
}

func onS3(path string) Location { return onServer("s3", path) }

func pathsOf(list ...string) (paths Paths) {
	for _, p := range list {
		paths = append(paths, []byte(p))
	}
	return paths
}

// segmentsNamed returns a segment of one line for each letter, and namesOf is its inverse.
func segmentsNamed(letters string) (list []Segment) {
	for _, c := range []byte(letters) {
		list = append(list, *segment(c, 1))
	}
	return list
}

func namesOf(list []Segment) (letters string) {
	for _, seg := range list {
		letters += string(seg.Name[:1])
	}
	return letters
}

// sentinel returns the error that err wraps, or else err.
func sentinel(err error) error { return cmp.Or(errors.Unwrap(err), err) }

// ruleCase changes the facts of a scene, and states what a rule must then return.
type ruleCase[R comparable] struct {
	name   string
	change func(*scene) // may be nil
	want   R
}

// checkRule runs each case on a new scene: first given, which may be nil, then the case's change, then call.
func checkRule[R comparable](t *testing.T, given func(*scene), call func(*scene) R, cases []ruleCase[R]) {
	t.Helper()
	for _, c := range cases {
		s := newScene()
		if given != nil {
			given(s)
		}
		if c.change != nil {
			c.change(s)
		}
		if got := call(s); got != c.want {
			t.Errorf("%s: %s = %+v, want %+v", c.name, strings.TrimPrefix(t.Name(), "Test"), got, c.want)
		}
	}
}
