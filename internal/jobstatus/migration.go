package jobstatus

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
)

// AddMigration sets the fields Final and Remedy of the document of a cluster's job.
func AddMigration(d *client.Job, s *fsm.State, j *fsm.Job) {
	r := migration.RemedyFor(s, j)
	if r == nil && j.Rests() && j.AwaitsPause() {
		r = migration.Preparation(s, j)
	}
	if r != nil {
		d.Remedy = &client.Remedy{Text: r.Text}
		for _, command := range clusterCommands(r, j) {
			d.Remedy.Commands = append(d.Remedy.Commands, command.String())
		}
	}
	migrates := j.IsMigration() || j.OpenAttempt() != nil
	if j.Parent != "" || !migrates {
		return
	}
	step := migration.Next(j)
	d.Final = cmp.Or(migration.Outlook(j, s.Children(j.ID)), &client.Final{})
	d.Final.Step, d.Final.Obstacles = string(step), migration.Readiness(j, s.Children(j.ID))
	if j.NeedsCheck() {
		d.Final.Check = fsm.CheckID(j.ID)
	}
	if !j.Limits.Watch.Enabled() {
		d.Final.Cutover = finalCutover(j.Cutover(), j.OpenAttempt(), step, d.Verdict)
	}
}

// Obstacles returns the obstacles of a migration. buckets is the result of BucketsOf.
func Obstacles(j *fsm.Job, buckets []BucketJob) []client.Obstacle {
	return migration.Readiness(j, childrenOf(buckets))
}

// clusterCommands returns the commands that apply a remedy to a cluster's job, and run the job again.
func clusterCommands(r *migration.Remedy, j *fsm.Job) []cmdline.Command {
	var spec fsm.Spec
	_ = json.Unmarshal(j.Spec, &spec) // The state holds only valid specs.
	commands, set := r.Commands, r.Assignments()
	if r.Release && spec.Migration.KeepNewer {
		set = append(slices.Clip(set), "migration.keep_newer=false")
	}
	if set != nil {
		edit := cmdline.New("ctl edit", j.ID)
		for _, assignment := range set {
			edit = edit.With("--set", assignment)
		}
		if j.State == fsm.Paused { // Otherwise the job would pause again for the same reason.
			commands = append([]cmdline.Command{edit}, commands...)
		} else {
			commands = append(commands, edit)
		}
	}
	switch {
	case j.OpenAttempt() != nil || j.Completed():
		return append(commands, cmdline.New("ctl cutover", j.ID).With("--step", client.StepStopped))
	case j.Watching() && (set != nil || j.Cutover().Ready != 0): // An edit or an abort starts a pass.
		return commands
	}
	return append(commands, cmdline.New("ctl run", j.ID))
}
