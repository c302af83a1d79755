package page

import (
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// jobOptions holds the keys of a job's configuration that determine what its actions do.
type jobOptions struct {
	Source   struct{ URL string }   `json:"source"`
	Buckets  struct{ All bool }     `json:"buckets"`
	Delete   struct{ Mode string }  `json:"delete"`
	Move     struct{ Enabled bool } `json:"move"`
	Versions string                 `json:"versions"`
	Update   bool                   `json:"update"`
}

func (x *exchange) jobOptions(j *client.Job) (*jobOptions, error) {
	o := &jobOptions{}
	return o, x.get(jobPath(j.ID)+"/spec", o)
}

// repairable reports whether the job's objects can be selected by a list of keys.
func (o *jobOptions) repairable() bool {
	return !o.Buckets.All && o.Versions != fsm.VersionsAll && !strings.HasPrefix(o.Source.URL, "urllist:")
}

// passWarnings describes the changes that another pass makes besides copying new objects.
func (x *exchange) passWarnings(j *client.Job) (lines []string, err error) {
	o, err := x.jobOptions(j)
	if err != nil {
		return nil, err
	}
	if o.Delete.Mode == "apply" {
		lines = append(lines, x.t("This job deletes objects that exist only at the destination."))
	}
	if o.Move.Enabled {
		lines = append(lines, x.t("This job deletes each source object once its copy is proven."))
	}
	if j.Protected {
		lines = append(lines, x.t("Objects that were deleted from the destination since the cutover may be copied back from the source."))
	}
	return lines, nil
}
