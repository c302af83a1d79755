package metrics

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// move adds the job job-0008, which has moved two objects and left one.
func (b *bench) move() {
	id, now := "job-0008", b.now.UnixNano()
	b.do(fsm.RaiseLevel{Level: 3},
		fsm.SubmitJob{ID: id, Nonce: nonce(8), Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: now, Limits: fsm.JobLimits{Move: true}},
		fsm.StartPass{Job: id, Nonce: nonce(8), Pass: 1, At: now})
	b.settle(8, fsm.Counts{Listed: 3, Copied: 3, Moved: 2, Unmoved: 1, BytesFreed: 20}, nil)
}

func TestMoveMetrics(t *testing.T) {
	b := newBench(t)
	b.move()
	b.want(`brigade_job_move_objects_total{job_id="job-0008",outcome="moved"} 2`,
		`brigade_job_move_objects_total{job_id="job-0008",outcome="unmoved"} 1`, `brigade_job_freed_bytes_total{job_id="job-0008"} 20`)
}
