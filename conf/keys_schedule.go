package conf

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/schedule"
)

// maxEvery is the longest allowed interval between two passes.
const maxEvery = 366 * 24 * time.Hour

const (
	everyAllowed = "a duration from 60s to 366d such as 90m, 24h or 7d, or never to stop repeating"
	cronAllowed  = `five fields (minute, hour, day of month, month, day of week), such as "0 2 * * *"`
	zoneAllowed  = "an IANA time zone name, such as Asia/Shanghai or UTC"
)

// scheduleKeys returns the keys that determine when a job runs its passes.
func scheduleKeys() []key {
	return []key{
		{path: "schedule"},
		scheduleKey("schedule.every", func(j *Job) *int64 { return &j.Schedule.Every }, value.interval,
			"schedule.cron", "schedule.zone", "schedule.until_settled"),
		scheduleKey("schedule.cron", func(j *Job) *string { return &j.Schedule.Cron }, value.crontab,
			"schedule.every", "schedule.until_settled"),
		scheduleKey("schedule.zone", func(j *Job) *string { return &j.Schedule.Zone }, value.zone),
		scheduleKey("schedule.until_settled", func(j *Job) *bool { return &j.Schedule.UntilSettled }, value.boolean,
			"schedule.every", "schedule.cron", "schedule.zone"),
	}
}

// scheduleKey returns a schedule key. When it is set by a flag, it clears the keys listed in
// replaces.
func scheduleKey[T any](path string, at func(*Job) *T, read func(value) (T, *problem), replaces ...string) key {
	return key{path: path, live: true, set: func(j *Job, v value) *problem {
		parsed, bad := read(v)
		if bad == nil {
			j.replaceSchedule(v, replaces...)
			*at(j) = parsed
		}
		return bad
	}}
}

func (v value) crontab() (string, *problem) {
	line, bad := v.scalar(cronAllowed)
	return clip.OneLine(line), cmp.Or(bad, crontabProblem(line, ""))
}

func (v value) zone() (string, *problem) {
	zone, bad := v.scalar(zoneAllowed)
	return zone, cmp.Or(bad, crontabProblem("0 0 * * *", zone))
}

// interval parses the interval between passes and returns it in nanoseconds, or 0 for "never".
func (v value) interval() (int64, *problem) {
	text, bad := v.scalar(everyAllowed)
	if bad != nil || text == "never" {
		return 0, bad
	}
	every, ok := ParseInterval(text)
	switch {
	case !ok:
		return 0, &problem{fmt.Sprintf("%.100q is not a valid interval", text), everyAllowed}
	case every < fsm.MinEvery:
		return 0, &problem{fmt.Sprintf("%.100q is too short: passes must start at least 1 minute apart", text), everyAllowed}
	case every > maxEvery:
		return 0, &problem{fmt.Sprintf("%.100q is too long", text), everyAllowed}
	}
	return int64(every), nil
}

// ParseInterval parses a duration such as 90m, 24h, 7d or 2w. ok is false if text is invalid.
func ParseInterval(text string) (every time.Duration, ok bool) {
	for unit, long := range map[string]time.Duration{"d": 24 * time.Hour, "w": 7 * 24 * time.Hour} {
		if digits, found := strings.CutSuffix(text, unit); found {
			n, err := strconv.ParseUint(digits, 10, 13)
			return time.Duration(n) * long, err == nil
		}
	}
	every, err := time.ParseDuration(text)
	return every, err == nil
}

// crontabProblem validates a cron expression and its time zone. It returns nil if both are valid.
func crontabProblem(line, zone string) *problem {
	_, err := schedule.Parse(line, zone)
	switch {
	case errors.Is(err, schedule.ErrZone):
		return &problem{fmt.Sprintf("%.100q is not a known time zone", zone), zoneAllowed}
	case errors.Is(err, schedule.ErrNever):
		return &problem{fmt.Sprintf("%.100q never matches a date", line), cronAllowed}
	case err != nil:
		return &problem{fmt.Sprintf("%.100q is not a valid cron expression", line), cronAllowed}
	}
	return nil
}

// replaceSchedule lets a flag override a different kind of schedule from a job file or stored job,
// by clearing the conflicting keys, which the argument others lists. Keys set by other flags are
// kept, so conflicting flags still cause an error.
func (j *Job) replaceSchedule(v value, others ...string) {
	if !v.flag {
		return
	}
	for _, key := range others {
		if at, written := j.written[key]; !written || strings.HasPrefix(at.origin, "flag ") {
			continue
		}
		if key == "schedule.zone" && j.hasTimetable() {
			continue
		}
		delete(j.written, key)
		switch key {
		case "schedule.every":
			j.Schedule.Every = 0
		case "schedule.cron":
			j.Schedule.Cron = ""
		case "schedule.zone":
			j.Schedule.Zone = ""
		case "schedule.until_settled":
			j.Schedule.UntilSettled = false
		}
	}
}

// hasTimetable reports whether one of the job's limits depends on the time of day.
func (j *Job) hasTimetable() bool {
	bandwidth, _ := fsm.ParseBandwidth(j.Limits.Bandwidth) // Both have been validated.
	requests, _ := fsm.ParseRequests(j.Limits.Requests)
	return len(bandwidth) > 1 || len(requests) > 1
}

// checkSchedule rejects conflicting schedule keys.
func (j *Job) checkSchedule() error {
	s := j.Schedule
	switch {
	case s.UntilSettled && (s.Every != 0 || s.Cron != ""):
		return j.Fail("schedule.until_settled", "cannot be combined with schedule.every or schedule.cron", "only one schedule")
	case s.Every != 0 && s.Cron != "":
		return j.Fail("schedule.cron", "cannot be combined with schedule.every", "only one schedule")
	}
	return nil
}

// ScheduleText returns the values of the schedule keys as they would appear in a job file.
func ScheduleText(s fsm.Schedule) (every, cron, zone string) {
	if s.Every > 0 {
		every = intervalText(time.Duration(s.Every))
	}
	return every, s.Cron, s.Zone
}

// intervalText formats d without trailing zero units, for example 24h instead of 24h0m0s.
func intervalText(d time.Duration) string {
	text := d.String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-2]
		}
	}
	return text
}

// Repeat converts another tool's incremental mode to schedule.every, and adds a note about it. The
// arguments are the name of the key that enables the mode, the name of the key that holds the
// interval in seconds, and a prefix for the note.
func (r *ForeignReader) Repeat(on, interval, as string) {
	seconds := min(max(r.Count(interval, 86400), int64(fsm.MinEvery/time.Second)), int64(maxEvery/time.Second))
	every := intervalText(time.Duration(seconds) * time.Second)
	r.Note(on, fmt.Sprintf("%sbrigade import runs a single pass unless you use --follow; a cluster starts the next pass %s after each one ends", as, every))
	r.Give("schedule.every", every, "", on, interval)
}
