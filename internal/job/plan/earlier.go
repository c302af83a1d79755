package plan

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
)

// FollowPass makes the preview of an opened job rely on the stored job's last pass, as its next
// pass would. Objects that have not changed since then cost no requests.
func FollowPass(work *transfer.Job, stored *fsm.Job) {
	work.PreviewedDirs = protocol.EngineDirs(stored.SourceDirs)
	if stored.State != fsm.Succeeded || len(stored.Carried) > 0 {
		return
	}
	timeOf := func(nanos int64) time.Time {
		if nanos == 0 {
			return time.Time{}
		}
		return time.Unix(0, nanos)
	}
	start, end, wrote := stored.NextWindow()
	work.PrevStart, work.PrevEnd, work.PrevWrote = timeOf(start), timeOf(end), timeOf(wrote)
}
