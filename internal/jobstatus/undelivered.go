package jobstatus

import (
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// rejectionShownFor is how long a failed delivery needs attention if its recipient is not one of the
// cluster's. No later delivery may ever clear such a failure. Retries are more frequent than this.
const rejectionShownFor = time.Hour

// Undelivered returns the recipients whose notifications cannot be delivered. No notification can
// report that, so the status of jobs does. Without a sender, email is turned off and cannot fail.
func Undelivered(d *client.NoticeStatus, now time.Time) (failing []client.NoticeReceiver) {
	mailIsOff := slices.ContainsFunc(d.Settings, func(s client.Setting) bool {
		return s.Name == "mail.from" && s.Origin != "set"
	})
	for _, r := range d.Receivers {
		isOff := mailIsOff && strings.HasPrefix(r.Name, client.MailReceiver)
		if r.Problem == "" || isOff {
			continue
		}
		recent := r.ProblemAt != nil && now.Sub(*r.ProblemAt) < rejectionShownFor
		if r.Cluster || recent {
			failing = append(failing, r)
		}
	}
	return failing
}
