package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

func newCtlKey(a *app, f *clientFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "key",
		Short: "Manage the cluster key",
		Long: `Manage the cluster key, the secret that all nodes in a cluster share. You can
rotate it while nodes and jobs are running.`,
		Example: "  brigade ctl key rotate",
		Args:    term.KnownCommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },

		SuggestionsMinimumDistance: 2,
	}
	cmd.AddCommand(newKeyRotate(a, f))
	return cmd
}

// rotation holds the flags of `ctl key rotate`.
type rotation struct {
	steps   map[string]*bool
	without []string
}

func newKeyRotate(a *app, f *clientFlags) *cobra.Command {
	r := &rotation{steps: map[string]*bool{}}
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Rotate the cluster key, or show the status of a rotation",
		Long: `Rotate the cluster key while nodes and jobs keep running. No restart is needed.

Without flags, this command changes nothing. It shows which keys each node has
and what to do next. Keys are identified by IDs, which are not secret.

If the nodes joined by invitation, --new creates a key, sends it to them and
switches to it. --finish then retires the old key. You can give both at once,
unless clients on other machines need time to update their token files.

If you gave the nodes key files, a rotation has four steps:

  1. On one node, run "brigade keygen --add FILE" to add a new key to the key
     file. Copy FILE to all other nodes.
  2. Run "brigade ctl key rotate --switch". The cluster starts using the new key
     and re-encrypts stored credentials. It still accepts the old key.
  3. Run "brigade ctl key rotate --finish". The old key is no longer accepted.
  4. On each node, run "brigade keygen --remove OLD-ID FILE".

To return to the old key, use --back instead of --finish.

A step is rejected until every node is ready for it, and the error says which
node is not ready and why. To proceed while a node is down, name it with
--without, and add the new key to its key file before you restart it.`,
		Example: `  brigade ctl key rotate
  brigade ctl key rotate --new --finish
  brigade ctl key rotate --switch
  brigade ctl key rotate --finish --without storage-3`,
		Args: term.ArgCount(0, 0),
	}
	for _, step := range []struct{ name, usage string }{
		{"new", "give the nodes a new key and start using it, but still accept the old one"},
		{"switch", "start using the new key, but still accept the old one"},
		{"back", "go back to the old key, but still accept the new one"},
		{"finish", "stop accepting the old key"},
	} {
		r.steps[step.name] = cmd.Flags().Bool(step.name, false, step.usage)
	}
	cmd.Flags().StringSliceVar(&r.without, "without", nil, "do not wait for these `NODES` (names or IDs), which are down")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error { return a.rotateKey(ctx, cmd, c, r) })
	}
	return cmd
}

// requested returns the requested rotation steps, in order.
func (r *rotation) requested() (steps []string, err error) {
	for _, name := range []string{"new", "switch", "back", "finish"} {
		if *r.steps[name] {
			steps = append(steps, name)
		}
	}
	switch {
	case len(steps) > 1 && !slices.Equal(steps, []string{"new", "finish"}):
		return nil, exitcode.UsageError(errors.New("flags --new, --switch, --back and --finish cannot be combined, except --new with --finish"))
	case len(steps) == 0 && len(r.without) > 0:
		return nil, exitcode.UsageError(errors.New("flag --without requires --new, --switch or --finish"))
	}
	return steps, nil
}

// rotateKey performs the requested steps, if any, and prints the status of the rotation.
func (a *app) rotateKey(ctx context.Context, cmd *cobra.Command, c *client.Client, r *rotation) error {
	steps, err := r.requested()
	if err != nil {
		return err
	}
	status, err := c.Key(ctx)
	if err != nil {
		return err
	}
	without, err := nodesNamed(status, r.without)
	if err != nil {
		return err
	}
	for _, step := range steps {
		c.Close() // A new connection learns the current CA, which the token file needs before the old one is retired.
		if status, err = c.StepKey(ctx, step, without); err != nil {
			return err
		}
		if status, err = a.awaitKey(ctx, c, status, without); err != nil {
			return err
		}
	}
	text := keyText(status)
	if slices.Contains(steps, "new") {
		text += "\nback up the new key, which is in the file managed.key in a node's data directory"
	}
	return a.print(cmd, status, "%s", text)
}

