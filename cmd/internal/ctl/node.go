package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// NewNodeVerb returns a `brigade node` subcommand that calls the function do with a client for the
// local node, and prints the returned message.
func NewNodeVerb(env *cli.Env, name, short, long, example string, do func(context.Context, *client.Client) (string, error)) *cobra.Command {
	a := &app{Env: env}
	f := &clientFlags{}
	cmd := &cobra.Command{
		Use: name, Short: short, Long: long, Example: example,
		Args: term.ArgCount(0, 0),
		RunE: a.runWithClient(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, _ []string) error {
			message, err := do(ctx, c)
			if err != nil {
				return err
			}
			if term.WantsJSON(cmd) {
				return json.NewEncoder(a.Out).Encode(map[string]string{"done": name})
			}
			_, err = fmt.Fprintln(a.Out, message)
			return err
		}),
	}
	f.register(cmd.Flags())
	return cmd
}

const keepsAccess = "Its machine keeps its access, and rejoins if it is started, until the cluster key is rotated.\n" +
	"To see how to rotate the key, run: brigade ctl key rotate"

// NewNodeRemove returns the command that removes a permanently lost node from the cluster.
func NewNodeRemove(env *cli.Env) *cobra.Command {
	a := &app{Env: env}
	f := &clientFlags{}
	cmd := &cobra.Command{
		Use: "rm NODE", Short: "Remove a permanently lost node from the cluster",
		Long: `Remove a dead or stopped node that will not return. The cluster stops counting
it as a voter and stops replicating state to it. To remove a running node, run
"brigade node leave" on its machine instead.

NODE is a name or ID, as shown by "brigade ctl status --machine". If several
nodes share the name, the one that is down is removed. If more than one of them
is down, use the ID.`,
		Example: "  brigade node rm storage-3",
		Args:    term.ArgCount(1, 1), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: a.runWithClient(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, args []string) error {
			left, err := c.RemoveMachine(ctx, args[0])
			if err != nil {
				return err
			}
			return a.print(cmd, left, "node %s removed\n%s", args[0], keepsAccess)
		}),
	}
	f.register(cmd.Flags())
	return cmd
}

// DrainSelf drains the node that c is connected to, or undrains it if on is false.
func DrainSelf(ctx context.Context, c *client.Client, on bool) (string, error) {
	self, err := c.Self(ctx)
	if err != nil {
		return "", err
	}
	if _, err := c.Drain(ctx, self.ID, on); err != nil {
		return "", err
	}
	if on {
		return fmt.Sprintf("node %s is draining and will receive no new tasks", nodeNames(ctx, c)(self.ID)), nil
	}
	return fmt.Sprintf("node %s can receive tasks again", nodeNames(ctx, c)(self.ID)), nil
}

// nodeNames returns a function that maps a node ID to its name. The function returns the ID itself
// if the name is unknown or ambiguous.
func nodeNames(ctx context.Context, c *client.Client) func(id string) string {
	var all []client.Machine
	if m, err := c.Machines(ctx); err == nil {
		all = m.Nodes
	}
	return func(id string) string {
		for _, n := range all {
			if n.ID == id && displayName(all, n) == n.Name {
				return display.Printable(n.Name)
			}
		}
		return id
	}
}

const (
	stopPollInterval = 100 * time.Millisecond // how often to poll a node that is stopping
	// exitTimeout is how long to wait for the process to exit after its API has closed.
	exitTimeout = time.Minute
)

// StopSelf stops the node that c is connected to. It waits for the process to exit if it is on this
// machine, and otherwise for the API to stop responding. It writes the node's last notes to w.
func StopSelf(ctx context.Context, c *client.Client, w io.Writer) (string, error) {
	self, err := c.Self(ctx)
	if err != nil {
		return "", err
	}
	if err := c.Stop(ctx); err != nil {
		return "", err
	}
	var silent time.Time
	reported := false
	for range tick.Every(ctx, stopPollInterval) {
		current, err := c.Self(ctx)
		if err == nil && current.Stop != nil && !reported {
			reported = true
			for _, note := range current.Stop.Notes {
				fmt.Fprintln(w, display.Printable(note))
			}
		}
		if !errors.Is(err, client.ErrUnreachable) {
			continue
		}
		if !runsHere(self) {
			return "the node has stopped", nil
		}
		if silent.IsZero() {
			silent = time.Now()
		}
		if time.Since(silent) > exitTimeout {
			return "", fmt.Errorf("the node has stopped responding, but its process (PID %d) is still running", self.PID)
		}
	}
	return "", context.Cause(ctx)
}

// runsHere reports whether the node's process is still running on this machine. A node with PID 1
// is assumed to run in a container, which may share the machine's host name.
func runsHere(self *client.Self) bool {
	host, err := os.Hostname()
	return err == nil && self.PID > 1 && self.PID != os.Getpid() && self.Host == host && process.Exists(self.PID)
}
