package schedule

import "time"

var zones parseCache[string, *time.Location]

// In returns now in a job's time zone. It returns now unchanged if zone is empty or unknown to this
// version.
func In(now time.Time, zone string) time.Time {
	if zone == "" {
		return now
	}
	where := zones.of(zone, func(zone string) *time.Location {
		where, _ := loadZone(zone) // nil if the zone is unknown
		return where
	})
	if where == nil {
		return now
	}
	return now.In(where)
}

// MinuteOfWeek returns the minutes since Sunday 00:00 of In(now, zone), for fsm.RateAt.
func MinuteOfWeek(now time.Time, zone string) int {
	now = In(now, zone)
	return (int(now.Weekday())*24+now.Hour())*60 + now.Minute()
}
