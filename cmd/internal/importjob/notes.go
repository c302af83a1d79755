package importjob

import (
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// idleNotes names what an import is given and does nothing with.
func idleNotes(j *conf.Job) (notes []conf.Note) {
	if j.Type == "list" && j.Filter.KeysFrom != "" {
		notes = append(notes, conf.Note{Key: "filter.keys_from", Text: "a job of type list prints the lines of this list, and does not ask the source whether it has them"})
	}
	if len(j.Notify.Mail) > 0 {
		notes = append(notes, conf.Note{Key: "notify.mail", Text: "has no effect on an import: only the nodes of a cluster send mail"})
	}
	if !j.Placement.Equal(fsm.Placement{}) {
		notes = append(notes, conf.Note{Key: "placement", Text: "has no effect on an import, which runs on this machine; ctl add honors it"})
	}
	if at, err := store.Parse(j.Destination.URL); err == nil && at.Options.Get("links") == "follow" {
		notes = append(notes, conf.Note{Key: "destination.url", Text: "links=follow has no effect on what is written; it belongs to the source"})
	}
	return notes
}
