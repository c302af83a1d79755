package localcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// streamer implements `brigade rcat`.
type streamer struct {
	*app
	flags        importFlags
	expectedSize string
	allowEmpty   bool
	input        countedInput
}

// streamResult is the JSON output of `brigade rcat`.
type streamResult struct {
	DryRun     bool              `json:"dry_run,omitempty"`
	Object     string            `json:"-"`
	Bytes      int64             `json:"bytes"`
	ETag       string            `json:"etag,omitempty"`
	Checksums  map[string]string `json:"checksums,omitempty"`
	VerifiedBy string            `json:"verified_by,omitempty"`
	Lost       []string          `json:"lost,omitempty"`
}

// streamFlags holds the flags of import that apply to a stream, and ignoredStreamFlags those that have no
// effect, but that scripts pass to every command.
var (
	streamFlags = strings.Fields("dry-run quiet progress yes set verify create-bucket state-dir " +
		"cache-control content-type content-disposition content-encoding content-language expires header " +
		"set-metadata set-tag lock-mode lock-until legal-hold dst-sse-c-key dst-option " +
		"bandwidth bwlimit concurrency memory patience")
	ignoredStreamFlags = strings.Fields("patterns verbose checksum transfers retries")
)

// streamKeys holds the job keys, and groups of keys, that apply to a stream.
var streamKeys = strings.Fields("destination set preserve object_lock multipart limits verify buckets.create")

// NewRcat returns the `brigade rcat` command.
func NewRcat(env *cli.Env) *cobra.Command {
	s := &streamer{app: &app{env}, flags: importFlags{command: "rcat", renames: true}}
	cmd := &cobra.Command{
		Use:     "rcat OBJECT",
		Aliases: []string{"pipe"},
		Short:   "Write standard input to one object",
		Long: `Write standard input to one object, and verify it. An existing object is
replaced only after the input has ended.

A stream cannot resume, and Brigade cannot tell if the command that produces it
has failed, so check that command's exit code too.

Exit codes:
  0    success
  1    the object could not be written or verified
  2    usage error
  130  interrupted`,
		Example: `  pg_dump shop | brigade rcat nas:backup/db.sql
  tar c /data | brigade rcat s3://archive/data.tar --expected-size 3TiB`,
		Args: term.ArgCount(1, 1),
		RunE: s.execute,
	}
	accepted := slices.Concat(streamFlags, ignoredStreamFlags, logFlags)
	s.flags.registerSome(env, cmd, func(name string) bool { return slices.Contains(accepted, name) })
	for _, name := range ignoredStreamFlags {
		cmd.Flag(name).Hidden = true
	}
	fs := cmd.Flags()
	fs.Var(term.NonEmpty(&s.expectedSize), "expected-size", "the approximate `SIZE` of the input, which must not be far too low; needed above 1TiB")
	fs.Int64Var(&s.input.required, "size", store.UnknownSize, "write nothing unless the input has exactly `N` bytes")
	fs.BoolVar(&s.allowEmpty, "allow-empty", false, "let empty input replace an object that is not empty")
	cmd.Flag("size").DefValue, cmd.Flag("concurrency").DefValue = "0", "0" // The help omits such defaults.
	cmd.Flag("concurrency").Usage = "maximum number of parts in memory (default 4 to 24, by their size)"
	cmd.Flag("progress").Usage = "show how much of the input has been read"
	cmd.Flag("verify").Usage = "verification `MODE`: none, size or checksum (default)"
	cmd.Flag("create-bucket").Usage = "create the destination bucket if it is missing"
	return cmd
}

func (s *streamer) execute(cmd *cobra.Command, args []string) error {
	f := &s.flags
	f.json = term.WantsJSON(cmd)
	if err := s.Harden(false); err != nil {
		return exitcode.FatalError(err)
	}
	j, err := s.describe(args[0])
	if err != nil {
		return err
	}
	expected, err := conf.ParseSize(cmp.Or(s.expectedSize, "0"))
	if err != nil {
		return exitcode.BadFlag("expected-size", "%v", err)
	}
	s.Warn(f.notes)
	if s.input.required < store.UnknownSize { // -1 is rclone's value for an unknown size.
		s.Warnf("--size %d is negative, so the length of the input is not checked", s.input.required)
	}
	s.input.Reader = s.In
	growPipe(s.In)
	stream := transfer.Stream{Content: &s.input, ExpectedSize: max(expected, s.input.required), AllowEmpty: s.allowEmpty}
	return s.diagnose(f, func(a *app) error {
		s.app = a
		return s.untilSignal(cmd.Context(), func(ctx context.Context) error { return s.write(ctx, j, stream) })
	})
}

