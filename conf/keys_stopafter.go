package conf

import (
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/schedule"
)

// stopKeys returns the keys for a job's time window and its stop_after limits.
func stopKeys() []key {
	return []key{
		markLive(fieldKey("window", func(j *Job) *string { return &j.Window }, orOff(value.window))),
		{path: "stop_after"},
		markLive(fieldKey("stop_after.bytes", func(j *Job) *int64 { return &j.StopAfter.Bytes }, orOff(sizeFrom(1)))),
		markLive(fieldKey("stop_after.objects", func(j *Job) *int64 { return &j.StopAfter.Objects }, orOff(intRange[int64](1, 1<<53)))),
		markLive(fieldKey("stop_after.duration", func(j *Job) *int64 { return &j.StopAfter.Duration }, orOff(durationFrom(time.Second)))),
	}
}

// orOff wraps read so that "off" is parsed as the zero value.
func orOff[T any](read func(value) (T, *problem)) func(value) (T, *problem) {
	return func(v value) (got T, bad *problem) {
		if v.kind == scalar && strings.EqualFold(v.text, "off") {
			return got, nil
		}
		if got, bad = read(v); bad != nil {
			bad.allowed += "; or off"
		}
		return got, bad
	}
}

func (v value) window() (string, *problem) {
	const allowed = `days or hours followed by a time zone, such as "22:00-06:00 UTC" or "Mon-Fri 22:00-06:00; Sat,Sun Asia/Shanghai"`
	return parseScalar(v, allowed, func(text string) (string, error) {
		_, err := schedule.ParseWindow(text)
		return clip.OneLine(text), err
	})
}

// durationFrom returns a parser for durations from shortest to maxEvery, in nanoseconds.
func durationFrom(shortest time.Duration) func(value) (int64, *problem) {
	return func(v value) (int64, *problem) {
		return parseScalar(v, "a duration from "+shortest.String()+" to 366d, such as 90m, 8h or 7d", func(text string) (int64, error) {
			d, ok := ParseInterval(text)
			if !ok || d < shortest || d > maxEvery {
				return 0, fmt.Errorf("%.100q is not a valid duration", text)
			}
			return int64(d), nil
		})
	}
}

// checkStopAfter rejects byte and object limits on jobs that copy nothing and so would never reach
// them.
func (j *Job) checkStopAfter() error {
	if j.Type == fsm.TypeCopy || !j.StopAfter.Metered() {
		return nil
	}
	key := "stop_after.bytes"
	if j.StopAfter.Bytes == 0 {
		key = "stop_after.objects"
	}
	return j.Fail(key, "limits the amount copied, but a job of type "+j.Type+" copies nothing", "stop_after.duration, or off")
}

// StopAfterText returns the size and duration limits of stop_after as they would appear in a job
// file. An unset limit is returned as "".
func StopAfterText(s fsm.StopAfter) (bytes, duration string) {
	if s.Bytes > 0 {
		bytes = SizeText(s.Bytes)
	}
	if s.Duration > 0 {
		duration = intervalText(time.Duration(s.Duration))
	}
	return bytes, duration
}
