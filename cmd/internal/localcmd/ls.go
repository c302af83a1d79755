package localcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/browse"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// browser implements the commands that open one location and run no job.
type browser struct {
	*app
	flags      importFlags
	long, dirs bool
	allBuckets bool
	out        *bufio.Writer
}

const browseExitCodes = `

Exit codes:
  0    success
  1    the location could not be listed
  2    usage error
  3    some entries could not be read
  130  interrupted`

// NewList returns the `brigade ls` command.
func NewList(env *cli.Env) *cobra.Command {
	b := &browser{app: &app{env}}
	cmd := &cobra.Command{
		Use:   "ls LOCATION",
		Short: "List objects, directories or buckets",
		Long: `Print the key of every object under LOCATION, relative to it, one per line. The
output is a valid key list. With --json, each line is a JSON object.

If LOCATION is a remote or URL without a bucket, ls lists the buckets. With
--all-buckets, it lists their objects as BUCKET/KEY.

Credentials are found as for the source of "brigade import".` + browseExitCodes,
		Example: `  brigade ls s3://archive/photos
  brigade ls -l s3://archive/photos --include '*.jpg'
  brigade ls --dirs s3://archive
  brigade ls s3://`,
	}
	b.registerListing(cmd, b.list)
	cmd.Flags().BoolVarP(&b.long, "long", "l", false, "also print the size in bytes and the modification time")
	cmd.Flags().BoolVar(&b.dirs, "dirs", false, "list only the directories directly under LOCATION")
	acceptRecursive(cmd)
	return cmd
}

// NewSize returns the `brigade size` command.
func NewSize(env *cli.Env) *cobra.Command {
	b := &browser{app: &app{env}}
	cmd := &cobra.Command{
		Use:   "size LOCATION",
		Short: "Print the number and total size of objects",
		Long: `Count the objects that "brigade ls" would list, and add up their sizes.

If LOCATION is a remote or URL without a bucket, size prints a line for each
bucket, and then the total.` + browseExitCodes,
		Example: `  brigade size s3://archive/photos
  brigade size /data --exclude '*.tmp' --json`,
	}
	b.registerListing(cmd, b.size)
	return cmd
}

// Flags of import that also apply to the commands that run no job.
var (
	selectionFlags = []string{
		"include", "exclude", "include-from", "exclude-from", "filter", "filter-from", "exclude-if-present", "ignore-case", "patterns",
		"files-from", "raw-names", "since", "min-size", "max-size", "min-age", "max-age",
	}
	logFlags = []string{"log-level", "log-file", "log-format", "dump"}
)

// registerListing calls register with the flags that apply to a listing.
func (b *browser) registerListing(cmd *cobra.Command, run func(context.Context, *conf.Job) error) {
	b.register(cmd, slices.Concat(selectionFlags, logFlags, []string{"links", "copy-links", "empty-dirs", "one-file-system", "at", "set"}), run)
	cmd.Flags().BoolVar(&b.allBuckets, "all-buckets", false, "include the objects of every bucket of a server")
}

// register adds the named flags of import to cmd, and makes it call run with the list job that its
// command line describes.
func (b *browser) register(cmd *cobra.Command, flags []string, run func(context.Context, *conf.Job) error) {
	f := &b.flags
	f.registerSome(b.Env, cmd, func(name string) bool { return slices.Contains(flags, name) })
	acceptOutputFlags(cmd)
	cmd.Args = term.ArgCount(1, 1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		f.browses, f.Type, f.json = true, fsm.TypeList, term.WantsJSON(cmd)
		if err := b.Harden(false); err != nil {
			return exitcode.FatalError(err)
		}
		if err := f.resolveSince(time.Now()); err != nil {
			return err
		}
		j, err := describe(args, f)
		if err != nil {
			return err
		}
		b.Warn(f.notes)
		return b.diagnose(f, func(a *app) error {
			b.app = a
			return b.stream(cmd.Context(), j, run)
		})
	}
}

// stream calls run with buffered output. A reader that closes the pipe early, as head does, ends the
// command successfully.
func (b *browser) stream(ctx context.Context, j *conf.Job, run func(context.Context, *conf.Job) error) error {
	pipe := make(chan os.Signal, 1)
	signal.Notify(pipe, syscall.SIGPIPE) // Otherwise the signal would end the process.
	defer signal.Stop(pipe)
	stop := process.WatchSignals(ctx, b.Signals)
	defer stop.Close()
	b.out = bufio.NewWriter(b.Out)
	err := run(stop.Soft, j)
	flushErr := b.out.Flush() // also returns the error of any earlier write
	switch {
	case errors.Is(flushErr, syscall.EPIPE):
		return nil
	case err != nil && stop.Soft.Err() != nil:
		return exitcode.Reported(exitcode.Interrupted)
	case err != nil:
		return err
	}
	return flushErr
}

// service returns the job's source if it is a whole server, and nil otherwise.
func (b *browser) service(j *conf.Job) (*job.Side, error) {
	service, err := browse.Service(b.Jobs(), j)
	if err == nil && service == nil && b.allBuckets {
		return nil, exitcode.BadFlag("all-buckets", "requires a remote or URL without a bucket")
	}
	return service, err
}

