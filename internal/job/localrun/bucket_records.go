package localrun

import "github.com/bucketbrigade/brigade/fsm"

// withBucketRecords returns a copy of j with the entries that the state has now. The leader's request to
// set up the bucket precedes the exchange with the record.
func (rn *Runner) withBucketRecords(j *fsm.Job) *fsm.Job {
	rn.engine.machine.Read(func(s *fsm.State) { j = s.WithBucketRecords(j) })
	return j
}

// bucketRecords implements plan.Survey.BucketRecords.
func (p *recordPreview) bucketRecords(name string) []fsm.Destination {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.view == nil { // Only restrict loads it.
		return nil
	}
	records := fsm.BucketRecords(p.view.Records, name)
	for _, d := range records {
		for i := range d.Writers {
			if p.rn.opts.Release { // The run may release less than the whole bucket, and then keeps its rules.
				d.Writers[i].Protected = 0
			}
		}
	}
	return records
}
