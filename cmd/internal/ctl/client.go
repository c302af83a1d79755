package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
)

// errNoNode means that no node is running on this machine.
var errNoNode = errors.New("no node is running on this machine")

// clientFlags holds the flags that select the node to connect to.
type clientFlags struct{ addr, tokenFile, data string }

func (f *clientFlags) register(fs *pflag.FlagSet) {
	fs.StringVar(&f.addr, "addr", "", "`ADDRESS` of a node's API (default: $BRIGADE_ADDR, or the local node)")
	fs.StringVar(&f.tokenFile, "token-file", "", "read the API token from `FILE` (default: $BRIGADE_TOKEN_FILE, or DATA/token)")
	fs.StringVar(&f.data, "data", "", "use `DIR` as the local node's data directory (default: $BRIGADE_DATA)")
}

// words returns the flags that were given, with their values.
func (f *clientFlags) words() (words []string) {
	for _, flag := range [][]string{{"--addr", f.addr}, {"--token-file", f.tokenFile}, {"--data", f.data}} {
		if flag[1] != "" {
			words = append(words, flag...)
		}
	}
	return words
}

// command returns a ctl command that reaches the same node as the current one.
func (a *app) command(verb string, args ...string) cmdline.Command {
	return cmdline.New("ctl "+verb, args...).With(a.node...)
}

// clientAction is the body of a command that calls a node.
type clientAction func(ctx context.Context, cmd *cobra.Command, c *client.Client, args []string) error

// runWithClient returns a RunE function that runs the action do by calling withClient.
func (a *app) runWithClient(f *clientFlags, do clientAction) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
			return do(ctx, cmd, c, args)
		})
	}
}

// withClient calls the function do with a client for the selected node, and a context that a signal
// cancels. It maps the resulting error to an exit code.
func (a *app) withClient(parent context.Context, f *clientFlags, do func(context.Context, *client.Client) error) (err error) {
	a.awaitLocalNode(parent, f)
	found, err := a.findNode(f)
	if err != nil {
		return err
	}
	c, err := found.client()
	if err != nil {
		return err
	}
	if monitor := a.Silence(); monitor != nil {
		c.Waits = monitor
	}
	a.warnOfOpenToken(found.tokenFile)
	a.node = f.words()
	defer func() { err = a.errorOnNode(err) }()
	defer c.Close()
	defer a.renewToken(c, found.tokenFile)
	stopper := process.WatchSignals(parent, a.Signals)
	defer stopper.Close()
	err = do(stopper.Soft, c)
	if err != nil && stopper.Soft.Err() != nil {
		return &exitcode.Error{Code: exitcode.Interrupted, Err: errors.New("interrupted")}
	}
	if hasCode(err, client.CodeInvalidJob) {
		return exitcode.UsageError(err)
	}
	if hasCode(err, client.CodeNoJob) {
		return exitcode.FatalError(fmt.Errorf("%w; run brigade ctl status to list jobs", err))
	}
	if _, ok := errors.AsType[*client.CallError](err); ok {
		return exitcode.FatalError(found.explain(err, f.data))
	}
	return exitcode.FatalOrNil(err)
}

// awaitLocalNode waits briefly if the command is for this machine's node and that is still starting.
func (a *app) awaitLocalNode(ctx context.Context, f *clientFlags) {
	if f.addr != "" || a.Getenv("BRIGADE_ADDR") != "" {
		return
	}
	if data, err := a.DataDir(f.data); err == nil { // findNode reports the error.
		cli.AwaitStartup(ctx, data)
	}
}

// warnOfOpenToken prints a warning if other users of this machine can read the token file.
func (a *app) warnOfOpenToken(file string) {
	info, err := os.Stat(file)
	if err != nil || runtime.GOOS == "windows" || info.Mode().Perm()&0o044 == 0 {
		return
	}
	fmt.Fprintf(a.Err, "warning: other users can read the token file %s (mode %04o) and use your token; run chmod 600 %s\n", file, info.Mode().Perm(), file)
}

