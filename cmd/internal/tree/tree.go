// Package tree builds the command tree. The top-level commands are implemented in sibling packages.
package tree

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/compat"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/machine"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// timeScaleVariable names the environment variable that holds cli.Env.TimeScale. The linker sets it
// only in the binary for tests, because nodes with different scales would break the leases.
var timeScaleVariable string

// Main runs the command in os.Args and exits the process. version is the version stamped into the
// binary at link time, or "" if there is none.
func Main(version string) {
	machine.PaceGC()
	buildinfo.Stamp = version
	log.SetOutput(io.Discard) // net/http logs malformed responses, but also returns them as errors
	job.TrimVendorVariables()
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, process.StopSignals()...)
	stopped, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM) // SIGHUP may mean a reload.
	context.AfterFunc(stopped, fsutil.InterruptInput)
	a := &cli.Env{
		App: &term.App{
			In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv, Environ: os.Environ,
			Signals: signals, Terminals: term.SystemTerminals(), OpenTerminal: term.OpenSystemTerminal, Protect: process.Harden,
			NotifyStop: func() (context.Context, context.CancelFunc) {
				return signal.NotifyContext(context.Background(), process.StopSignals()...)
			},
		},
		Stores: job.Providers(),
	}
	if timeScaleVariable != "" {
		scale, _ := strconv.ParseFloat(os.Getenv(timeScaleVariable), 64) // 0 after an error, which means 1
		a.TimeScale = protocol.TimeScale(scale)
	}
	os.Exit(Run(context.Background(), a, os.Args[1:]))
}

// Run executes one command line and returns the exit code.
func Run(ctx context.Context, a *cli.Env, args []string) int {
	original := a
	out := &writeTracker{Writer: a.Out}
	json := wantsJSON(args)
	if json {
		a = a.With(func(t *term.App) { t.Out = out })
	}
	env := *a
	env.Args, a = args, &env
	a.Attended = a.Terminals.Out && a.Terminals.Err && !json
	a.NoteSecrets(args)
	defer term.BeginCompletion(args)()
	commands := newCommandTree(a)
	commands.buildFor(args)
	root := commands.root
	watchServers(a, root, args)
	defer a.IgnoreServers()
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	if lines := compat.Split(root, compatEnv(commands), args); lines != nil {
		return runEach(ctx, original, lines)
	}
	typed := args
	args, err := translateArgs(commands, typed)
	if err == nil {
		commands.buildFor(args)
		args, err = normalizeArgs(root, args)
	}
	if err == nil {
		root.SetArgs(args)
		err = root.ExecuteContext(ctx)
	}
	if err == nil {
		return exitcode.OK
	}
	var exit *exitcode.Error
	if !errors.As(err, &exit) {
		exit = exitcode.FatalError(err)
	}
	if fsutil.WasInputInterrupted() { // The command has taken that for invalid input.
		exit = &exitcode.Error{Code: exitcode.Interrupted, Err: errors.New("interrupted while reading the input")}
	}
	if exit.Err == nil {
		return exit.Code
	}
	if _, ok := errors.AsType[*job.WrongKeyError](err); ok && a.Attended {
		exit = &exitcode.Error{Code: exit.Code, Err: a.ExplainWrongKey(err)}
	}
	message := display.EscapeControls(display.OneLine(exit.Err.Error()))
	if job.IsWildcardError(exit.Err) {
		if line := compat.WithoutWildcard(root, compatEnv(commands), typed); line != nil && a.CanPaste(line) {
			message += "; for the objects that match, run: " + cmdline.New("").With(line...).String()
		}
	}
	message = a.Hide(message)
	_, _ = fmt.Fprintf(a.Err, "brigade: %s\n", message)
	if document := newRefusal(exit, message); json && !out.wrote && document != nil {
		_ = a.PrintJSON(document) // the exit code still reports the failure
	}
	return exit.Code
}

// watchServers makes a command name the servers that keep it waiting, unless it is quiet or prints JSON.
// The translation of a line may send requests before its flags are parsed.
func watchServers(a *cli.Env, root *cobra.Command, args []string) {
	isQuiet := func(arg string) bool { return slices.Contains([]string{"-q", "--quiet", "--only-show-errors"}, arg) }
	if wantsJSON(args) || slices.ContainsFunc(args, isQuiet) {
		return
	}
	a.WatchServers()
	root.PersistentPreRun = func(cmd *cobra.Command, _ []string) {
		if quiet, _ := cmd.Flags().GetBool("quiet"); quiet { // Not every command has the flag.
			a.IgnoreServers()
		}
	}
}

// runEach runs several command lines, and returns the highest exit code. A failure affects only its own
// line, but an interruption ends them all.
func runEach(ctx context.Context, a *cli.Env, lines [][]string) (code int) {
	for _, line := range lines {
		code = max(code, Run(ctx, a, line))
		if code == exitcode.Interrupted {
			break
		}
	}
	return code
}

// Refusal is the JSON document that a command prints with --json when it fails before producing any
// output.
type Refusal struct {
	State string       `json:"state"` // always "refused"
	Error RefusalCause `json:"error"`
}

// RefusalCause describes why a command failed.
type RefusalCause struct {
	Class   string `json:"class"`
	Message string `json:"message"`
}

// wantsJSON reports whether args contains --json. It runs before the flags are parsed, so that flag
// errors can be reported as JSON too.
func wantsJSON(args []string) bool {
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	return slices.Contains(args, "--json") || slices.Contains(args, "--json=true")
}

// writeTracker records whether anything has been written.
type writeTracker struct {
	io.Writer
	wrote bool
}

// Write implements io.Writer.
func (c *writeTracker) Write(p []byte) (int, error) {
	c.wrote = c.wrote || len(p) > 0
	return c.Writer.Write(p)
}

// newRefusal returns the JSON document for a fatal or usage error. It returns nil for other exit
// codes, because a run that was interrupted or had failures prints its own document.
func newRefusal(exit *exitcode.Error, message string) *Refusal {
	if exit.Code != exitcode.Fatal && exit.Code != exitcode.Usage {
		return nil
	}
	return &Refusal{State: "refused", Error: RefusalCause{Class: errorClass(exit), Message: message}}
}

// errorClass returns the class of a store error, the problem code of an API error, "usage" for a
// usage error, or "other".
func errorClass(exit *exitcode.Error) string {
	var (
		storeErr  *store.Error
		preflight *scheduler.PreflightError
		problem   *client.Problem
	)
	switch {
	case errors.As(exit.Err, &preflight) && preflight.Class != "":
		return preflight.Class
	case errors.As(exit.Err, &storeErr):
		return string(storeErr.Class)
	case errors.As(exit.Err, &problem) && problem.Code() != "":
		return problem.Code()
	case exit.Code == exitcode.Usage:
		return "usage"
	}
	return "other"
}
