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

// whyNoRepair returns the reason why the job cannot be repaired, and what to do instead. Its text is
// empty if the job can be repaired.
//
//nolint:lll // Each message must be one literal, which is the key of its translation.
func (o *jobOptions) whyNoRepair(j *client.Job) phrase {
	copiesHistories := o.Versions == fsm.VersionsAll && !isDirectory(o.Source.URL)
	switch {
	case j.DerivedFrom != "":
		return say("This job is itself a repair. To repair more objects, use the Verify tab of the original job.")
	case j.Protected || j.Watch.Stage() != "":
		return say("Repair is not available once a cutover has begun, because applications may have written to the destination. Inspect each difference, and replace by hand only the objects that are wrong.")
	case o.Buckets.All || copiesHistories || strings.HasPrefix(o.Source.URL, "urllist:"):
		return say("Repair is not available for a job that copies all buckets, all versions or a URL list. To copy missing objects, run another pass. To replace a different object, first save and delete it at the destination, with all its versions if the job copies versions.")
	}
	return phrase{}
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
