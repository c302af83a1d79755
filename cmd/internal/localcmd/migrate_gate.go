package localcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/switchwith"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/render"
)

// gateConsole implements switchover.UI for `migrate --switch-with`.
type gateConsole struct {
	*app
	flags *importFlags
}

// Notef implements switchover.UI. Its lines concern the applications, so --quiet does not hide them.
func (c *gateConsole) Notef(format string, args ...any) { fmt.Fprintf(c.Err, format+"\n", args...) }

// Waiting implements switchover.UI. A watching run shows its status anyway.
func (*gateConsole) Waiting(*client.Job) {}

// Confirm implements switchover.UI.
func (c *gateConsole) Confirm(ctx context.Context, j *client.Job) error {
	if c.flags.yes {
		return nil
	}
	p := &render.Printer{W: c.Err}
	p.Line("")
	render.PrintLeftovers(p, leftbehind.WithReport(j.Leftovers, cli.LocalJobCommand("report", j.ID, c.flags.stateDir)))
	yes, err := c.Ask(ctx, c.In, switchwith.Question)
	if err == nil && !yes {
		err = errors.New(switchwith.Declined)
	}
	return err
}
