package ctl

import (
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/render"
)

// reviewRows returns the rows of a job's status that link it with its checks, and that name late writes.
func reviewRows(j *client.Job) (rows [][2]string) {
	add := func(label, text string) { rows = append(rows, [2]string{label, text}) }
	if j.DerivedFrom != "" {
		add("for job", j.DerivedFrom)
	}
	if f := j.Findings; f != nil {
		lead := "job " + f.Check + " has found "
		if f.Wrong > 0 {
			text := lead + display.Plural(f.Wrong, "missing or different object", "missing or different objects")
			if j.Protected {
				text += "; unless applications have caused this since the cutover, run another pass"
			}
			add("check", text)
		}
		if f.Extra > 0 {
			add("check", lead+display.Plural(f.Extra, "object", "objects")+" only at the destination")
		}
	}
	g := migration.Guide(j, 0)
	if g.LateWriteAt != nil && j.Watch.Stage() != client.CutoverPreparing {
		latest := g.LateWriteAt.Format(time.RFC3339)
		if key := j.Watch.LateKey; key != "" {
			latest += " to " + display.Printable(key)
		}
		add("late write", "an application may still be writing to the source; the latest change came at "+latest)
	}
	if g.LateCopies != nil {
		add("late write", render.DoubtText(g.LateCopies))
	}
	return rows
}