// renewToken updates the token file if the node issued a new token during a cluster key rotation. A
// failure is only a warning, because the old token works until the rotation finishes.
func (a *app) renewToken(c *client.Client, file string) {
	token, ok := c.Renewed()
	if !ok {
		return
	}
	if err := client.RenewToken(file, token); err != nil {
		fmt.Fprintf(a.Err, "warning: the cluster key is being rotated, but the token file %s could not be updated "+
			"for the new key: %v; get a new token before the rotation finishes\n", file, err)
	}
}

// foundNode holds a node's address, where that address came from, and the token file to use.
type foundNode struct {
	addr, origin string
	tokenFile    string
}

// client returns a client for the node.
func (n foundNode) client() (*client.Client, error) {
	token, err := fsutil.AwaitFile(n.tokenFile, client.ReadToken)
	if err != nil {
		return nil, exitcode.FatalError(err)
	}
	c, err := client.NewClient(n.addr, token)
	if err != nil {
		return nil, exitcode.UsageError(fmt.Errorf("%w (from %s)", err, n.origin))
	}
	c.Version = buildinfo.Version()
	return c, nil
}

// explain adds the origin of the address to a connection error, plus a hint if the node is
// unreachable.
func (n foundNode) explain(err error, data string) error {
	if errors.Is(err, client.ErrUnreachable) && !errors.Is(err, client.ErrNotHTTP) {
		return fmt.Errorf("%w (from %s); start the node with %s, or use --addr to connect to another one",
			err, n.origin, withData(cmdline.New("node start"), data))
	}
	return fmt.Errorf("%w (from %s)", err, n.origin)
}

// client locates the node and its token, and returns a client for it.
func (a *app) client(f *clientFlags) (*client.Client, error) {
	n, err := a.findNode(f)
	if err != nil {
		return nil, err
	}
	return n.client()
}

// findNode determines the node's address and token file. Flags take precedence over environment
// variables, which take precedence over the local node's data directory.
func (a *app) findNode(f *clientFlags) (n foundNode, err error) {
	n = foundNode{addr: f.addr, origin: "--addr", tokenFile: cmp.Or(f.tokenFile, a.Getenv("BRIGADE_TOKEN_FILE"))}
	if n.addr == "" {
		n.addr, n.origin = a.Getenv("BRIGADE_ADDR"), "BRIGADE_ADDR"
	}
	if n.addr != "" && n.tokenFile != "" {
		return n, nil
	}
	data, err := a.DataDir(f.data)
	if err != nil {
		return n, err
	}
	if n.addr == "" {
		n.origin = client.AddrFile(data)
		if n.addr, err = client.ReadAddr(data); err != nil {
			return n, exitcode.FatalError(explainNoAddress(err, data, f.data == "" && a.Getenv("BRIGADE_DATA") == ""))
		}
	}
	if n.tokenFile == "" {
		n.tokenFile = client.LocalTokenFile(data)
	}
	return n, nil
}

// explainNoAddress explains a failure to read the node's address from a data directory. If the user
// did not specify a directory (byDefault), they may mean the system service's node, whose directory
// only root can read. In that case the error must not suggest starting a second node.
func explainNoAddress(err error, data string, byDefault bool) error {
	const cure = "run this command as root, or pass --addr and --token-file"
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("no permission to read the data directory %s; %s", data, cure)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if _, err := client.ReadAddr(process.SystemDataDir); byDefault && errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w with the data directory %s; to use the system service's node in %s, %s", errNoNode, data, process.SystemDataDir, cure)
	}
	start := cmdline.New("ctl start")
	if !byDefault {
		start = withData(start, data)
	}
	return fmt.Errorf("%w with the data directory %s; start one with %s, or use --addr to connect to another node", errNoNode, data, start)
}

// withData adds a data directory to a command, unless it is "".
func withData(c cmdline.Command, data string) cmdline.Command {
	return c.With((&clientFlags{data: data}).words()...)
}

// hasCode reports whether err is a node's response with one of the given problem codes.
func hasCode(err error, codes ...string) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && slices.Contains(codes, p.Code())
}
