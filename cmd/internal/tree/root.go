package tree

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/ctl"
	"github.com/bucketbrigade/brigade/cmd/internal/deploycmd"
	"github.com/bucketbrigade/brigade/cmd/internal/localcmd"
	"github.com/bucketbrigade/brigade/cmd/internal/nodecmd"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// newRoot returns the root command, without its subcommands.
func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "brigade",
		Short: "Copy and verify data between object stores and file systems",
		Long: `Brigade copies objects between object stores and file systems, and verifies that
each one arrived intact.

Use "brigade copy", "brigade sync" and "brigade check" to work on this machine.
To share jobs among several machines, start a node on each with "brigade node
start", then submit and manage jobs with "brigade ctl".

Exit codes:
  0    success
  1    the command failed or was rejected
  2    usage error
  3    some objects failed
  4    differences were found
  130  interrupted`,
		Example: `  brigade copy ./photos s3://archive/photos
  brigade check ./photos s3://archive/photos
  brigade ls -l s3://archive/photos
  brigade import job.yaml
  brigade node start --join 10.0.0.1
  brigade ctl add job.yaml && brigade ctl status --watch`,
		Version:                    buildinfo.Version(),
		SuggestionsMinimumDistance: 2,

		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          term.KnownCommand,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.PersistentFlags().Bool("json", false, "print JSON instead of text")
	root.SetFlagErrorFunc(flagError)
	root.SetVersionTemplate("brigade {{.Version}}\n")
	root.CompletionOptions.DisableDefaultCmd = true
	root.AddGroup(
		&cobra.Group{ID: objectsGroup, Title: "Copy, compare and list:"},
		&cobra.Group{ID: jobsGroup, Title: "Jobs and reports:"},
		&cobra.Group{ID: clusterGroup, Title: "Clusters:"},
		&cobra.Group{ID: otherGroup, Title: "Other commands:"})
	root.SetHelpCommandGroupID(otherGroup)
	root.SetHelpFunc(printHelp)
	return root
}

func newNode(a *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "node",
		Short: "Start, stop, drain or remove a cluster node",
		Long: `Manage the nodes of a cluster. A node is a Brigade process that keeps a copy of
the cluster's state and runs tasks.

"brigade node start" runs a node. The other commands connect to the node on this
machine, which they find through its data directory (--data or BRIGADE_DATA).
Use --addr to connect to a different node.`,
		Example: `  brigade node start                        # a single node, on loopback
  brigade node start --bind 10.0.0.1        # the first node of a cluster
  brigade node invite                       # prints a token for the next node
  brigade node start --join 10.0.0.1        # on another machine; asks for the token
  brigade ctl status --machine              # run on any node
  brigade node drain && brigade node leave  # run on the node that is leaving
  brigade node rm storage-3                 # remove a dead node; run on any other node`,
		Args: term.KnownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },

		SuggestionsMinimumDistance: 2,
	}
	cmd.AddCommand(nodecmd.NewStart(a), ctl.NewNodeInvite(a), ctl.NewNodeRemove(a),
		ctl.NewNodeVerb(a, "drain", "Move this node's tasks to other nodes and stop assigning it new ones",
			`Drain the node on this machine. It hands back its tasks and receives no new ones
until you run "brigade node undrain". It remains in the cluster, keeps its vote
and continues to serve API requests.

Before you start maintenance, wait until "brigade ctl status --machine" shows
the node as draining with 0 busy slots.`,
			"  brigade node drain && brigade ctl status --machine",
			func(ctx context.Context, c *client.Client) (string, error) { return ctl.DrainSelf(ctx, c, true) }),
		ctl.NewNodeVerb(a, "undrain", "Let a drained node receive tasks again",
			`Undo "brigade node drain". The node starts receiving tasks again within seconds.`, "  brigade node undrain",
			func(ctx context.Context, c *client.Client) (string, error) { return ctl.DrainSelf(ctx, c, false) }),
		ctl.NewNodeLeave(a),
		ctl.NewNodeVerb(a, "stop", "Stop this node without removing it from the cluster",
			`Shut down the node on this machine gracefully. The node hands back its tasks,
copies its records and key lists to other nodes, and exits. It remains in the
cluster and resumes work when it is restarted.

If you stop nodes one after another, running jobs continue down to the last one,
unlike with SIGTERM. The command names the jobs that continue or wait. To remove
a machine for good, use "brigade node leave".

The command returns once the node has exited, which takes no longer than the
node's --stop-timeout.`, "  brigade node stop",
			func(ctx context.Context, c *client.Client) (string, error) { return ctl.StopSelf(ctx, c, a.Err) }))
	return cmd
}

