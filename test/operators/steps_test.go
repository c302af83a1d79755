//go:build integration

package operators

import (
	"slices"
	"strings"
	"time"
)

// steps holds everything that can happen to a job, or to its source or destination.
var steps = map[string]func(*sequence, *job){
	"write":    (*sequence).writeSource,
	"revert":   (*sequence).revertSource,
	"delete":   (*sequence).deleteSource,
	"scribble": (*sequence).writeDestination,
	"erase":    (*sequence).deleteDestination,
	"empty":    (*sequence).emptyDestination,

	"edit":     (*sequence).editAnyKey,
	"move":     func(s *sequence, j *job) { s.edit(j, "destination.url", "") },
	"plan":     func(s *sequence, j *job) { s.edit(j, "delete.mode", "plan") },
	"pause":    func(s *sequence, j *job) { s.pause(j) },
	"continue": func(s *sequence, j *job) { s.command("continue", j, s.node.api.Continue) },
	"run":      func(s *sequence, j *job) { s.command("run", j, s.node.api.Run) },
	"begin":    (*sequence).begin,
	"retry":    func(s *sequence, j *job) { s.command("retry", j, s.node.api.Retry) },
	"redo":     func(s *sequence, j *job) { s.redo(j, false) },
	"cancel":   (*sequence).cancel,
	"remove":   (*sequence).remove,
	"repoint":  (*sequence).repoint,
	"verify":   (*sequence).verify,
	"repair":   (*sequence).repair,
	"rerun":    (*sequence).runOthers,
	"approve":  (*sequence).approve,
	"kill":     (*sequence).kill,

	"wait":     (*sequence).cutoverWait,
	"stopped":  (*sequence).cutoverStopped,
	"switched": (*sequence).cutoverSwitched,
	"abort":    (*sequence).cutoverAbort,

	"look":  (*sequence).look,
	"exit":  (*sequence).watchStatus,
	"sleep": func(*sequence, *job) { time.Sleep(bindTime + 100*time.Millisecond) },
}

// stories holds the runs of steps of which sequences are made. With independent steps, few sequences
// would get as far as a repair or a finished cutover.
var stories = []string{
	"write write delete look exit",
	"write scribble revert run look exit",
	"scribble scribble revert revert look stopped",
	"delete delete sleep run look approve look",
	"plan delete delete sleep look run look approve delete look",
	"edit look exit",
	"edit edit write run look exit",
	"edit sleep look write delete scribble run look",
	"write write write begin pause edit write continue look exit",
	"empty begin edit look exit",
	"empty begin scribble scribble scribble look",
	"redo pause write edit continue look exit",
	"write write begin kill write look exit",
	"erase retry look",
	"verify edit look",
	"verify move look exit",
	"erase scribble verify repair look",
	"erase scribble verify repoint repair run look",
	"repoint move look verify",
	"cancel rerun remove",
	"remove scribble rerun",
	"look empty stopped",
	"look erase scribble write stopped",
	"wait write stopped scribble scribble erase switched look rerun exit",
	"stopped scribble scribble switched remove write rerun",
	"stopped erase erase switched run look",
	"stopped write stopped abort write look",
	"stopped switched write wait stopped",
	"stopped scribble edit redo look",
}

// plannedStep is a step for the job in one of the sequence's slots.
type plannedStep struct {
	name string
	slot int
}

// plan draws the sequence's steps. It drops some steps of each story, and inserts arbitrary ones.
func (s *sequence) plan() (plan []plannedStep) {
	anyStep := strings.Fields(strings.Join(stories, " "))
	slots := 2 + s.rand.IntN(2)
	for range 4 {
		slot := s.rand.IntN(slots)
		for _, name := range slices.Insert(strings.Fields(pick(s, stories)), 0, "look") {
			if s.chance(90) {
				plan = append(plan, plannedStep{name, slot})
			}
			if s.chance(10) {
				plan = append(plan, plannedStep{pick(s, anyStep), s.rand.IntN(slots)})
			}
		}
	}
	return plan
}
