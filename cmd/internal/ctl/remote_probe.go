package ctl

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/remote/probe"
)

func newRemoteTest(a *app, f *clientFlags) *cobra.Command {
	var test client.RemoteTest
	cmd := &cobra.Command{
		Use:   "test NAME[:BUCKET[/PREFIX]]",
		Short: "Test a remote from the cluster's leader",
		Long: `Make the leader check DNS, TLS, the clock, the credentials and each permission
separately, and print what to fix. Without a bucket, only the permission to list
buckets is checked. Nothing is written unless you add --write.

The exit code is 1 if a check fails.`,
		Example: `  brigade ctl remote test nas
  brigade ctl remote test nas:archive/photos/ --write`,
		Args: term.ArgCount(1, 1), ValidArgsFunction: a.completeRemotes(f, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, place, _ := strings.Cut(args[0], ":")
			if _, err := remoteName(name); err != nil {
				return err
			}
			test.Bucket, test.Prefix, _ = strings.Cut(strings.TrimPrefix(place, "/"), "/")
			return a.withRemotes(cmd, f, func(ctx context.Context, c *client.Client) error {
				result, err := c.TestRemote(ctx, name, test)
				if err == nil {
					err = a.printRemoteTest(cmd, result)
				}
				if err != nil || result.OK {
					return err
				}
				return exitcode.Reported(exitcode.Fatal)
			})
		},
	}
	cmd.Flags().BoolVar(&test.Write, "write", false, "also write and delete test objects under the prefix")
	return cmd
}

func (a *app) printRemoteTest(cmd *cobra.Command, result *client.RemoteTestResult) error {
	if term.WantsJSON(cmd) {
		return a.PrintJSON(result)
	}
	return probeResult(result).WriteText(a.Out)
}

// tryConnection makes the leader list the buckets of a remote and prints the outcome, if the command is
// attended. The leader limits the wait.
func (a *app) tryConnection(ctx context.Context, c *client.Client, name string) {
	if !a.Attended {
		return
	}
	result, err := c.TestRemote(ctx, name, client.RemoteTest{})
	if err != nil {
		a.Warnf("the connection was not tested: %v", err)
		return
	}
	fmt.Fprintln(a.Err, a.onNode(a.ConnectionText(name, probeResult(result), true)))
}

func probeResult(result *client.RemoteTestResult) probe.Result {
	shown := probe.Result{OK: result.OK, Left: result.Left}
	for _, c := range result.Checks {
		shown.Checks = append(shown.Checks, probe.Check{Name: c.Name, Status: probe.Status(c.Status), Detail: c.Detail, Fix: c.Fix, Codes: c.Codes})
	}
	return shown
}