// open opens the job's source and calls read with it. If service is not nil, it does so for each
// bucket, and passes the bucket's name. Unreadable entries and buckets cause warnings and exit code 3.
func (b *browser) open(ctx context.Context, j *conf.Job, service *job.Side, read func(bucket string, at *browse.Location) error) error {
	env := b.Jobs()
	env.RejectLookalikes = true
	if b.flags.quiet {
		env.Notes = nil
	}
	code := exitcode.OK
	unreadable := func(key string, err error) {
		code = exitcode.Failed
		b.Warnf("cannot read %s: %s", store.RedactKey(key), store.RedactURLs(err.Error()))
	}
	visit := func(bucket string, at *browse.Location) error {
		defer func() { _ = at.Close() }() // nothing was written
		at.Unreadable = func(key string, err error) { unreadable(audit.KeyInBucket(bucket, key), err) }
		err := read(bucket, at)
		if at.IsEmpty() || errors.Is(err, browse.ErrNotObject) {
			b.suggestSource(ctx, &b.flags, at.Source())
		}
		return err
	}
	if service == nil {
		at, err := browse.Open(ctx, env, j, b.dirs)
		if err == nil {
			err = visit("", at)
		}
		return cmp.Or(err, exitcode.Reported(code))
	}
	if j.Filter.KeysFrom != "" {
		return exitcode.UsageError(errors.New("a key list cannot be used with a whole server, because it belongs to one bucket"))
	}
	buckets, err := browse.Buckets(ctx, env, service)
	if err != nil {
		return err
	}
	for _, bucket := range buckets {
		at, err := browse.OpenBucket(ctx, env, j, service, bucket)
		if err != nil && ctx.Err() == nil {
			unreadable(bucket.Name+"/", err)
			continue
		}
		if err == nil {
			err = visit(bucket.Name, at)
		}
		if err != nil {
			return err
		}
	}
	return exitcode.Reported(code)
}

// listEntry is the JSON output of `brigade ls` for one object or directory.
type listEntry struct {
	ListedKey
	Modified time.Time `json:"modified,omitzero"`
	ETag     string    `json:"etag,omitempty"`
	Dir      bool      `json:"dir,omitempty"`
}

func (b *browser) list(ctx context.Context, j *conf.Job) error {
	service, err := b.service(j)
	if err != nil {
		return err
	}
	if service != nil && !b.allBuckets {
		buckets, err := browse.Buckets(ctx, b.Jobs(), service)
		for _, bucket := range buckets {
			_ = b.print(bucket, b.ListLine(bucket.Name), "-", bucket.Created) // stream returns write errors
		}
		return err
	}
	shown := false
	err = b.open(ctx, j, service, func(bucket string, at *browse.Location) error {
		show := func(o *store.Object) error {
			shown = true
			return b.printObject(audit.KeyInBucket(bucket, o.Key), o)
		}
		if b.dirs {
			return at.Directories(ctx, func(name string) error { return show(&store.Object{Key: name, Kind: store.KindDir}) })
		}
		return at.Objects(ctx, show)
	})
	if err == nil && !shown && b.Wildcard != "" {
		(&console{b.app, &b.flags}).Notef("%s", noMatchText(b.Wildcard))
	}
	return err
}

func (b *browser) printObject(name string, o *store.Object) error {
	key, size := client.NewKey(name), "-"
	if o.Kind != store.KindDir && o.Size >= 0 {
		size = fmt.Sprint(o.Size)
	}
	entry := listEntry{ListedKey{key.Key, key.KeyBase64, o.Size}, record.ValidTime(o.ModTime), o.ETag, o.Kind == store.KindDir}
	return b.print(entry, b.nameLine(name), size, o.ModTime)
}

// nameLine is like ListLine, but also encodes the keys that --files-from would alter or ignore.
func (b *browser) nameLine(key string) string {
	if line := b.ListLine(key); line != key {
		return line
	}
	return job.EncodeName(key)
}

// print prints one line of a listing in the format that the flags select.
func (b *browser) print(document any, name, size string, modified time.Time) (err error) {
	switch {
	case b.flags.json:
		err = display.NewJSONEncoder(b.out).Encode(document)
	case b.long && modified.IsZero():
		_, err = fmt.Fprintf(b.out, "%12s %-19s %s\n", size, "-", name)
	case b.long:
		_, err = fmt.Fprintf(b.out, "%12s %s %s\n", size, modified.Local().Format(time.DateTime), name)
	default:
		_, err = fmt.Fprintln(b.out, name)
	}
	if err == nil && b.Terminals.Out {
		return b.out.Flush()
	}
	return err
}

// sizeEntry is the JSON output of `brigade size`.
type sizeEntry struct {
	Name    string      `json:"name,omitempty"` // set only in Buckets
	Bytes   int64       `json:"bytes"`
	Objects int64       `json:"objects"`
	Buckets []sizeEntry `json:"buckets,omitempty"` // the parts of a whole server
}

func (e *sizeEntry) String() string {
	return fmt.Sprintf("%s, %s (%s bytes)", display.Plural(e.Objects, "object", "objects"), display.Bytes(e.Bytes), humanize.Comma(e.Bytes))
}

func (b *browser) size(ctx context.Context, j *conf.Job) error {
	service, err := b.service(j)
	if err != nil {
		return err
	}
	var total sizeEntry
	err = b.open(ctx, j, service, func(bucket string, at *browse.Location) error {
		part := sizeEntry{Name: bucket}
		err := at.Objects(ctx, func(o *store.Object) error {
			part.Objects, part.Bytes = part.Objects+1, part.Bytes+max(o.Size, 0)
			return nil
		})
		total.Objects, total.Bytes = total.Objects+part.Objects, total.Bytes+part.Bytes
		if err != nil || service == nil {
			return err
		}
		total.Buckets = append(total.Buckets, part)
		if b.flags.json {
			return nil
		}
		return b.print(nil, bucket+": "+part.String(), "", time.Time{})
	})
	if err != nil && exitcode.Of(err) != exitcode.Failed {
		return err
	}
	return cmp.Or(b.print(total, total.String(), "", time.Time{}), err)
}
