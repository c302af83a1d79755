package ctl

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

const (
	// maxChangeLine is the maximum length in bytes of an input line, which may include a bucket.
	maxChangeLine = 2 * change.MaxKey
	// changeBatchBytes is the size at which a batch of keys is sent. JSON can take six times as much,
	// and a request may have 1 MiB.
	changeBatchBytes = 150 << 10
)

func newCtlChanges(a *app, f *clientFlags) *cobra.Command {
	var null bool
	cmd := &cobra.Command{
		Use:   "changes JOB FILE",
		Short: "Report changed keys to a job that follows changes",
		Long: `Report objects that may have been written or deleted at the source of a job that
has the key watch. The job looks each one up and copies it, or deletes it if the
job deletes objects. Order and duplicates do not matter.

FILE has one key per line, relative to the job's source, or BUCKET/KEY if the
job copies all buckets. Keys are taken literally, and empty lines are ignored.
With "-", keys are read from standard input and sent as they arrive.

Exit codes:
  0  the cluster has stored every key
  1  the command failed; it is safe to send the same keys again
  3  some keys were dropped because the job cannot use them`,
		Example: `  brigade ctl changes photos changed.txt
  tail -F uploads.log | brigade ctl changes photos -`,
		Args: term.ArgCount(2, 2),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
			if len(args) == 1 {
				return nil, cobra.ShellCompDirectiveDefault
			}
			return a.completeJobs(f, 1)(cmd, args, word)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkID(args[0]); err != nil {
				return err
			}
			in := a.In
			if args[1] != "-" {
				file, err := fsutil.OpenInput(args[1])
				if err != nil {
					return exitcode.UsageError(err)
				}
				defer file.Close()
				in = file
			}
			return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
				total, err := submitKeys(ctx, c, args[0], keyScanner(in, null))
				if err != nil {
					return err
				}
				return a.printReceipt(cmd, args[0], total)
			})
		},
	}
	cmd.Flags().BoolVar(&null, "null", false, "keys end with a NUL byte instead of a line break")
	return cmd
}

func (a *app) printReceipt(cmd *cobra.Command, id string, r client.Receipt) error {
	err := a.print(cmd, r, "queued %s for job %s", display.Plural(r.Accepted, "key", "keys"), id)
	if err != nil || r.Dropped == 0 {
		return err
	}
	err = fmt.Errorf("%s dropped: %s", display.Plural(r.Dropped, "key was", "keys were"), r.Detail)
	return &exitcode.Error{Code: exitcode.Failed, Err: err}
}

// keyScanner splits the input at line breaks or, if null is set, at NUL bytes.
func keyScanner(in io.Reader, null bool) *bufio.Scanner {
	s := bufio.NewScanner(in)
	s.Buffer(nil, maxChangeLine)
	if null {
		s.Split(func(data []byte, atEOF bool) (int, []byte, error) {
			key, rest, found := bytes.Cut(data, []byte{0})
			if len(data) == 0 || !found && !atEOF {
				return 0, nil, nil
			}
			return len(data) - len(rest), key, nil
		})
	}
	return s
}

// submitKeys sends the keys of the input. Each request holds those that were read during the
// previous one. The first is empty, so that a wrong job or token is reported before any input.
func submitKeys(ctx context.Context, c *client.Client, id string, in *bufio.Scanner) (total client.Receipt, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keys := make(chan string, change.MaxBatch)
	go scanKeys(ctx, in, keys)
	r, err := c.SubmitChanges(ctx, id, nil)
	for err == nil {
		total = client.Receipt{Accepted: total.Accepted + r.Accepted, Dropped: total.Dropped + r.Dropped, Detail: cmp.Or(total.Detail, r.Detail)}
		select {
		case <-ctx.Done():
			return total, ctx.Err()
		case first, more := <-keys:
			if !more {
				return total, cmp.Or(ctx.Err(), scanError(in.Err(), total))
			}
			batch := fillBatch(first, keys)
			r, err = retryTransient(ctx, func() (*client.Receipt, error) { return c.SubmitChanges(ctx, id, batch) })
		}
	}
	return total, err
}

func scanKeys(ctx context.Context, in *bufio.Scanner, keys chan<- string) {
	defer close(keys)
	for in.Scan() {
		if len(in.Bytes()) == 0 {
			continue
		}
		select {
		case keys <- in.Text():
		case <-ctx.Done():
			return
		}
	}
}

func scanError(err error, sent client.Receipt) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, bufio.ErrTooLong) {
		err = fmt.Errorf("it is longer than %d bytes", change.MaxKey)
	}
	return fmt.Errorf("read key %d: %w; the keys before it were sent", sent.Accepted+sent.Dropped+1, err)
}

// fillBatch returns first and as many of the keys that are already waiting as fit in one request.
func fillBatch(first string, keys <-chan string) []string {
	batch, size := []string{first}, len(first)
	for len(keys) > 0 && len(batch) < change.MaxBatch && size < changeBatchBytes {
		key := <-keys
		batch, size = append(batch, key), size+len(key)
	}
	return batch
}
