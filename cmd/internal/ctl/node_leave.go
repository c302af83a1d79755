package ctl

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	leavePollEvery  = 100 * time.Millisecond
	leavePrintEvery = time.Second
	// leaveTimeout limits the wait for the node's removal, which needs a quorum, and for a node
	// that has stopped responding.
	leaveTimeout = 20 * time.Second
)

// NewNodeLeave returns the command that removes the local node from its cluster.
func NewNodeLeave(env *cli.Env) *cobra.Command {
	var force, yes bool
	var cmd *cobra.Command
	cmd = NewNodeVerb(env, "leave", "Remove this node from the cluster and stop it",
		`Remove the node on this machine from the cluster. The node hands back its tasks,
copies its records and key lists to the remaining nodes, leaves the cluster and
exits. The command shows the progress; interrupting it does not stop the node
from leaving. The last node in a cluster cannot leave.

If another node is dead and only one would keep running, the command asks first.

If the other nodes are out of disk space, unreachable or also leaving, the
operation is canceled: the command exits with code 1 and the node resumes work.
With --force, the node leaves anyway, and any data that only it holds is lost.

A node that has left rejoins if it is started with the same data directory. If a
supervisor restarts the process automatically, stop the node through the
supervisor instead, then run "brigade node rm" on another node.`,
		"  brigade node leave",
		func(ctx context.Context, c *client.Client) (string, error) {
			a, opts := &app{Env: env}, client.LeaveOptions{Force: force, Detach: true}
			err := a.leave(ctx, c, opts)
			if hasCode(err, client.CodeSingleDisk) {
				if err := a.confirmSingleDisk(cmd, yes, err); err != nil {
					return "", err
				}
				opts.AcceptSingleDisk = true
				err = a.leave(ctx, c, opts)
			}
			return "the node is leaving the cluster", err
		})
	cmd.Flags().BoolVar(&force, "force", false, "leave even if some records or key lists cannot be handed over; those with no other copy are lost")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "leave without asking, even if only one disk would hold the cluster's state")
	return cmd
}

// confirmSingleDisk returns nil if the user accepts the risk that the node's refusal describes.
func (a *app) confirmSingleDisk(cmd *cobra.Command, yes bool, refusal error) error {
	if yes {
		return nil
	}
	if !a.Interactive() || term.WantsJSON(cmd) {
		return fmt.Errorf("%w; start or add a node first, or accept that with brigade node leave --yes", refusal)
	}
	declined := exitcode.FatalError(errors.New("the node remains in the cluster"))
	return a.RequireYes(display.Printable(refusal.Error())+". Leave anyway?", declined)
}

// leave asks the node to leave the cluster, and reports its progress until it has left or the
// operation is canceled.
func (a *app) leave(ctx context.Context, c *client.Client, opts client.LeaveOptions) error {
	p, err := c.LeaveWith(ctx, opts)
	if err != nil || p == nil { // nodes of earlier releases do not report progress
		return err
	}
	p, notes, err := a.followLeave(ctx, c, p)
	if err != nil {
		return err
	}
	switch {
	case p.Phase == client.LeaveCancelled:
		return exitcode.FatalError(errors.New(display.Printable(p.Problem)))
	case p.Segments > 0:
		fmt.Fprintf(a.Err, "warning: %s; keep the node's data directory if you need them\n", segmentsLeft(p))
	case p.Problem != "":
		fmt.Fprintf(a.Err, "warning: the handover was not confirmed: %s\n", display.Printable(p.Problem))
	default:
		fmt.Fprintln(a.Err, "all segments have been handed over")
	}
	for _, note := range notes {
		fmt.Fprintln(a.Err, display.Printable(note))
	}
	return nil
}

// followLeave polls the node, prints its progress, and returns the last progress that it saw, with
// notes on what the node leaves behind.
func (a *app) followLeave(ctx context.Context, c *client.Client, p *client.LeaveProgress) (_ *client.LeaveProgress, notes []string, _ error) {
	var printed string
	var printedAt time.Time
	heardAt := time.Now() // time of the last response before the removal began
	for p.Phase != client.LeaveDone && p.Phase != client.LeaveCancelled {
		if line := leaveText(p); line != printed && time.Since(printedAt) >= leavePrintEvery {
			fmt.Fprintln(a.Err, line)
			printed, printedAt = line, time.Now()
		}
		if !tick.Sleep(ctx, leavePollEvery) {
			return nil, nil, context.Cause(ctx)
		}
		self, err := c.Self(ctx)
		overdue := time.Since(heardAt) > leaveTimeout
		if err == nil && self.Stop != nil {
			notes = self.Stop.Notes
		}
		switch {
		case ctx.Err() != nil:
			return nil, nil, context.Cause(ctx)
		case p.Phase == client.LeaveRemoving && err != nil:
			return p, notes, nil // The segments are safe, and the node has probably exited.
		case p.Phase == client.LeaveRemoving && overdue: // The node will finish on its own.
			return p, []string{"warning: the cluster has not removed the node yet, and may need its vote; " +
				"keep this machine running until the node exits"}, nil
		case err == nil && self.Leave != nil:
			p = self.Leave
			if p.Phase != client.LeaveRemoving {
				heardAt = time.Now()
			}
		case err == nil || overdue || errors.Is(err, client.ErrUnreachable):
			return nil, nil, exitcode.FatalError(errors.New("lost contact with the node before it confirmed the handover; " +
				"check its log, and keep its data directory until brigade node leave succeeds"))
		}
	}
	return p, notes, nil
}

// leaveText describes the progress of a node that is leaving.
func leaveText(p *client.LeaveProgress) string {
	switch {
	case p.Phase == client.LeaveDraining:
		return "handing back tasks"
	case p.Phase != client.LeaveHandingOver:
		return "waiting to be removed from the cluster"
	case p.Problem != "":
		return "handing over: " + segmentsLeft(p) + "; " + display.Printable(p.Problem)
	}
	return "handing over: " + segmentsLeft(p)
}

func segmentsLeft(p *client.LeaveProgress) string {
	return fmt.Sprintf("%s (%s) left, %s with no other copy",
		display.Plural(int64(p.Segments), "segment", "segments"), display.Bytes(p.Bytes), humanize.Comma(int64(p.Sole)))
}

// leaveLines returns one line for each node that is leaving. Each line starts with a newline.
func leaveLines(nodes []client.Machine) string {
	var lines strings.Builder
	for _, n := range nodes {
		if n.Leave != nil {
			fmt.Fprintf(&lines, "\n%s is leaving, %s", display.Printable(displayName(nodes, n)), leaveText(n.Leave))
		}
	}
	return lines.String()
}
