package api

import (
	"encoding/json"

	"github.com/bucketbrigade/brigade/fsm"
)

// locations returns the URLs in a job's description, which has its secrets masked. They are empty if
// this node cannot read the configuration, so that one such job does not fail the whole list.
func (h *jobHandlers) locations(job *fsm.Job) (source, destination string) {
	description, err := h.jobs.Description(job)
	if err != nil {
		return "", ""
	}
	var sides struct{ Source, Destination struct{ URL string } }
	text, err := json.Marshal(description)
	if err != nil || json.Unmarshal(text, &sides) != nil {
		return "", ""
	}
	return sides.Source.URL, sides.Destination.URL
}
