package audit

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Limits on how many failures are shown.
const (
	maxErrors   = 1000 // failed keys in the JSON output; the files on disk list all of them
	MaxExamples = 5    // example keys per group in a report
	maxReasons  = 20   // distinct reasons in a report; any others are counted together
)

// FailureGroup holds the failures of one error class.
type FailureGroup struct {
	Class string
	Count int64
	First []client.KeyError // at most MaxExamples, or MaxURLExamples of a URL list
}

// Failures summarizes a job's failed keys.
type Failures struct {
	Errors []client.KeyError // at most maxErrors
	Groups []*FailureGroup   // most frequent first

	Missing client.Missing // failed keys that CollectFailures could not read
}

// FailureFiles holds the paths of the files that list failed keys, with their records and as a
// plain key list.
type FailureFiles struct{ Records, List string }

// remove deletes the files left by an earlier pass.
func (f FailureFiles) remove() error {
	for _, name := range []string{f.Records, f.List} {
		if err := os.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("remove the old list of failed keys: %w", err)
		}
	}
	return nil
}

// CollectFailures reads a job's failed keys, writes them to files in dir, and returns a summary
// along with the files' paths. For a parent, buckets must hold its buckets.
func CollectFailures(ctx context.Context, spool transfer.Spool, job *fsm.Job, dir string, buckets ...jobstatus.BucketJob) (Failures, FailureFiles, error) {
	files := FailureFiles{filepath.Join(dir, "failed.jsonl"), filepath.Join(dir, "failed.list")}
	parts := PartsOf(job, buckets)
	hasFailures := func(p Part) bool { return len(p.Job.Failed)+len(p.Job.DeadLinks)+len(p.Job.LostRanges) > 0 }
	if !slices.ContainsFunc(parts, hasFailures) {
		return Failures{}, FailureFiles{}, files.remove()
	}
	c := NewFailureCollector()
	var missing client.Missing
	err := fsutil.WriteStream(files.Records, func(lines io.Writer) error {
		return fsutil.WriteStream(files.List, func(keys io.Writer) error {
			enc := json.NewEncoder(lines)
			enc.SetEscapeHTML(false)
			return EachFailed(ctx, spool, parts, missing.Add, func(r *record.Record) error {
				c.Add(ErrorOf(r))
				shown := *r
				shown.Origin = store.RedactURLs(r.Origin) // users may share this file
				if err := enc.Encode(&shown); err != nil {
					return err
				}
				line := keylist.EncodeKey(r.RawKey())
				if r.Class == record.ClassInvalidLine {
					line = InvalidLineComment(r.Reason)
				}
				_, err := fmt.Fprintln(keys, line)
				return err
			})
		})
	})
	if err != nil {
		return Failures{}, FailureFiles{}, fmt.Errorf("list failed keys: %w", err)
	}
	for _, part := range parts {
		for _, l := range part.Job.LostRanges {
			e := client.NewKeyError(KeyInBucket(part.Bucket, store.RedactKey(string(l.Task.From))), l.Class, RangeReason(l))
			e.GivenUp = true
			c.Add(e)
		}
	}
	failures := c.Sum()
	failures.Missing = missing
	return failures, files, nil
}

// RangeReason returns the message that explains why a key range was abandoned.
func RangeReason(l fsm.LostRange) string {
	if l.Task.Kind == fsm.ListTask {
		return fmt.Sprintf("%s abandoned: %s", display.Plural(l.Task.EndLine-l.Task.Line, "key was", "keys were"), fsm.DisplayReason(l.Reason))
	}
	end := "the end"
	if l.Task.To != nil {
		end = boundText(string(l.Task.To))
	}
	return fmt.Sprintf("the key range from this key to %s was abandoned: %s", end, fsm.DisplayReason(l.Reason))
}

// boundText formats the bound of a key range. The bound just after a key is shown as that key.
func boundText(bound string) string { return display.Printable(strings.TrimSuffix(bound, "\x00")) }

// FailedKeyText formats the key that failed, or the start of the range that was abandoned.
func FailedKeyText(e *client.KeyError) string {
	if e.GivenUp {
		return boundText(e.Exact())
	}
	return display.Printable(e.Exact())
}

// FailureCollector groups a stream of failed keys by error class.
type FailureCollector struct {
	errors  []client.KeyError
	byClass map[string]*FailureGroup
}

// NewFailureCollector returns an empty FailureCollector.
func NewFailureCollector() *FailureCollector {
	return &FailureCollector{byClass: map[string]*FailureGroup{}}
}

// Add counts a failed key. Only the first few keys are retained, as examples.
func (c *FailureCollector) Add(e client.KeyError) {
	if len(c.errors) < maxErrors {
		c.errors = append(c.errors, e)
	}
	g := c.byClass[e.Class]
	if g == nil {
		g = &FailureGroup{Class: e.Class}
		c.byClass[e.Class] = g
	}
	g.Count++
	examples := MaxExamples
	if e.URL != "" {
		examples = MaxURLExamples
	}
	if len(g.First) < examples {
		g.First = append(g.First, e)
	}
}

// Sum returns the collected failures, with the largest group first.
func (c *FailureCollector) Sum() Failures {
	groups := slices.SortedFunc(maps.Values(c.byClass), func(a, b *FailureGroup) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Class, b.Class))
	})
	return Failures{Errors: c.errors, Groups: groups}
}

// These classes mark differences found by a verify job, rather than errors.
const (
	ClassMissing = "missing"
	ClassDiffers = "differs"
)
