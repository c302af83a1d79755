package migration

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// maxUndecided is the number of buckets that are named as obstacles because of their policies.
const maxUndecided = 10

// Readiness returns the obstacles that are known to keep a migration from finishing. Writes may be stopped
// if there are none, and DelayOf finds nothing to wait for. children holds the jobs of a parent's buckets.
func Readiness(j *fsm.Job, children []*fsm.Job) (all []client.Obstacle) {
	if j.Parent != "" || !j.AwaitsSwitch() {
		return nil
	}
	add := func(code fsm.Doubt) { all = append(all, obstacleOf(code, doubt.Facts{Job: j})) }
	if j.SourceMayBeMistyped() {
		add(fsm.DoubtNoObjects)
	}
	if j.FiltersMayBeMistyped() {
		add(fsm.DoubtNothingSelected)
	}
	if j.LostACLs() > 0 {
		add(fsm.DoubtLostACLs)
	}
	if final := Outlook(j, children); final != nil {
		all = append(all, deniedObstacles(final.Denied)...)
	}
	if problem := usersProblem(j); problem != "" {
		all = append(all, usersObstacle(problem))
	}
	all = append(all, undecidedObstacles(j, children)...)
	for _, d := range j.Verdict().Doubts {
		// A pass removes the other doubts about kept objects, once the jobs that cause them have ended.
		if k := doubt.Of(d); d == fsm.DoubtConflicts || k.IsOptional() && k.Differs {
			add(d)
		}
	}
	if waitsForEmptySource(j) {
		add(doubt.Emptied)
	}
	if hasErasedCurrent(j) {
		add(doubt.Erased)
	}
	if j.WouldRevive() {
		add(fsm.DoubtRevives)
	}
	if skipsLastChanges(j) {
		m := message.New("obstacle.too_new", "filter.min_age would leave the newest objects behind")
		all = append(all, newObstacle(fsm.DoubtTooNew, m))
	}
	if j.Proof != nil && j.Proof.Trial != nil {
		add(fsm.DoubtUndeleted)
	}
	return all
}

// ObstaclesOf returns the result of Readiness from a job's document.
func ObstaclesOf(j *client.Job) []client.Obstacle {
	if j.Final == nil {
		return nil
	}
	return j.Final.Obstacles
}

// Beyond returns the obstacles that a verdict, which may be nil, does not state itself.
func Beyond(v *client.Verdict, obstacles []client.Obstacle) []client.Obstacle {
	return slices.DeleteFunc(slices.Clone(obstacles), func(o client.Obstacle) bool { return v.Find(o.Code) != nil })
}

// Preparation returns the remedy for the obstacles of Readiness, or nil if there are none. It leaves
// conflicts to RemedyFor, which advises about them at any time.
func Preparation(s *fsm.State, j *fsm.Job) *Remedy {
	a := newAdvisor(s, j)
	for _, o := range Readiness(j, s.Children(j.ID)) {
		a.doubts = append(a.doubts, o.Code)
	}
	if a.doubts == nil {
		return nil
	}
	a.noObjects()
	a.lostACLs()
	if a.has(doubt.Denied) {
		a.add("a store denies requests that the last pass may need; when you have allowed them")
	}
	a.removals()
	a.users()
	a.bucketSettings()
	a.keptByOption()
	if a.has(fsm.DoubtTooNew) {
		a.add("to copy the newest objects too", "filter.min_age=off")
	}
	a.trials()
	if a.deletions > 0 || a.has(doubt.Emptied) {
		a.heldDeletions()
	}
	if a.problems == nil {
		return nil
	}
	a.Text = strings.Join(a.problems, "; ")
	return &a.Remedy
}

// hasErasedCurrent reports whether a key has failed with fsm.ErasedClass, in the job's pass or as a change.
func hasErasedCurrent(j *fsm.Job) bool {
	isErased := func(k fsm.FailingKey) bool { return k.Class == fsm.ErasedClass }
	return j.Classes[fsm.ErasedClass] > 0 || j.Watching() && slices.ContainsFunc(j.Watch.Queue.Failures, isErased)
}

// skipsLastChanges reports whether the job's cutover would be rejected with fsm.ErrCutoverMinAge. With a
// job that does not watch, the operator can wait until the objects are old enough.
func skipsLastChanges(j *fsm.Job) bool { return j.Watching() && j.HasRelativeMinAge() }

// usersProblem returns why the users cannot be installed, or "". An attempt surveys them again, so an
// earlier finding no longer counts once one has begun.
func usersProblem(j *fsm.Job) string {
	switch {
	case j.OpenAttempt() != nil:
		return j.UsersProblem()
	case j.Users == nil:
		return ""
	case j.CarriesUsers(), j.Users.Revives:
		return j.Users.Problem
	}
	return ""
}

func obstacleOf(code fsm.Doubt, f doubt.Facts) client.Obstacle {
	return newObstacle(code, doubt.Describe(code, f).Message)
}

// newObstacle is like obstacleOf, with a sentence that names the bucket or the option that is in the way.
func newObstacle(code fsm.Doubt, m *message.Message) client.Obstacle {
	return client.Obstacle{Code: code, Text: m.Text, Message: m}
}

func usersObstacle(problem string) client.Obstacle {
	return newObstacle(fsm.DoubtUsers, message.New("obstacle.users", "the users cannot be carried: %s", message.Stored(problem)))
}

func deniedObstacles(requests []string) (all []client.Obstacle) {
	for _, request := range requests {
		all = append(all, obstacleOf(doubt.Denied, doubt.Facts{Detail: request}))
	}
	return all
}

// undecidedObstacles returns an obstacle for each of the first buckets whose settings need a decision.
func undecidedObstacles(j *fsm.Job, children []*fsm.Job) (all []client.Obstacle) {
	spec := specOf(j).Buckets
	for _, part := range append([]*fsm.Job{j}, children...) {
		if part.Bucket == nil || part.Ends == nil || !isSelected(part) {
			continue
		}
		if q := leftbehind.OpenQuestion(spec, part.Bucket.Settings); q != nil && len(all) < maxUndecided {
			bucket, problem := part.Ends.Destination.BucketName(), message.Stored(q.Problem)
			m := message.New("obstacle.undecided", "the policy of bucket %s needs a decision: %s", bucket, problem)
			if q.GoingBack {
				m = message.New("obstacle.not_carried", "bucket %s needs a decision: %s", bucket, problem)
			}
			all = append(all, newObstacle(fsm.DoubtUndecided, m))
		}
	}
	return all
}

// isSelected reports whether a job or one of its buckets takes part in the current pass.
func isSelected(part *fsm.Job) bool { return part.Child == nil || part.Child.Listed() }
