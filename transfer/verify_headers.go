package transfer

import (
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxHeaderDiffs is the maximum number of differences listed in one reason.
const maxHeaderDiffs = 5

// headerDiffs describes the differences in modification time, headers and user metadata between two
// objects, or returns "" if there are none. It ignores metadata that the destination cannot store
// or that a copy adds.
func (job *Job) headerDiffs(src, dst *store.Object) string {
	return joinDiffs(append(job.timeDiffs(src, dst), job.metadataDiffs(src, dst)...))
}

func (job *Job) metadataDiffs(src, dst *store.Object) (found []string) {
	if job.Metadata && src.Meta != nil && dst.Meta != nil && job.Source.Abilities().Metadata && job.Destination.Abilities().Metadata {
		want := job.requestedFor(src).overlay(*src.Meta)
		if f, ok := job.Destination.(store.MetadataAdapter); ok {
			want, _ = f.Fit(want)
		}
		found = append(found, compare.HeaderDiffs(&want, dst.Meta)...)
		found = append(found, compare.UserMetadataDiffs(want.User, dst.Meta.User)...)
	}
	return found
}

func joinDiffs(found []string) string {
	if len(found) > maxHeaderDiffs {
		found = append(found[:maxHeaderDiffs], fmt.Sprintf("and %d more", len(found)-maxHeaderDiffs))
	}
	return strings.Join(found, "; ")
}

// timeDiffs compares the modification times of the content. A copy between object stores may have
// no recorded time, in which case the destination object only has to be newer than the source.
func (job *Job) timeDiffs(src, dst *store.Object) []string {
	want, recorded := compare.RecordedTime(src.Meta)
	unit := time.Nanosecond
	if !recorded {
		want, unit = src.ModTime, compare.UnitOf(job.Source)
	}
	have, told := compare.RecordedTime(dst.Meta)
	exact := job.Destination.Abilities().KeepsModTime()
	if exact {
		have, told = dst.ModTime, true
	}
	switch {
	case want.IsZero():
		return nil
	case told && !job.copiedTime(dst, want, unit) && (exact || !compare.SameDigits(have, want)):
		// other tools may truncate the time
		return []string{fmt.Sprintf("modification time is %s at the source, %s at the destination", timeText(want), timeText(have))}
	case told:
		return nil
	case recorded || job.Source.Abilities().KeepsModTime():
		return []string{"the destination object has no recorded modification time"}
	case dst.ModTime.Before(src.ModTime.Add(job.Skew - clockSlack)):
		return []string{fmt.Sprintf("the source was modified at %s, after the destination object was written", timeText(src.ModTime))}
	}
	return nil
}

func timeText(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
