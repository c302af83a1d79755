package bucketsetup

import (
	"context"
	"encoding/hex"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/conditional"
)

// probeConditions sets state.Conditions before the first pass of a migration between buckets. Later
// passes keep the findings, so neither a rerun nor the pause pays for them.
func (s *setup) probeConditions(ctx context.Context) {
	switch {
	case !s.awaitsCutover(), s.Source.At.Bucket == "":
		return
	case s.Job.Pass > 0, s.state.Conditions != fsm.Conditions{}:
		return
	case !conditional.MayBeLost(s.Source.Store, s.Destination.Store):
		return
	}
	probe := conditional.Probe{
		Source: s.Source.Store.Abilities(), Store: s.Destination.Store, Nonce: hex.EncodeToString(s.Job.Nonce),
		Retry: func(ctx context.Context, operation func() error) error {
			return s.retry(ctx, &s.Destination, operation)
		},
	}
	run := func() fsm.Conditions {
		found, err := probe.Run(ctx)
		if err != nil {
			s.Warn(s.Destination.WrapError(err).Error())
		}
		return found
	}
	if s.Job.Parent == "" {
		s.state.Conditions = run()
	} else {
		s.state.Conditions = s.Probes.Find(s.Job.Parent+" to "+s.Destination.At.Endpoint(), run)
	}
}