// describe returns the job for the command line. It rejects the keys that a stream would ignore.
func (s *streamer) describe(object string) (*conf.Job, error) {
	f := &s.flags
	if err := f.validate(); err != nil {
		return nil, err
	}
	for _, assignment := range f.Set {
		key, _, _ := strings.Cut(assignment, "=")
		group, _, _ := strings.Cut(key, ".")
		if !slices.Contains(streamKeys, group) && !slices.Contains(streamKeys, key) {
			return nil, exitcode.BadFlag("set", "%.100s does not apply to a stream; allowed: %s", key, strings.Join(streamKeys, ", "))
		}
	}
	j, err := describe([]string{"-", object}, f)
	if err != nil {
		return nil, err
	}
	if j.ObjectLock != (fsm.LockSpec{}) && j.Verify != "checksum" {
		return nil, exitcode.UsageError(j.Fail("verify", "only a verified stream can be locked", "checksum"))
	}
	return j, s.ConfirmLock(j, f.yes || f.dryRun)
}

// untilSignal calls run with a context that the first signal cancels. The second signal ends the wait for
// run to clean up.
func (s *streamer) untilSignal(ctx context.Context, run func(context.Context) error) (err error) {
	stop := process.WatchSignals(ctx, s.Signals)
	defer stop.Close()
	done := make(chan error, 1)
	go func() { done <- run(stop.Soft) }()
	select {
	case err = <-done:
	case <-stop.Hard.Done():
		return &exitcode.Error{Code: exitcode.Interrupted, Err: errors.New("interrupted; an upload may remain open")}
	}
	if err == nil || stop.Soft.Err() == nil {
		return explainStreamError(err, s.expectedSize != "")
	}
	if open, ok := errors.AsType[*transfer.OpenUploadError](err); ok {
		s.Warnf("%v", open)
	}
	return &exitcode.Error{Code: exitcode.Interrupted, Err: errors.New("interrupted; a stream cannot resume")}
}

// explainStreamError adds the remedy to err, which may be nil. estimated is set if the user gave
// --expected-size.
func explainStreamError(err error, estimated bool) error {
	tooLong, isTooLong := errors.AsType[*transfer.StreamLimitError](err)
	switch {
	case errors.Is(err, transfer.ErrEmptyStream):
		return fmt.Errorf("nothing was written: %w; to replace the object anyway, add --allow-empty", err)
	case isTooLong && tooLong.ByEstimate && estimated:
		return fmt.Errorf("nothing was written: %w; the estimate is too low, so raise --expected-size", err)
	case isTooLong && tooLong.ByEstimate:
		return fmt.Errorf("nothing was written: %w; give its approximate size with --expected-size", err)
	case isTooLong && tooLong.ByMemory:
		return fmt.Errorf("nothing was written: %w; to allow larger parts, raise --memory", err)
	}
	return err
}

// write writes or previews the stream, and prints the result.
func (s *streamer) write(ctx context.Context, j *conf.Job, stream transfer.Stream) error {
	f, env := &s.flags, s.Jobs()
	env.RejectLookalikes = true
	env.ThrottleTimeout = max(f.outageTimeout, time.Nanosecond) // 0 would select the default
	opts := localrun.Options{StateDir: f.stateDir, OutageTimeout: f.outageTimeout, Limits: f.limits()}
	opts.Limits.ExplicitConcurrency = f.changed("concurrency") // rclone's --transfers counts objects.
	to, err := localrun.NewStreamer(ctx, env, j, opts)
	if err != nil {
		return err
	}
	if s.Terminals.In && !f.quiet {
		fmt.Fprintln(s.Err, "reading the content from the terminal")
	}
	if f.dryRun {
		return s.preview(ctx, to)
	}
	stopProgress := s.showBytesRead(ctx)
	res, err := to.Write(ctx, stream)
	stopProgress()
	if err != nil {
		return err
	}
	return s.printResult(streamResult{
		Object: to.Target(), Bytes: res.Source.Size, ETag: res.Destination.ETag, Checksums: res.Sums.Hex(),
		VerifiedBy: res.SentChecked, Lost: record.LossLines(res.Lost),
	})
}

// preview checks the destination. It also reads the input, whose producer would fail if the pipe closed.
func (s *streamer) preview(ctx context.Context, to *localrun.Streamer) error {
	if err := to.Check(ctx); err != nil {
		return err
	}
	drained := make(chan error, 1)
	go func() {
		_, err := io.Copy(io.Discard, &s.input)
		drained <- err
	}()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-drained:
		if err != nil {
			return err
		}
	}
	return s.printResult(streamResult{DryRun: true, Object: to.Target(), Bytes: s.input.read.Load()})
}

func (s *streamer) printResult(r streamResult) (err error) {
	for _, loss := range r.Lost {
		s.Warnf("not stored: %s", loss)
	}
	summary := display.Bytes(r.Bytes) + " to " + display.Printable(r.Object)
	switch {
	case s.flags.json:
		err = s.PrintJSON(r)
	case r.DryRun:
		_, err = fmt.Fprintf(s.Out, "would write %s\n", summary)
	case s.flags.quiet:
	case r.VerifiedBy != "":
		_, err = fmt.Fprintf(s.Out, "wrote %s, verified (%s)\n", summary, r.VerifiedBy)
	default:
		_, err = fmt.Fprintf(s.Out, "wrote %s\n", summary)
	}
	return err
}
