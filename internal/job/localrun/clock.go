package localrun

import (
	"time"

	"github.com/bucketbrigade/brigade/internal/schedule"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// zonedClock is the system's clock in the time zone of Options.Zone. A leader reads the timetables of a job
// without a schedule in the zone of its clock.
type zonedClock struct {
	protocol.SystemClock
	zone string
}

// Now implements protocol.Clock.
func (c zonedClock) Now() time.Time { return schedule.In(time.Now(), c.zone) }