const (
	keyStepTimeout  = 10 * time.Second // time for nodes to apply a step and re-encrypt credentials
	keyPollInterval = 200 * time.Millisecond
)

// awaitKey waits up to keyStepTimeout for the nodes to apply a step, and returns the latest status.
// It does not wait for the nodes listed in the argument without.
func (a *app) awaitKey(ctx context.Context, c *client.Client, status *client.KeyStatus, without []string) (*client.KeyStatus, error) {
	over := time.NewTimer(keyStepTimeout)
	defer over.Stop()
	for status.Phase != client.KeyOffered && len(status.Waits) > len(without) {
		select {
		case <-time.After(keyPollInterval):
		case <-over.C:
			return status, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		next, err := c.Key(ctx)
		if err != nil {
			return nil, err
		}
		status = next
	}
	return status, nil
}

// nodesNamed resolves node names or ID prefixes to node IDs.
func nodesNamed(status *client.KeyStatus, names []string) (ids []string, err error) {
	for _, name := range names {
		var found []string
		for _, n := range status.Nodes {
			if n.Name == name {
				found = []string{n.ID}
				break
			}
			if strings.HasPrefix(n.ID, name) {
				found = append(found, n.ID)
			}
		}
		if len(found) != 1 || name == "" {
			return nil, exitcode.FatalError(fmt.Errorf(
				"flag --without: no node is named %[2]q, and it is not a unique node ID prefix (matches: %[1]d); run "+
					"brigade ctl key rotate to list the nodes", len(found), name))
		}
		ids = append(ids, found[0])
	}
	return ids, nil
}

// keyText formats the status of a rotation: the keys, the nodes and the next step.
func keyText(d *client.KeyStatus) string {
	var lines []string
	lines = append(lines, "current key: "+d.Current)
	switch d.Phase {
	case client.KeyOffered:
		lines = append(lines, "new key:     "+d.Other+", not in use yet")
	case client.KeySwitched:
		lines = append(lines, "old key:     "+d.Other+", still accepted")
	}
	t := render.Table{Header: []string{"node", "address", "state", "keys"}, Shrink: []int{2, 4}, Wrap: []int{4}}
	for _, n := range d.Nodes {
		t.Add(display.Printable(cmp.Or(n.Name, display.ShortID(n.ID))), n.Address, n.State, keysHeld(d, n))
	}
	lines = append(lines, "", t.String(), "")
	if len(d.Waits) == 0 {
		return strings.Join(append(lines, "next: "+d.Next), "\n")
	}
	for _, wait := range d.Waits {
		lines = append(lines, "to do: "+wait)
	}
	return strings.Join(lines, "\n")
}

// keysHeld summarizes which keys a node has.
func keysHeld(d *client.KeyStatus, n client.KeyNode) string {
	has := func(key string) bool { return slices.Contains(n.Accepts, key) }
	other := "new"
	if d.Phase == client.KeySwitched {
		other = "old"
	}
	var words []string
	switch {
	case n.Uses == "":
		return "unknown"
	case n.Uses != d.Current:
		words = append(words, "uses "+n.Uses)
	default:
		words = append(words, "current key")
	}
	if d.Phase == client.KeyOffered && n.Uses == d.Current && d.Other != "" && !has(d.Other) {
		words = append(words, "new key missing")
	}
	if d.Other != "" && has(d.Other) && n.Uses != d.Other {
		words = append(words, "has the "+other+" key")
	}
	if len(n.Leftover) > 0 {
		words = append(words, "retired key still in key file")
	}
	if n.Problem != "" {
		words = append(words, "see below")
	}
	return strings.Join(words, ", ")
}
