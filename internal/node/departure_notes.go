package node

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/bucketbrigade/brigade/scheduler"
)

// maxNamesInNote is the number of jobs or nodes that a note names.
const maxNamesInNote = 5

const mustRun = "must be running for the cluster to start"

// departureNotes returns the lines that tell an operator what the stop of the node self leaves behind. The
// function name returns a node's display name.
func departureNotes(before, after outlook, self string, name func(id string) string) []string {
	if !before.FromLeader && !after.FromLeader { // The cluster was already halted.
		return nil
	}
	d := departure{outlook: after, self: self, name: name}
	if !after.FromLeader { // Only a leader knows which nodes a job needs.
		d.Jobs = before.Jobs
	}
	if len(d.Staying) == 0 {
		return d.lastNodeNotes()
	}
	notes := d.separateDependentJobs()
	if d.missingVoters() > 0 {
		return append(notes, d.haltNote())
	}
	_, voted := before.Voters[self]
	return append(notes, d.continuationNotes(voted)...)
}

// signalWarning returns the warning of the node self if a signal is stopping it, and it halts jobs only
// because it keeps its vote. Otherwise it returns "".
func signalWarning(before, after outlook, self string) string {
	d := departure{outlook: after, self: self}
	d.Jobs = slices.DeleteFunc(slices.Clone(before.Jobs), func(p scheduler.Prospect) bool { return !after.continues(p) })
	if !before.FromLeader || len(d.Jobs) == 0 {
		return ""
	}
	_, votes := after.Voters[self]
	if !votes || d.missingVoters() <= 0 || !d.votesCouldMove() {
		return ""
	}
	return "this signal halts " + english.PluralWord(len(d.Jobs), "job ", "jobs ") + series(d.jobIDs()) +
		", because the node keeps its vote; to let the other nodes continue, start this node again and stop it with brigade node stop"
}

// departure is an Outlook for the node self.
type departure struct {
	outlook
	self string
	name func(id string) string
}

// lastNodeNotes describes a stop after which no permanent node runs.
func (d *departure) lastNodeNotes() (notes []string) {
	if len(d.Jobs) > 0 {
		notes = append(notes, jobsDo(d.jobIDs(), "waits", "wait")+" until the cluster is started again")
	}
	if d.onlyVoter() == d.self && len(d.Stopped) > 0 {
		notes = append(notes, "this node has the only vote, and "+mustRun)
	}
	return notes
}

// separateDependentJobs removes the jobs that no remaining node can run from Jobs. It describes those that
// this node could run.
func (d *departure) separateDependentJobs() (notes []string) {
	var withDirectory, other []string
	jobs := d.Jobs
	d.Jobs = nil
	for _, p := range jobs {
		switch {
		case len(d.nodesFor(p)) > 0:
			d.Jobs = append(d.Jobs, p)
		case p.DirectoryOn == d.self:
			withDirectory = append(withDirectory, p.Job)
		case p.RunsOn(d.self):
			other = append(other, p.Job)
		}
	}
	const remedy = " until you start this node again, because "
	if len(withDirectory) > 0 {
		reason := english.PluralWord(len(withDirectory), "its directory is here", "their directories are here")
		notes = append(notes, jobsDo(withDirectory, "waits", "wait")+remedy+reason)
	}
	if len(other) > 0 {
		reason := "no other running node can take " + english.PluralWord(len(other), "its", "their") + " tasks"
		notes = append(notes, jobsDo(other, "waits", "wait")+remedy+reason)
	}
	return notes
}

// missingVoters returns the number of voters that must start before a majority runs.
func (d *departure) missingVoters() int {
	if len(d.Voters) == 0 { // A node without the state does not know them, and is not one of them.
		return 0
	}
	return len(d.Voters)/2 + 1 - (len(d.Voters) - len(d.downVoters()))
}

// downVoters returns the IDs of the voters that do not keep running, which may include this node.
func (d *departure) downVoters() []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(d.Voters)), func(id string) bool { return d.Voters[id] })
}

// lostVoters returns the IDs of the voters that have crashed or are cut off.
func (d *departure) lostVoters() []string {
	return slices.DeleteFunc(d.downVoters(), func(id string) bool { return id == d.self || slices.Contains(d.Stopped, id) })
}

// votesCouldMove reports whether the nodes that stay outnumber the lost voters, which keep their votes.
func (d *departure) votesCouldMove() bool { return len(d.Staying) > len(d.lostVoters()) }

// haltNote describes a stop after which the remaining nodes have no quorum.
func (d *departure) haltNote() string {
	down := d.downVoters()
	toStart := english.WordSeries(d.names(down), "or")
	switch missing := d.missingVoters(); {
	case missing == len(down):
		toStart = english.WordSeries(d.names(down), "and")
	case missing > 1:
		toStart = fmt.Sprintf("%d of %s", missing, english.WordSeries(d.names(down), "and"))
	}
	note := "the cluster has no quorum until you start " + toStart
	if len(d.Jobs) > 0 {
		note = jobsDo(d.jobIDs(), "waits", "wait") + ", because " + note
	}
	if !d.votesCouldMove() {
		note += "; the votes cannot move, because " + english.WordSeries(d.names(d.lostVoters()), "and") + " did not stop cleanly"
	}
	return note
}

// continuationNotes describes a stop after which the cluster keeps its quorum. The parameter voted is true
// if this node was a voter when the stop began.
func (d *departure) continuationNotes(voted bool) (notes []string) {
	voter := d.onlyVoter()
	jobsByPlace, voterNamed := map[string][]string{}, false
	for _, p := range d.Jobs {
		if !p.Working {
			continue
		}
		nodes := d.nodesFor(p)
		place := series(d.names(nodes))
		if slices.Equal(nodes, []string{voter}) {
			place, voterNamed = place+" alone, which "+mustRun, true
		}
		jobsByPlace[place] = append(jobsByPlace[place], p.Job)
	}
	for _, place := range slices.Sorted(maps.Keys(jobsByPlace)) {
		notes = append(notes, jobsDo(jobsByPlace[place], "continues", "continue")+" on "+place)
	}
	isNews := voted || len(notes) > 0
	if voter != "" && isNews && !voterNamed {
		notes = append(notes, d.name(voter)+" has the only vote, and "+mustRun)
	}
	return notes
}

// onlyVoter returns the ID of the cluster's only voter, or "" if it has several.
func (d *departure) onlyVoter() string {
	if len(d.Voters) != 1 {
		return ""
	}
	return slices.Collect(maps.Keys(d.Voters))[0]
}

func (d *departure) jobIDs() (ids []string) {
	for _, p := range d.Jobs {
		ids = append(ids, p.Job)
	}
	return ids
}

// names returns the sorted names of nodes. This node comes first.
func (d *departure) names(ids []string) (names []string) {
	for _, id := range ids {
		if id != d.self {
			names = append(names, d.name(id))
		}
	}
	slices.Sort(names)
	if slices.Contains(ids, d.self) {
		return slices.Insert(names, 0, "this node")
	}
	return names
}

// jobsDo returns the start of a sentence about jobs, such as "jobs a and b wait".
func jobsDo(ids []string, singular, plural string) string {
	if len(ids) == 1 {
		return "job " + ids[0] + " " + singular
	}
	return "jobs " + series(ids) + " " + plural
}

// series joins up to maxNames names, and counts the rest.
func series(names []string) string {
	if len(names) <= maxNamesInNote {
		return english.WordSeries(names, "and")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamesInNote], ", "), len(names)-maxNamesInNote)
}
