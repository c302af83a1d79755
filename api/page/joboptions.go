package page

import (
	"slices"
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
		return say("Repair is not available once a cutover has begun, because applications may have written to the destination. Run a pass instead, which copies what is missing and keeps what applications have written. If objects still differ, replace by hand only those that are wrong.")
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
	switch {
	case o.Delete.Mode != "apply":
	case j.Protected && x.isFullyProtected(j):
		lines = append(lines, x.t("The pass deletes nothing that the cutover protects, and keeps what applications have written there."))
	case j.Protected:
		lines = append(lines, x.t("This job deletes objects that exist only at the destination, unless a cutover protects them."))
	default:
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

// isFullyProtected reports whether a cutover is known to protect every location that j has written to.
func (x *exchange) isFullyProtected(j *client.Job) (protected bool) {
	var all client.DestinationList
	if x.get("/v1/destinations", &all) != nil {
		return false
	}
	for _, d := range all.Destinations {
		for _, w := range d.Writers {
			root, _, _ := strings.Cut(w.Job, fsm.ChildSeparator)
			switch {
			case root != j.ID, w.Former:
			case d.ProtectedSince == nil, w.Only != "":
				return false
			case len(d.Released) > 0, slices.Contains(d.ReleasedJobs, j.ID):
				return false
			default:
				protected = true
			}
		}
	}
	return protected
}
