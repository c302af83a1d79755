package properties

import (
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// RecordedSourceTime returns the time in the metadata of src, unless the job ignores it.
func (r *Rules) RecordedSourceTime(src *store.Object) (time.Time, bool) {
	if r.Keep.UploadTime && r.Destination.Abilities().KeepsModTime() {
		return time.Time{}, false
	}
	return compare.RecordedTime(src.Meta)
}

// ContentTime returns the modification time that a copy of src gets, and its precision.
func (r *Rules) ContentTime(src *store.Object) (at time.Time, unit time.Duration) {
	if at, recorded := r.RecordedSourceTime(src); recorded {
		return at, time.Nanosecond
	}
	return src.ModTime, compare.UnitOf(r.Source)
}

// CopiedTime reports whether dst has the modification time that a copy would have set, which is the
// file's time on a file system and the time in the metadata elsewhere. unit is the precision of
// want.
func (r *Rules) CopiedTime(dst *store.Object, want time.Time, unit time.Duration) bool {
	if r.Destination.Abilities().KeepsModTime() {
		return compare.HasTime(r.Destination, dst, want, unit)
	}
	have, ok := compare.RecordedTime(dst.Meta)
	return ok && compare.SameTime(have, want, unit)
}

// FormatTime formats t as decimal seconds since the Unix epoch, with up to nine fractional digits
// and no needless zeros.
func FormatTime(t time.Time) string {
	sec, nanos, sign := t.Unix(), int64(t.Nanosecond()), ""
	if sec < 0 {
		sign = "-"
		sec = -sec
		if nanos > 0 {
			sec, nanos = sec-1, int64(time.Second)-nanos
		}
	}
	text := sign + strconv.FormatInt(sec, 10)
	if nanos == 0 && sec >= compare.FarSeconds {
		return text + ".0" // a whole number would be read as milliseconds
	}
	if nanos == 0 {
		return text
	}
	frac := strconv.FormatInt(int64(time.Second)+nanos, 10)[1:]
	return text + "." + strings.TrimRight(frac, "0")
}
