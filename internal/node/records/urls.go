package records

import (
	"context"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// FailedURLs implements api.Inquiries.
func (rd *Reader) FailedURLs(ctx context.Context, j *fsm.Job, from string, limit int) (*client.URLList, error) {
	list := &client.URLList{Lines: []string{}}
	p := rd.newPage(limit)
	var err error
	list.Continue, err = rd.readPage(ctx, p, j, from, stageRetry, audit.Decoding(func(r *record.Record) error {
		if r.Origin != "" || r.Class == record.ClassInvalidLine {
			list.Lines = append(list.Lines, audit.URLListLine(r))
		}
		return nil
	}), nil)
	list.Missing = rd.describeMissing(ctx, p.missing)
	return list, err
}

// FirstDeadLinks implements api.Inquiries.
func (rd *Reader) FirstDeadLinks(ctx context.Context, j *fsm.Job) ([]client.KeyError, error) {
	return audit.FirstErrors(ctx, rd.Spool, j.DeadLinks)
}
