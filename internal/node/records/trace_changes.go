package records

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/internal/job/audit"
)

// maxTracedChanges is the number of a key's latest change records that one page of a trace includes.
const maxTracedChanges = 20

// searchChanges continues the search in the records of the changes since the pass began.
func (s *search) searchChanges(ctx context.Context, w jobView) error {
	if !s.watched {
		return nil
	}
	first := len(s.trace.Records)
	err := s.page.Lines(ctx, audit.LinesFrom(w.job.ChangeRecords, s.changes), func(line []byte) error {
		err := s.visit(line)
		if len(s.trace.Records) > first+maxTracedChanges {
			s.trace.Records = slices.Delete(s.trace.Records, first, first+1)
		}
		return err
	})
	s.changes = s.page.Next
	return err
}
