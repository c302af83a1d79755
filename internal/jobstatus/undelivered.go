package jobstatus

import (
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// rejectionShownFor is how long a failed delivery needs attention if its recipient is not one of the
// cluster's. No later delivery may ever clear such a failure. Retries are more frequent than this.
const rejectionShownFor = time.Hour

// Undelivered returns the recipients whose notifications cannot be delivered. No notification can
// report that, so the status of jobs does.
func Undelivered(d *client.NoticeStatus, now time.Time) (failing []client.NoticeReceiver) {
	for _, r := range d.Receivers {
		if r.Problem == "" {
			continue
		}
		recent := r.ProblemAt != nil && now.Sub(*r.ProblemAt) < rejectionShownFor
		if r.Cluster || recent {
			failing = append(failing, r)
		}
	}
	return failing
}
