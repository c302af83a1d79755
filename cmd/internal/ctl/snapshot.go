package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/internal/snapshot"
)

func newCtlSnapshot(a *app, f *clientFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use: "snapshot", Short: "Back up the cluster's state and records",
		Long: `Back up the cluster. A snapshot is a single file that contains the cluster's
jobs, settings, tokens and records.

Use "brigade raft inspect" to see what a snapshot contains, and
"brigade raft restore" to create a new cluster from it.`,
		Example: "  brigade ctl snapshot save monday.snap",
		Args:    term.KnownCommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },

		SuggestionsMinimumDistance: 2,
	}
	cmd.AddCommand(newCtlSnapshotSave(a, f))
	return cmd
}

func newCtlSnapshotSave(a *app, f *clientFlags) *cobra.Command {
	var stale bool
	cmd := &cobra.Command{
		Use:   "save FILE",
		Short: "Save the cluster's state and records to a file",
		Long: `Save the current replicated state to FILE, along with all the records and key
lists that it refers to. You can run this on any node while jobs are running.
Requires the admin role.

The file has mode 0600 and is encrypted with the cluster key. It does not
contain the key, so back up the key file separately.

An existing snapshot at FILE is replaced only after the new one has been
verified. If the existing snapshot is more complete, has a newer state or
belongs to another cluster, it is kept and the new one is written to FILE.new.
A file that is not a snapshot is never replaced, unless it is empty.

Exit codes:
  0  the snapshot was saved
  1  the snapshot was not saved
  2  usage error
  3  the snapshot was saved under another name, or lacks records or key lists
     that no reachable node has`,
		Example: `  brigade ctl snapshot save monday.snap
  brigade ctl snapshot save rescue.snap --stale`,
		Args: term.ArgCount(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" || args[0] == "-" {
				return exitcode.UsageError(errors.New("save requires a file name; it cannot write to standard output"))
			}
			return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
				saved, err := snapshot.Save(args[0], func(read func(io.Reader) error) error {
					return c.Snapshot(ctx, stale, read)
				})
				if err != nil {
					return fmt.Errorf("snapshot not saved: %w", err)
				}
				return a.printSaved(cmd, saved)
			})
		},
	}
	cmd.Flags().BoolVar(&stale, "stale", false, "save this node's copy of the state even if there is no quorum")
	return cmd
}

func (a *app) printSaved(cmd *cobra.Command, s *snapshot.Saved) (err error) {
	if term.WantsJSON(cmd) {
		err = a.PrintJSON(s)
	} else {
		p := &render.Printer{W: a.Out}
		p.Line("saved %s: index %d, %s, %s, %s", display.Printable(s.Path), s.Index,
			display.Plural(int64(len(s.Jobs)), "job", "jobs"), display.Plural(s.Segments, "segment", "segments"), display.Bytes(s.Size))
		p.Line("restoring it requires the cluster key %s; back up the key file separately", display.Printable(strings.Join(s.Keys, " and ")))
		err = p.Err
	}
	if s.Stale {
		fmt.Fprintln(a.Err, "warning: saved without a quorum; other nodes may have a newer state")
	}
	var problems []string
	if s.Missing > 0 {
		problems = append(problems, fmt.Sprintf("the snapshot is incomplete: %s missing from all reachable nodes; "+
			"it can still be restored, but if any nodes are down, save it again when they are back",
			display.Plural(s.Missing, "segment is", "segments are")))
	}
	if s.Kept != "" {
		problems = append(problems, display.Printable(s.Kept+"; the new snapshot is "+s.Path))
	}
	if err != nil || len(problems) == 0 {
		return err
	}
	return &exitcode.Error{Code: exitcode.Failed, Err: errors.New(strings.Join(problems, "; "))}
}
