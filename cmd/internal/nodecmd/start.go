// Package nodecmd implements the commands that create, run and repair a node: node start, keygen and
// raft. It turns flags, variables and the configuration file into a node.Config.
package nodecmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/node"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/internal/render/plantext"
)

// NewStart returns the `brigade node start` command.
func NewStart(env *cli.Env) *cobra.Command {
	var config string
	var show, check bool
	cmd := &cobra.Command{
		Use:   "start",
		Short: "Run a node in the foreground",
		Long: `Start runs a node until it is stopped, and logs to stderr or to --log-file. By default the node runs
standalone, on loopback. With --bind and this machine's IP address, it becomes the first node of a
cluster, and keeps its jobs. With --join it joins a cluster, and asks for a token from brigade node
invite.

On a terminal it prints only warnings, and logs to node.log in its data directory, unless you set
--log-level.

The node remembers its options in its data directory, so later starts need none. New options
are added to them, but a start with flags and a cluster key file replaces them.

Every flag can also be set in the --config file (data: /srv/brigade) or as an environment variable
(BRIGADE_DATA). The command line overrides the environment, which overrides the file. --print-config
prints the effective configuration with the origin of each value, and exits.

SIGTERM or SIGINT starts a graceful shutdown, limited by --stop-timeout. The node releases its tasks,
hands its vote over to a non-voter, and remains a member of the cluster. A second signal stops it
immediately.

SIGHUP reopens the log file and reloads the configuration. Changes to --log-level, --memory and
--stop-timeout take effect immediately; for any other change, the node logs that a restart is
required. Under systemd, the node reports when it is ready and sends watchdog notifications.

Exit codes: 0 graceful shutdown, 1 fatal error or shutdown timeout, 2 usage error, 130 stopped by a
second signal.`,
		Example: `  brigade node start
  brigade node start --bind 10.0.0.1
  brigade node start --join 10.0.0.1
  brigade node start --join 10.0.0.1 --worker
  brigade node start --data /srv/brigade --cluster-key-file /etc/brigade/cluster.key --bootstrap-expect 3 --join a,b,c
  brigade node start --config /etc/brigade/node.yaml
  brigade node start --config /etc/brigade/node.yaml --print-config`,
		Args: term.ArgCount(0, 0),
	}
	(&nodeFlags{}).register(cmd.Flags())
	cli.CompleteLogFlags(cmd)
	term.CompleteFlag(cmd, "http-tls", term.OneOf(tlsAuto, tlsAlways))
	own := pflag.NewFlagSet("", pflag.ContinueOnError)
	own.AddFlagSet(cmd.Flags())
	cmd.Flags().StringVar(&config, "config", "", "YAML configuration file with values for these flags")
	cmd.Flags().BoolVar(&show, "print-config", false, "print the effective configuration with the origin of each value, and exit")
	cmd.Flags().BoolVar(&check, "check", false, "check that the configuration, key and addresses allow the node to start, and exit")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		source := configSource{getenv: env.Getenv, config: config, given: map[string]string{}}
		own.VisitAll(func(flag *pflag.Flag) {
			if flag.Changed {
				source.given[flag.Name] = flag.Value.String()
			}
		})
		cfg, remember, err := source.resolve()
		switch {
		case err != nil:
			return err
		case show:
			return printConfig(cfg, env.Out, term.WantsJSON(cmd))
		case check:
			return exitcode.FatalOrNil(node.Check(cmd.Context(), cfg))
		}
		return runNode(cmd, env, source, cfg, remember)
	}
	return cmd
}

// runNode runs a node until a signal or the API stops it, and maps the result to an exit code.
func runNode(cmd *cobra.Command, env *cli.Env, source configSource, cfg *node.Config, remember *options) error {
	stopper := process.WatchReloads(cmd.Context(), env.Signals, make(chan struct{}, 1))
	defer stopper.Close()
	if err := env.Harden(cfg.CoreDumps); err != nil {
		return exitcode.FatalError(err)
	}
	jobs := env.Jobs()
	jobs.Remotes = nil // those who submit jobs must not use the remotes of the node's user
	jobs.Silence = nil // a node logs outages instead
	forPeople := !cfg.LogJSON && !term.WantsJSON(cmd)
	err := node.Run(cfg, node.Process{
		Env: jobs, Stderr: env.Err, Stopper: stopper, LoadConfig: source.load, WorkerOnly: env.WorksOnly,
		WriteTimeout: env.WriteTimeout,
		PlanText:     plantext.Format, TimeScale: env.TimeScale,
		Invitation: func() (client.Token, error) { return readInvitation(env, cfg.InvitationFile) },
		Remember:   func() error { return remember.save(cfg.DataDir) },
		Announce: func(o node.Overview) {
			if forPeople {
				printOverview(env, cfg, o)
			}
		},
		Joined: func() {
			if forPeople {
				fmt.Fprintln(env.Out, "This node has joined the cluster.")
			}
		},
		Console: forPeople && env.Terminals.Err && !asksForLogOnStderr(cfg),
	})
	if errors.Is(err, node.ErrAborted) {
		return &exitcode.Error{Code: exitcode.Interrupted, Err: err}
	}
	if errors.Is(err, cluster.ErrReplaced) {
		return exitcode.UsageError(err) // The systemd unit does not restart a node after this exit code.
	}
	return exitcode.FatalOrNil(err)
}

// asksForLogOnStderr reports whether the user has chosen what to log, but no file for it.
func asksForLogOnStderr(cfg *node.Config) bool {
	choseLevel := slices.ContainsFunc(cfg.Values, func(v node.ConfigValue) bool {
		return v.Name == "log-level" && v.Origin != originDefault
	})
	return cfg.LogFile == "" && (choseLevel || cfg.DumpHeaders)
}

// printOverview prints how to use the node that is starting.
func printOverview(env *cli.Env, cfg *node.Config, o node.Overview) {
	var data []string // the flag with which other commands find this node
	if usual, err := env.DataDir(""); err != nil || usual != cfg.DataDir {
		data = []string{"--data", cfg.DataDir}
	}
	add := cmdline.New("node invite").With(data...).String()
	if cfg.KeyFile == "" {
		add = "restart with --bind and this machine's IP address, then run " + add
	}
	p := &render.Printer{W: env.Out} // The node runs even if nobody reads its output.
	p.Line("Web UI:      %s (to sign in, run %s)", o.URL, cmdline.New("ctl open").With(data...))
	if !cfg.Temporary {
		p.Line("Add a node:  %s", add)
		p.Line("Back up:     %s (the key to your snapshots and stored secrets)", display.Printable(o.KeyFile))
	}
	if o.LogFile != "" {
		p.Line("Log:         %s", display.Printable(o.LogFile))
	}
	if o.Joining {
		p.Line("Not joined yet: contacting %s", display.Printable(strings.Join(cfg.Join, ", ")))
	}
}
