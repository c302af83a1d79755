package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file presents the URLs of a URL list that did not arrive.

// MaxURLExamples is the number of dead links, and of other failed URLs, that summaries show.
const MaxURLExamples = 20

// ListHeader is the first line of an exported list. It keeps unusual lines from being mistaken for
// another program's output.
const ListHeader = "# keys"

// markDeadLink is like MarkFailed.
const markDeadLink = `"class":"` + record.ClassDeadLink + `"`

// IsRetryable is record.Record.IsRetryable for a record that has not been decoded.
func IsRetryable(line []byte) bool {
	if bytes.Contains(line, []byte(`failed"`)) && bytes.Contains(line, []byte(MarkFailed)) { // The first is faster.
		return true
	}
	return bytes.Contains(line, []byte(`-link"`)) && bytes.Contains(line, []byte(markDeadLink))
}

// ErrorOf describes a failed object or a dead link, with secrets redacted.
func ErrorOf(r *record.Record) client.KeyError {
	e := client.NewKeyError(store.RedactKey(r.RawKey()), r.Class, r.Reason)
	e.URL = store.RedactURLs(r.Origin)
	return e
}

// ReasonText returns the reason of an error for a terminal. It includes the URL, if there is one.
func ReasonText(e *client.KeyError) string {
	if strings.Contains(e.Reason, e.URL) {
		return display.Printable(e.Reason)
	}
	return display.Printable(e.URL) + "  " + display.Printable(e.Reason)
}

// FirstErrors describes the first MaxURLExamples records in a list of segments. After an error, it
// returns those that it has read.
func FirstErrors(ctx context.Context, spool transfer.Spool, list []fsm.Segment) (first []client.KeyError, err error) {
	err = EachRecord(ctx, spool, list, func(r *record.Record) error {
		first = append(first, ErrorOf(r))
		if len(first) == MaxURLExamples {
			return ErrStopReading
		}
		return nil
	})
	if errors.Is(err, ErrStopReading) {
		return first, nil
	}
	return first, err
}

// URLListLine returns the line of a URL list that downloads the object of r, with its whole URL. An
// invalid line becomes a comment, because its key may belong to another URL.
func URLListLine(r *record.Record) string {
	if r.Class == record.ClassInvalidLine {
		return InvalidLineComment(strings.TrimSuffix(r.Reason+": "+r.Origin, ": "))
	}
	size := ""
	if r.WantSize != nil {
		size = strconv.FormatInt(*r.WantSize, 10)
	}
	return fmt.Sprintf("%s\t%s\t%s\t%x", r.Origin, keylist.EncodeKey(r.RawKey()), size, r.WantMD5)
}

// InvalidLineComment returns the comment that stands for an invalid line in an exported list.
func InvalidLineComment(reason string) string { return "# " + clip.OneLine(reason) }

// CanBeDownloaded reports whether the group consists of URLs that a retry would request.
func (g *FailureGroup) CanBeDownloaded() bool {
	return g.Class != record.ClassInvalidLine && g.First[0].URL != ""
}
