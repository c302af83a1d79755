// Package oldtoolscmd implements the commands for users of ossimport and osstransfer: `brigade convert`,
// and `brigade oldtools`, the hidden command that the scripts in deploy/oldtools call. Package oldtools
// does the work of the second.
package oldtoolscmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/deploy"
	"github.com/bucketbrigade/brigade/internal/job/export"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/node"
	"github.com/bucketbrigade/brigade/internal/oldtools"
)

const (
	startTimeout  = 5 * time.Minute  // as for ctl start
	updateTimeout = 20 * time.Second // after this time, a script leaves the lists to the watcher
)

// Configurer is the type of nodecmd.Configure.
type Configurer func(getenv func(string) string, file string, flags map[string]string) (*node.Config, func() error, error)

// command is one call from a script.
type command struct {
	*cli.Env
	configure Configurer
	home      oldtools.Home
	hasHome   bool
}

// New returns the `brigade oldtools` command.
func New(env *cli.Env, configure Configurer) *cobra.Command {
	return &cobra.Command{
		Use: "oldtools TOOL DIR STEP [JOB...]", Hidden: true,
		Short: "Run a step of ts.py or console.sh",
		Long: `Oldtools runs a step of the script for TOOL, ossimport or osstransfer, that is in DIR. It is not
meant to be called directly, and changes with the scripts.

  start, restart   start this machine's node
  lists            update the failure lists, now and in the background
  forget           remove the failure lists of the given jobs
  stop             update the failure lists for the last time`,
		Example: "  brigade oldtools osstransfer /srv/osstransfer start",
		Args:    cobra.MinimumNArgs(3),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] != export.Ossimport && args[0] != export.Osstransfer {
				return exitcode.UsageError(fmt.Errorf("unknown tool %q", args[0]))
			}
			dir, err := filepath.Abs(args[1])
			if err != nil {
				return err
			}
			working, _ := os.Getwd() // Without one, only the script's directory counts.
			c := &command{Env: env, configure: configure}
			c.home, c.hasHome = oldtools.FindHome(args[0], dir, cmp.Or(working, dir))
			stopper := process.WatchSignals(cmd.Context(), env.Signals)
			defer stopper.Close()
			return stopper.WrapError(exitcode.FatalOrNil(c.run(stopper.Soft, args[2], args[3:])))
		},
	}
}

func (c *command) run(ctx context.Context, step string, jobs []string) error {
	switch {
	case step == "start", step == "restart":
		return c.start(ctx, step == "restart")
	case !c.hasHome:
		return nil
	}
	switch step {
	case "lists":
		c.warnOfLists(c.updateLists(ctx, true))
	case "stop":
		c.warnOfLists(c.home.StopWatcher())
		c.warnOfLists(c.updateLists(ctx, false))
	case "forget":
		for _, id := range jobs {
			if conf.ValidID(id) {
				c.warnOfLists(c.home.Lists().Remove(id))
			}
		}
	case "watch":
		return c.home.Watch(ctx, c.connect)
	default:
		return exitcode.UsageError(fmt.Errorf("unknown step %q; use the script that came with this version", step))
	}
	return nil
}

// warnOfLists reports an error as a warning, because the lists must not fail a script's command.
func (c *command) warnOfLists(err error) {
	if err != nil {
		c.Warnf("cannot update the failure lists in %s: %v", c.home.Dir, err)
	}
}

func (c *command) start(ctx context.Context, restart bool) (err error) {
	local := deploy.Local{Timeout: startTimeout, Getenv: c.Getenv, Warnings: c.Err}
	if c.hasHome {
		if local.LogFile, err = c.home.LogFile(); err != nil {
			c.Warnf("cannot keep the log in %s: %v", c.home.Dir, err)
		}
	}
	if !c.hasHome || c.home.Tool == export.Ossimport {
		return c.startAsItIs(ctx, local, restart)
	}
	file, service, err := local.Deployment(ctx)
	if err != nil {
		return err
	}
	n := oldtools.Node{Connect: c.connect, Service: service}
	n.Configure = func(flags map[string]string) (*node.Config, func() error, error) {
		return c.configure(c.Getenv, file, flags)
	}
	helper, err := oldtools.Starter{Home: c.home, Node: n, Local: local, Restart: restart, Out: c.Out}.Start(ctx)
	if err == nil && !helper {
		c.warnOfLists(c.updateLists(ctx, true))
	}
	return err
}

// startAsItIs does what ctl start and ctl restart do.
func (c *command) startAsItIs(ctx context.Context, local deploy.Local, restart bool) error {
	start := local.Start
	if restart {
		start = local.Restart
	}
	status, err := start(ctx)
	if err == nil {
		_, err = fmt.Fprintln(c.Out, status)
	}
	return err
}

// updateLists updates the failure lists, and with watch keeps doing so in the background.
func (c *command) updateLists(ctx context.Context, watch bool) error {
	api, err := c.connect()
	if err != nil {
		return nil //nolint:nilerr // The script's own command reports that no node is running.
	}
	defer api.Close()
	if watch {
		if err := c.home.StartWatcher("oldtools", c.home.Tool, c.home.Dir, "watch"); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	if err := c.home.UpdateLists(ctx, api); ctx.Err() == nil {
		return err
	}
	return nil
}

// connect returns a client for the node that ctl would use.
func (c *command) connect() (*client.Client, error) {
	data, err := c.DataDir("")
	if err != nil {
		return nil, err
	}
	address := c.Getenv("BRIGADE_ADDR")
	if address == "" {
		if address, err = client.ReadAddr(data); err != nil {
			return nil, err
		}
	}
	token, err := client.ReadToken(cmp.Or(c.Getenv("BRIGADE_TOKEN_FILE"), client.LocalTokenFile(data)))
	if err != nil {
		return nil, err
	}
	api, err := client.NewClient(address, token)
	if err == nil {
		api.Version = buildinfo.Version()
	}
	return api, err
}
