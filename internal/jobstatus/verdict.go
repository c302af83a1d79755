package jobstatus

import (
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
)

// Verdict returns the API document for a job's verdict.
func Verdict(j *fsm.Job) *client.Verdict {
	v := j.Verdict()
	d := &client.Verdict{Proven: v.Proven()}
	if p := v.Proof; p != nil {
		d.ComparedAt = new(time.Unix(0, p.Began).UTC())
		if p.Ends != nil {
			d.Source = new(Location(&p.Ends.Source))
		}
		if p.Ends != nil && p.Ends.Destination.Server != "" {
			d.Destination = new(Location(&p.Ends.Destination))
		}
	}
	for _, code := range v.Doubts {
		d.Reasons = append(d.Reasons, doubt.Describe(code, doubt.Facts{Job: j}))
	}
	d.Notes = notesOf(j)
	return d
}

// notesOf returns the notes of a job's verdict. Only a migration's source is going to be switched off, so
// other jobs get no notes about that.
func notesOf(j *fsm.Job) (all []client.Doubt) {
	for _, note := range j.Notes() {
		isReplaced := j.IsMigration() || note.Code == fsm.DoubtLateCopies // That note implies a cutover.
		if doubt.Of(note.Code).Subject == doubt.Source && !isReplaced {
			continue
		}
		losses := cmdline.New("ctl report", j.Root()).With("--lost")
		all = append(all, doubt.Describe(note.Code, doubt.Facts{Job: j, Count: note.Count, Detail: losses.String()}))
	}
	return all
}

// Location returns the API document for a location.
func Location(l *fsm.Location) client.Location {
	return client.Location{Server: strings.TrimSpace(l.Server), Path: strings.ToValidUTF8(string(l.Path), "\uFFFD"), Machine: l.Machine}
}