// newControl returns the `brigade ctl` command. It also includes the commands that manage machines,
// because the old tools offer those and the job commands in one program.
func newControl(a *cli.Env) *cobra.Command {
	var planner localcmd.Planner
	cmd := ctl.New(a, ctl.Local{
		PlanFlags: planner.Register, PlanRequest: planner.Request,
		Plan: func(ctx context.Context, env *cli.Env, j *conf.Job, clusterBandwidth string) (ctl.Plan, error) {
			planner.Shared = clusterBandwidth
			return planner.Plan(ctx, env, j)
		},
		ReadImport: localrun.ReadState, QueryImport: openLocalRecords, ImportIDs: localrun.SavedIDs,
		Destinations: func(env *job.Env, stateDir string) (ctl.Destinations, error) {
			return localrun.OpenDestinations(env, stateDir)
		},
	})
	cmd.AddCommand(deploycmd.Verbs(a)...)
	// ossimport's script has these two commands as well
	for _, same := range []*cobra.Command{newDeploy(a), newVersion(a)} {
		same.Example = strings.ReplaceAll(same.Example, "brigade "+same.Name(), "brigade ctl "+same.Name())
		cmd.AddCommand(same)
	}
	return cmd
}

func newVersion(a *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Long:    `Print Brigade's version, the Go version it was built with, and its platform.`,
		Example: "  brigade version\n  brigade version --json",
		Args:    term.ArgCount(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !term.WantsJSON(cmd) {
				_, err := fmt.Fprintf(a.Out, "brigade %s %s %s/%s\n", buildinfo.Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
				return err
			}
			return json.NewEncoder(a.Out).Encode(map[string]string{
				"version": buildinfo.Version(), "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH,
			})
		},
	}
}

// shells returns the shells that completion scripts can be generated for.
func shells() []string { return []string{"bash", "zsh", "fish", "powershell"} }

func newCompletion(a *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "completion SHELL",
		Short: "Generate a completion script for bash, zsh, fish or powershell",
		Long: `Print a shell completion script. SHELL is bash, zsh, fish or powershell.

Besides commands and flags, the script completes job IDs, node addresses, token
names and settings. It fetches these from the local node, or from the node given
by --addr, and offers none if the node does not respond within one second.`,
		Example: `  brigade completion bash > /etc/bash_completion.d/brigade
  brigade completion zsh > "${fpath[1]}/_brigade"
  brigade completion fish > ~/.config/fish/completions/brigade.fish
  brigade completion powershell >> $PROFILE`,
		Args:      term.ArgCount(1, 1),
		ValidArgs: shells(),
		RunE: func(cmd *cobra.Command, args []string) error {
			script, err := completionScript(cmd.Root(), args[0])
			if err != nil {
				return err
			}
			if term.WantsJSON(cmd) {
				return a.PrintJSON(map[string]string{"shell": args[0], "script": script})
			}
			_, err = fmt.Fprint(a.Out, script)
			return err
		},
	}
}

func completionScript(root *cobra.Command, shell string) (string, error) {
	var script bytes.Buffer
	var err error
	switch shell {
	case "bash":
		err = root.GenBashCompletionV2(&script, true)
	case "zsh":
		err = root.GenZshCompletion(&script)
	case "fish":
		err = root.GenFishCompletion(&script, true)
	case "powershell":
		err = root.GenPowerShellCompletionWithDesc(&script)
	default:
		return "", exitcode.UsageError(fmt.Errorf("unknown shell %q; allowed: %s", shell, strings.Join(shells(), ", ")))
	}
	if err != nil {
		return "", fmt.Errorf("generate completion script: %w", err)
	}
	return script.String(), nil
}
