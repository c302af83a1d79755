package ctl

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/exitcode"
	"github.com/bucketbrigade/brigade/internal/job"
)

// preparedJob is a job that is ready to be sent to a node.
type preparedJob struct {
	text []byte
	file string // the job file; "" if the job was given as SRC and DST
	list *job.LocalList
	// fallback is text without the keys that were derived from an old tool's file and that nodes of
	// the previous release do not support. It is nil if there are no such keys.
	fallback     []byte
	dropped      []string // the keys omitted from fallback, as --set assignments
	usedFallback bool     // fallback was sent instead of the original text

	deletes      bool   // delete.mode is apply
	moveQuestion string // asks whether to move; "" if the job does not
}

// keysRequired is the job key that --files-from implies.
const keysRequired = "filter.keys_required"

// prepareFallback prepares a reduced version of a job from an old tool's file or with --files-from, for
// a cluster that is being upgraded. The user did not explicitly ask for the newer keys, so the job can start
// without them.
func (d *preparedJob) prepareFallback(j *conf.Job) (err error) {
	brought, paths := j.Brought()
	if j.Filter.KeysRequired && !j.Written(keysRequired) {
		brought, paths = append(brought, keysRequired+"=true"), append(paths, keysRequired)
	}
	if len(brought) == 0 {
		return nil
	}
	d.fallback, d.dropped = d.text, brought
	for _, path := range paths {
		if d.fallback, err = withoutKey(d.fallback, path); err != nil {
			return exitcode.FatalError(err)
		}
	}
	return nil
}

// send calls the function question with the job's text. If the node rejects the job and there is a
// fallback text, send tries again with that. Once the fallback has been accepted, all later calls
// use it.
func (d *preparedJob) send(question func(text []byte) error) error {
	err := question(d.text)
	if d.fallback == nil || !hasCode(err, client.CodeInvalidJob, client.CodeConflict) {
		return err
	}
	if question(d.fallback) != nil {
		return err // the newer keys were not the cause
	}
	d.text, d.fallback, d.usedFallback = d.fallback, nil, true
	return nil
}

// preview asks a node what would happen if the job were submitted.
func (d *preparedJob) preview(ctx context.Context, c *client.Client) (p *client.Preview, err error) {
	err = d.send(func(text []byte) (err error) {
		p, err = c.Preview(ctx, text)
		return err
	})
	return p, err
}

// noteDroppedKeys prints a note if the job was submitted without some keys, along with the command
// that adds them later.
func (a *app) noteDroppedKeys(d *preparedJob, id string) {
	if !d.usedFallback {
		return
	}
	edit := a.command("edit", id)
	for _, setting := range d.dropped {
		edit = edit.With("--set", setting)
	}
	fmt.Fprintf(a.Err, "some nodes have not been upgraded, so %s starts without the job keys that they do not "+
		"support. After upgrading, run: %s\n", id, edit)
}
