package cli

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/logging"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/httpdump"
)

// The values of --log-format and --dump.
const (
	LogText     = "text"
	LogJSON     = "json"
	DumpHeaders = "headers"
	DumpNone    = "none"
)

// DumpUsage is the help text of --dump.
const DumpUsage = "`WHAT` to log of every request to a store and its response: headers (with secrets hidden) or none"

// LogFlags holds the logging flags that nodes and local commands share.
type LogFlags struct{ Level, Format, File, Dump string }

// Register adds the flags to a local command.
func (f *LogFlags) Register(cmd *cobra.Command) {
	fs := cmd.Flags()
	fs.Var(term.NonEmpty(&f.Level), "log-level", "log messages of `LEVEL` and above: debug (includes every failed attempt), info, warn or error")
	fs.Var(term.NonEmpty(&f.Format), "log-format", "log `FORMAT`: text (default) or json (one object per line)")
	fs.Var(term.NonEmpty(&f.File), "log-file", "append the log to `FILE` instead of stderr")
	fs.Var(term.NonEmpty(&f.Dump), "dump", DumpUsage)
	CompleteLogFlags(cmd)
}

// CompleteLogFlags registers the values of the logging flags for shell completion.
func CompleteLogFlags(cmd *cobra.Command) {
	term.CompleteFlag(cmd, "log-level", term.OneOf("debug", "info", "warn", "error"))
	term.CompleteFlag(cmd, "log-format", term.OneOf(LogText, LogJSON))
	term.CompleteFlag(cmd, "dump", term.OneOf(DumpHeaders, DumpNone))
}

// Config validates the flags and returns the log that they describe.
func (f LogFlags) Config() (c logging.Config, err error) {
	if err := c.Level.UnmarshalText([]byte(f.Level)); err != nil {
		return c, exitcode.BadFlag("log-level", "unknown log level %q; allowed: debug, info, warn, error", f.Level)
	}
	c.JSON = f.Format == LogJSON
	if f.Format != LogText && !c.JSON {
		return c, exitcode.BadFlag("log-format", "unknown log format %q; allowed: text, json", f.Format)
	}
	if f.Dump != DumpNone && f.Dump != DumpHeaders {
		return c, exitcode.BadFlag("dump", "unknown value %q; allowed: headers, none", f.Dump)
	}
	if f.File != "" {
		if c.File, err = store.AbsPath(f.File); err != nil {
			return c, exitcode.FatalError(fmt.Errorf("resolve the log file path: %w", err))
		}
	}
	return c, nil
}

// WithLog calls run with a copy of the environment that logs as the flags ask. Without any of the
// flags, there is a log only if BRIGADE_LOG is set and quiet is false.
func (e *Env) WithLog(f LogFlags, quiet bool, run func(*Env) error) error {
	env := e.With(func(*term.App) {})
	env.Overlay = cmp.Or(e.Overlay, new(term.Overlay))
	fromEnv := e.Getenv("BRIGADE_LOG")
	if fromEnv != "" && new(slog.Level).UnmarshalText([]byte(fromEnv)) != nil {
		return exitcode.UsageError(fmt.Errorf("environment: BRIGADE_LOG: invalid log level %q; allowed: debug, info, warn, error", fromEnv))
	}
	if f == (LogFlags{}) && (fromEnv == "" || quiet) {
		return run(env)
	}
	if f.Dump == DumpHeaders {
		f.Level = cmp.Or(f.Level, "debug")
	}
	f.Level, f.Format, f.Dump = cmp.Or(f.Level, fromEnv, "info"), cmp.Or(f.Format, LogText), cmp.Or(f.Dump, DumpNone)
	cfg, err := f.Config()
	if err != nil {
		return err
	}
	log, err := logging.Open(cfg, env.Overlay.Writer(e.Err, e.Terminals.Err))
	if err != nil {
		return exitcode.FatalError(err)
	}
	env.diagnostics.Log, env.logFile = log.Logger, cfg.File
	if f.Dump == DumpHeaders {
		env.diagnostics.Dump = httpdump.New(log.Logger.Handler())
	}
	if log.File == nil {
		return run(env)
	}
	defer log.File.Close()
	if err := logging.MakePrivate(cfg.File); err != nil {
		e.Warnf("other users can read the log file: %v", err)
	}
	err = run(env)
	e.logExit(log.Logger, err)
	return err
}

// logExit logs why a command failed, because the message itself goes only to standard error.
func (e *Env) logExit(log *slog.Logger, err error) {
	if err == nil {
		return
	}
	args := []any{"exit_code", exitcode.Of(err)}
	if exit, ok := errors.AsType[*exitcode.Error](err); !ok || exit.Err != nil {
		args = append(args, "error", store.RedactURLs(e.Hide(err.Error())))
	}
	log.Error("command failed", args...)
}
