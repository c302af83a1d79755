package migration

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
)

// contenders advises a migration about the jobs that keep it from deleting its own copies.
func (a *advisor) contenders() {
	if a.has(fsm.DoubtContested) && a.job.IsMigration() {
		a.addContenders(a.findContenders(), a.state.Job)
	}
}

// addContenders adds the remedy for the given contenders. jobOf looks up a job by its ID.
func (a *advisor) addContenders(all []fsm.Contender, jobOf func(string) *fsm.Job) {
	var names, jobs, records []string
	working := false
	for _, c := range all {
		names = append(names, c.Job)
		switch {
		case c.Cause == fsm.ContestExpired:
			records = append(records, c.Destination)
		case c.Cause == fsm.ContestUnfinished && isWorking(jobOf(c.Job)):
			working = true
		default:
			jobs = append(jobs, c.Job)
		}
	}
	if names == nil { // They have finished or been removed since the pass.
		a.add("to delete the objects that the source no longer has")
		return
	}
	a.add("other jobs have the same destination, and may need objects that the source no longer has (" +
		strings.Join(distinct(names), ", ") + ")")
	if working {
		a.add("when those jobs have succeeded")
		return
	}
	a.add("to forget those jobs with their reports, and let this one delete their objects too")
	a.forget(distinct(jobs), distinct(records))
	a.expectDeletions()
}

// findContenders returns the contenders of the parts that have kept objects.
func (a *advisor) findContenders() (all []fsm.Contender) {
	for _, part := range a.parts {
		mayHaveKept := part.Counts.Contested > 0 || a.job.Watching() // Changes are not counted by part.
		if mayHaveKept && part.Ends != nil {
			all = append(all, a.state.Contenders(part)...)
		}
	}
	return all
}

// isWorking reports whether a job may still succeed without an operator.
func isWorking(j *fsm.Job) bool {
	return j.State == fsm.Pending || j.State == fsm.Running || j.RetryAt != 0
}

func distinct(ids []string) []string { return slices.Compact(slices.Sorted(slices.Values(ids))) }
