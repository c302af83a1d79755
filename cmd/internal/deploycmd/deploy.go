// Package deploycmd implements `brigade deploy` and the start, stop and restart subcommands of
// `brigade ctl`.
package deploycmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/deploy"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
)

// deployFlags holds the flags of `brigade deploy`.
type deployFlags struct {
	deploy.Options
	deploy.Spec
	stop, remove, removeData bool
}

// New returns the `brigade deploy` command. It calls checkConfig to validate a node configuration
// file.
func New(env *cli.Env, checkConfig func(file string) error) *cobra.Command {
	f := &deployFlags{}
	f.CheckConfig = checkConfig
	cmd := &cobra.Command{
		Use:   "deploy [--hosts FILE]",
		Short: "Install nodes on other machines over SSH and start them as a cluster",
		Long: `Deploy installs this program, its service, a configuration file and the cluster key on every machine
in a host list, and starts a node on each. The first node creates the cluster and the others join it.
You can run it again after changing the list: it skips files that are up to date and does not touch
running nodes. It prints one line per machine with the result.

The host list has one [USER@]HOST[:PORT] per line, or is a list from ossimport (conf/workers) or
osstransfer (machines_ip.cfg). If there is a sys.properties file next to the list, deploy also reads
SSH login settings from it. If there is no cluster key yet, deploy creates one next to the list. Keep
that file.

Each machine's host key must be in ~/.ssh/known_hosts; use --accept-new to add unknown hosts. With
root access or passwordless sudo, the node runs as a systemd service. Otherwise it is installed in
~/brigade.

Exit codes: 0 success on all machines, 1 failure on at least one, 2 usage error, 130 interrupted.`,
		Example: `  brigade deploy --hosts conf/workers --accept-new
  brigade deploy --hosts conf/workers --upgrade           # rolling upgrade; jobs keep running
  brigade deploy --hosts conf/workers --remove --ip 10.0.0.4`,
		Args: term.ArgCount(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error { return run(env, cmd, f) },
	}
	flags := cmd.Flags()
	addOptionFlags(flags, &f.Options)
	flags.StringVar(&f.KeyFile, "cluster-key-file", "", "file containing the cluster key (default cluster.key next to the host list; created if missing)")
	flags.StringVar(&f.Config, "config", "", "configuration file for all nodes (default: keep each node's file, or install the example)")
	flags.StringArrayVar(&f.Programs, "program", nil, "Brigade binary for machines with a different OS or architecture than this one; may be repeated")
	flags.BoolVar(&f.Upgrade, "upgrade", false, "update the program and configuration of running nodes, restarting one node at a time")
	flags.BoolVar(&f.stop, "stop", false, "stop the nodes; they remain members of the cluster")
	flags.BoolVar(&f.remove, "remove", false, "remove the nodes from the cluster and uninstall them")
	flags.BoolVar(&f.removeData, "remove-data", false, "with --remove, also delete the nodes' data directories")
	return cmd
}

func run(env *cli.Env, cmd *cobra.Command, f *deployFlags) error {
	if f.Upgrade && (f.stop || f.remove) || f.stop && f.remove {
		return exitcode.UsageError(errors.New("flags --upgrade, --stop and --remove cannot be combined"))
	}
	if f.removeData && !f.remove {
		return exitcode.BadFlag("remove-data", "requires --remove")
	}
	f.Connected = !f.stop && !f.remove
	return onHosts(env, cmd, f.Options, func(ctx context.Context, r *deploy.Rollout) error {
		switch {
		case f.stop:
			r.Stop(ctx)
		case f.remove:
			r.Remove(ctx, f.removeData)
		default:
			return r.Deploy(ctx, f.Spec)
		}
		return nil
	})
}

// Outcome is the result for one machine in the output of `brigade deploy --json`.
type Outcome struct {
	Host  string `json:"host"`
	OK    bool   `json:"ok"`
	Said  string `json:"said,omitempty"` // description of the action taken; empty on failure
	Error string `json:"error,omitempty"`
}

// onHosts calls the function do to act on the machines of a host list, and prints each machine's
// result as it arrives.
func onHosts(env *cli.Env, cmd *cobra.Command, o deploy.Options, do func(context.Context, *deploy.Rollout) error) error {
	o.Getenv, o.Warnings, o.AskSecrets = env.Getenv, env.Err, env.AskSecrets
	r, err := deploy.NewRollout(o)
	if err != nil {
		return err
	}
	defer r.Close()
	stopper := process.WatchSignals(cmd.Context(), env.Signals)
	defer stopper.Close()

	hosts, width, failed := r.Hosts(), 0, false
	for _, name := range hosts {
		width = max(width, len(name))
	}
	outcomes := make([]Outcome, len(hosts))
	r.OnResult = func(i int, status string, err error) {
		outcome := Outcome{Host: hosts[i], OK: err == nil, Said: status}
		if err != nil {
			outcome.Said, outcome.Error = "", display.EscapeControls(display.OneLine(err.Error()))
			status, failed = "FAILED: "+outcome.Error, true
		}
		outcomes[i] = outcome
		if !term.WantsJSON(cmd) {
			fmt.Fprintf(env.Out, "%-*s  %s\n", width, hosts[i], status)
		}
	}
	if err := do(stopper.Soft, r); err != nil {
		return exitcode.FatalError(err)
	}
	if term.WantsJSON(cmd) {
		if err := env.PrintJSON(map[string][]Outcome{"hosts": outcomes}); err != nil {
			return err
		}
	}
	switch {
	case stopper.Soft.Err() != nil:
		return &exitcode.Error{Code: exitcode.Interrupted, Err: errors.New("interrupted; run the same command again to resume")}
	case failed:
		return exitcode.Reported(exitcode.Fatal)
	}
	return nil
}

// addOptionFlags registers the flags that select machines and log in to them.
func addOptionFlags(flags *pflag.FlagSet, o *deploy.Options) {
	flags.StringVar(&o.Hosts, "hosts", "", "host list with one [USER@]HOST[:PORT] per line (default conf/workers or machines_ip.cfg)")
	flags.StringSliceVar(&o.Only, "ip", nil, "act only on these machines from the host list, as HOST,...")
	flags.StringVar(&o.User, "user", "", "SSH user to use if the host list does not specify one (default: from "+
		"sys.properties next to the list, or the current user)")
	flags.IntVar(&o.Port, "port", 0, "SSH port to use if the host list does not specify one (default: from sys.properties, or 22)")
	flags.StringArrayVar(&o.Identity, "identity", nil, "SSH private key file (default: the keys in the SSH agent and in ~/.ssh)")
	flags.StringVar(&o.PasswordFile, "password-file", "", "file containing the SSH password (or "+deploy.PasswordVariable+")")
	flags.BoolVar(&o.AskPassword, "ask-password", false, "prompt for the SSH password")
	flags.StringVar(&o.KnownHosts, "known-hosts", "", "SSH known hosts file (default ~/.ssh/known_hosts)")
	flags.BoolVar(&o.AcceptNew, "accept-new", false, "accept and save the host keys of unknown hosts; a changed host key is still rejected")
	flags.IntVar(&o.Parallel, "parallel", 8, "number of machines to work on concurrently")
	flags.DurationVar(&o.Timeout, "timeout", 5*time.Minute, "how long to wait for each node to become ready")
}
