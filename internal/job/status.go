package job

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/scheduler"
)

// OutageText describes store outages, such as "destination has been unavailable since 14:03:12
// (connection refused)".
func OutageText(outages []scheduler.Outage) string {
	texts := make([]string, len(outages))
	for i, o := range outages {
		texts[i] = UnavailableText(o.Side, o.Since, o.Reason) + BucketsText(o.Buckets)
	}
	return strings.Join(texts, ", ")
}

// BucketsText returns a suffix that names the first buckets that an outage affects, or "" if there are none.
func BucketsText(buckets []string) string {
	if len(buckets) == 0 {
		return ""
	}
	shown := buckets[:min(len(buckets), fsm.MaxCauseItems)]
	text := " for " + display.Plural(int64(len(buckets)), "bucket", "buckets") + ": " + strings.Join(shown, ", ")
	if len(shown) < len(buckets) {
		text += ", …"
	}
	return display.Printable(text)
}

// UnavailableText describes one store outage. The time includes the date if it is more than 12
// hours ago.
func UnavailableText(side string, since time.Time, reason string) string {
	side = cmp.Or(side, "a store")
	since = since.Local()
	layout := time.TimeOnly
	if time.Since(since) > 12*time.Hour {
		layout = time.DateTime
	}
	return fmt.Sprintf("%s has been unavailable since %s (%s)", side, since.Format(layout), display.Printable(reason))
}

// FoundNothing reports whether a job failed because the source has none of the objects in its list;
// see fsm.Job.FoundNothing. This is the only way for a job to fail without a failed object or key
// range.
func FoundNothing(j *client.Job) bool {
	o := j.Objects
	return j.State == fsm.Failed && o.Vanished > 0 && o.Vanished == o.Found && j.Tasks.Failed == 0
}
