package compare

import (
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Times are compared at the precision that each store supports. That precision cannot be inferred
// from the digits of a time: on a file system with nanosecond timestamps, 10:00:00 differs from
// 10:00:00.9.

// CoarsestTime is the coarsest timestamp precision that is supported, that of FAT.
const CoarsestTime = 2 * time.Second

// UnitOf returns the precision of the modification times that a store reports consistently in both
// listings and responses.
func UnitOf(s interface{ Abilities() store.Capabilities }) time.Duration {
	return max(s.Abilities().ModTimeUnit, 1)
}

// HasTime reports whether the ModTime of o equals want, allowing for how the store s rounds or
// clamps times.
func HasTime(s store.Source, o *store.Object, want time.Time, unit time.Duration) bool {
	if !o.Written.IsZero() {
		// A ctime cannot be set, so its digits show the precision of the file system. This also
		// works on read-only file systems, and on others that are mounted below the root.
		unit = max(unit, min(StepOf(o.ModTime), StepOf(o.Written)))
	}
	if SameTime(want, o.ModTime, unit) {
		return true
	}
	keeper, ok := s.(store.TimeKeeper)
	if !ok || store.UsualTime(want) && want.Sub(o.ModTime).Abs() > CoarsestTime {
		return false
	}
	return keeper.KeptTime(want).Equal(o.ModTime)
}

// SameTime reports whether a and b are equal when truncated to unit.
func SameTime(a, b time.Time, unit time.Duration) bool {
	return a.Truncate(unit).Equal(b.Truncate(unit))
}

// SameDigits reports whether two times are equal at the precision of the less precise one. They may
// then be the same time, truncated by another tool, or two different times within one second.
func SameDigits(a, b time.Time) bool { return SameTime(a, b, max(StepOf(a), StepOf(b))) }

// StepOf returns the coarsest precision that represents t exactly, out of 1s, 1ms, 1µs, 100ns and
// 1ns.
func StepOf(t time.Time) time.Duration {
	for _, step := range []time.Duration{time.Second, time.Millisecond, time.Microsecond, 100} {
		if t.Nanosecond()%int(step) == 0 {
			return step
		}
	}
	return time.Nanosecond
}

// RecordedTime returns the modification time recorded in user metadata, if there is one.
func RecordedTime(meta *store.Metadata) (time.Time, bool) {
	at, key := RecordedTimeAndKey(meta)
	return at, key != ""
}

// b2TimeKey is the user metadata key in which Backblaze's tools and rclone's b2 backend record the time,
// in Unix milliseconds (timeKey in backend/b2/b2.go of https://github.com/rclone/rclone).
const b2TimeKey = "src_last_modified_millis"

// RecordedTimeAndKey is like RecordedTime, but returns the key that holds the time, or "".
func RecordedTimeAndKey(meta *store.Metadata) (at time.Time, key string) {
	if meta == nil {
		return time.Time{}, ""
	}
	if at, ok := ParseTime(meta.User[store.MTimeKey]); ok {
		return at, store.MTimeKey
	}
	text := meta.User[b2TimeKey]
	if text == "" {
		return time.Time{}, ""
	}
	millis, err := strconv.ParseInt(text, 10, 64)
	if err != nil || millis/1000 >= maxSeconds || millis/1000 <= -maxSeconds {
		return time.Time{}, ""
	}
	return time.UnixMilli(millis).UTC(), b2TimeKey
}

const (
	// FarSeconds is the magnitude from which ParseTime takes a whole number for a unit finer than
	// seconds. It is the year 5138 in seconds, or 1973 in milliseconds.
	FarSeconds = 1e11
	maxSeconds = 1e12 // the year 33658; the last date of NTFS is in 30828
)

// ParseTime parses decimal seconds since the Unix epoch, to nanosecond precision and without
// floating-point rounding.
func ParseTime(text string) (time.Time, bool) {
	if text == "" { // most objects have no recorded time, and a parse error is costly
		return time.Time{}, false
	}
	whole, frac, _ := strings.Cut(text, ".")
	sec, err := strconv.ParseInt(whole, 10, 64)
	if err != nil || len(frac) > 18 {
		return time.Time{}, false
	}
	// A fraction marks the number as seconds, up to a limit that covers the dates of NTFS.
	farSeconds := frac != "" && sec > -maxSeconds && sec < maxSeconds
	if t, ok := fineTime(sec); ok && !farSeconds {
		return t, frac == ""
	}
	nanos := int64(0)
	if frac != "" {
		frac = (frac + "000000000")[:9]
		if nanos, err = strconv.ParseInt(frac, 10, 64); err != nil || nanos < 0 {
			return time.Time{}, false
		}
	}
	if strings.HasPrefix(whole, "-") {
		nanos = -nanos
	}
	return time.Unix(sec, nanos).UTC(), true
}

// fineTime interprets n as milliseconds, microseconds or nanoseconds, as some tools write, if it is
// too large to be seconds. Read as seconds, such a value would be thousands of years in the future.
func fineTime(n int64) (time.Time, bool) {
	switch size := max(n, -n); {
	case size >= FarSeconds*1e6 || size < 0:
		return time.Unix(0, n).UTC(), true
	case size >= FarSeconds*1e3:
		return time.UnixMicro(n).UTC(), true
	case size >= FarSeconds:
		return time.UnixMilli(n).UTC(), true
	}
	return time.Time{}, false
}
