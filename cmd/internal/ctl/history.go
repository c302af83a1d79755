package ctl

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/render"
)

func newCtlHistory(a *app, f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "history",
		Short: "Show the history of changes made by operators",
		Long: `List the changes that operators made, oldest first. Each entry shows the time,
the token's name, the client's address, the action and its target. The name
"local" refers to the token in a node's data directory. The cluster keeps the
last 1,000 changes.

With --json, each change is printed as a JSON document that also includes the
request ID and the node that received the request.

Requires the operator role.`,
		Example: `  brigade ctl history
  brigade ctl history --json | tail -1`,
		Args: term.ArgCount(0, 0),
		RunE: a.runWithClient(f, a.history),
	}
}

func (a *app) history(ctx context.Context, cmd *cobra.Command, c *client.Client, _ []string) error {
	h, err := c.History(ctx)
	if err != nil {
		return err
	}
	if term.WantsJSON(cmd) {
		for i := range h.Events {
			if err := a.PrintJSON(&h.Events[i]); err != nil {
				return err
			}
		}
		return nil
	}
	if len(h.Events) == 0 {
		_, err := fmt.Fprintln(a.Out, "no changes have been made yet")
		return err
	}
	nameOf := nodeNames(ctx, c)
	for i := range h.Events {
		h.Events[i].Target = cmp.Or(h.Events[i].TargetName, nameOf(h.Events[i].Target))
	}
	out := historyTable(h.Events)
	if h.Stale {
		out += "\n\n" + staleNote + remedyAfter("\n", h.Freshness)
	}
	_, err = fmt.Fprintln(a.Out, out)
	return err
}

func historyTable(events []client.Event) string {
	g := render.Table{Header: []string{"time", "token", "address", "action", "target"}, Shrink: []int{2, 3, 4, 5}, Wrap: []int{5}}
	for i := range events {
		e := &events[i]
		g.Add(e.At.Format(time.RFC3339), display.Printable(e.Actor), display.Printable(e.From), display.Printable(e.Verb), display.Printable(e.Target))
	}
	return g.String()
}
