package ctl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

func newCtlProfile(a *app, f *clientFlags) *cobra.Command {
	var file string
	var seconds int
	cmd := &cobra.Command{
		Use:   "profile KIND",
		Short: "Save a CPU, memory or goroutine profile of a node",
		Long: `Save a profile of the node that this command connects to, for go tool pprof.
KIND is cpu, heap, allocs or goroutine. Requires the admin role.

A profile contains function names and counts, but no keys, credentials or
object data.`,
		Example: `  brigade ctl profile cpu --seconds 60
  brigade ctl profile heap -o storage-3.pprof --addr storage-3:7460`,
		Args: term.ArgCount(1, 1), ValidArgs: client.ProfileKinds(),
		RunE: func(cmd *cobra.Command, args []string) error {
			kind := args[0]
			if !slices.Contains(client.ProfileKinds(), kind) {
				return exitcode.UsageError(fmt.Errorf("unknown profile %q; allowed: %s", kind, strings.Join(client.ProfileKinds(), ", ")))
			}
			if seconds < 1 || seconds > client.MaxProfileSeconds {
				return exitcode.BadFlag("seconds", "%d is out of range; allowed: 1 to %d", seconds, client.MaxProfileSeconds)
			}
			name := cmp.Or(file, kind+".pprof")
			if !isReplaceable(name) {
				return exitcode.BadFlag("output", "%s is not a regular file", name)
			}
			return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
				if err := fsutil.WriteStream(name, func(w io.Writer) error { return c.Profile(ctx, kind, seconds, w) }); err != nil {
					return err
				}
				return a.print(cmd, map[string]string{"file": name, "kind": kind}, "wrote %s; view it with go tool pprof", display.Printable(name))
			})
		},
	}
	cmd.Flags().StringVarP(&file, "output", "o", "", "write the profile to `FILE` (default: KIND.pprof)")
	cmd.Flags().IntVar(&seconds, "seconds", 30, "record a CPU profile for `N` seconds, up to 300")
	return cmd
}
