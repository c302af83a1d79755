package plan

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// passCounts holds the counts that a pass would have for the source's keys.
type passCounts struct{ fsm.Counts }

func (c *passCounts) visit(k transfer.Preview) {
	if k.Action == "extra" {
		return
	}
	c.Listed++
	switch {
	case k.Refused || k.Fails:
		c.Failed++
	case k.Action == "skip":
		c.Skipped++
	case k.Action != "filter":
		c.Copied++
	case k.Unreadable != nil:
		c.Vanished++
		c.DeadLinks++
	case reasoncode.IsNotAtSource(k.Reason):
		c.Vanished++
	case k.Reason == record.ReasonConflict:
		c.Filtered++
		c.Conflicts++
	case k.Reason == transfer.KeptNewer:
		c.Filtered++
		c.Kept++
	default:
		c.Filtered++
	}
}

// guards returns the reasons why the job would not reach its goal after the pass that f describes. It
// asks the rules that judge a real pass. Deletions.decide does the same for the limits on deletions.
func (s *Survey) guards(f *forecaster) (guards []client.Doubt, err error) {
	if f.pass.Failed > 0 || f.FailingBuckets() > 0 {
		return nil, nil // The plan names these failures, which come before any guard.
	}
	j, err := s.jobAfterPass(f.pass.Counts)
	if err != nil {
		return nil, err
	}
	if reason := j.ForeseenFailure(); reason != "" {
		return []client.Doubt{{Code: fsm.DoubtFailed, Text: reason}}, nil
	}
	add := func(code fsm.Doubt) { guards = append(guards, doubt.Describe(code, doubt.Facts{Job: j})) }
	if j.SourceMayBeMistyped() {
		add(fsm.DoubtNoObjects)
	}
	if j.FiltersMayBeMistyped() {
		add(fsm.DoubtNothingSelected)
	}
	for _, code := range j.Verdict().Doubts {
		// The objects that a check counts as copied are differences, or have yet to be compared.
		if code == fsm.DoubtNothingCompared && j.Counts.Copied == 0 {
			add(code)
		}
	}
	return guards, nil
}

// jobAfterPass returns the state that the job would have after a pass with the given counts.
func (s *Survey) jobAfterPass(counts fsm.Counts) (*fsm.Job, error) {
	spec := s.spec()
	encoded, err := job.EncodeSpec(spec)
	if err != nil {
		return nil, err
	}
	j := &fsm.Job{
		ID: spec.ID, Type: spec.Type, Spec: encoded, Limits: job.LimitsOf(spec),
		State: fsm.Succeeded, Counts: counts, Ends: s.ends,
	}
	if stored := s.stored(spec); stored != nil {
		j.PrevListed = max(stored.PrevListed, stored.Counts.Listed)
		j.Totals, j.FollowsSwitch, j.SourceDirs = stored.Totals, stored.FollowsSwitch, stored.SourceDirs
	}
	return j, nil
}
