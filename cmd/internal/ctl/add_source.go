package ctl

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// confirmSource asks before a job is submitted whose source bucket does not exist. Without a person to
// ask, the bucket is not checked.
func (a *app) confirmSource(ctx context.Context, c *client.Client, d *preparedJob) error {
	bucket := d.sides.Source.At.Bucket
	if bucket == "" || !a.Attended || !a.Interactive() {
		return nil
	}
	var p *client.Preview
	err := d.send(func(text []byte) (err error) {
		p, err = c.PreviewSource(ctx, text)
		return err
	})
	if err != nil || !p.SourceMissing {
		return err
	}
	if !a.Confirm(fmt.Sprintf("The source bucket %q does not exist, so the job cannot start.\nSubmit %s anyway?", bucket, p.ID)) {
		return exitcode.FatalError(errors.New(p.ID + " was not submitted"))
	}
	return nil
}
