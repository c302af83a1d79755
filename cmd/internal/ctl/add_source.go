package ctl

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// confirmSource asks before a job is submitted whose source bucket does not exist. Without a person to
// ask, the bucket is not checked.
func (a *app) confirmSource(ctx context.Context, cmd *cobra.Command, c *client.Client, d *preparedJob) error {
	bucket := d.sides.Source.At.Bucket
	if bucket == "" || !a.Interactive() || term.WantsJSON(cmd) {
		return nil
	}
	p, err := c.PreviewSource(ctx, d.text)
	if err != nil || !p.SourceMissing { // A script would not fail here, so neither does a terminal.
		return nil
	}
	const question = "The source bucket %q does not exist, so the job cannot start.\nSubmit %s anyway?"
	return a.RequireYes(fmt.Sprintf(question, bucket, p.ID), exitcode.FatalError(errors.New(p.ID+" was not submitted")))
}
