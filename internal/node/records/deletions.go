package records

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// Deletions returns up to limit objects of j.ToDelete, without the first after of them. An
// unavailable segment is an error, because the list must be complete to be reviewed.
func (rd *Reader) Deletions(ctx context.Context, j *fsm.Job, after int64, limit int) ([]client.Deletion, error) {
	full := errors.New("the page is full")
	found := []client.Deletion{}
	reader := audit.Reader{Get: rd.Peek}
	err := reader.Lines(ctx, audit.LinesFrom(j.ToDelete, after), audit.Decoding(func(r *record.Record) error {
		found = append(found, client.Deletion{ObjectKey: client.NewKey(r.RawKey()), Size: r.Size})
		if len(found) == limit {
			return full
		}
		return nil
	}))
	if err != nil && !errors.Is(err, full) {
		return nil, fmt.Errorf("read the deletions of job %s: %w", j.ID, err)
	}
	return found, nil
}
