package records

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
)

const (
	pageTimeout = 4 * time.Second // a page is cut short after this time
	maxPageText = 8 << 20         // maximum size of the records in a page, in bytes
)

// The stages of a record listing. Keys whose latest outcome is a failure are listed after all
// others. Lists that are being retried come before the failed keys, because keys that fail again
// are appended to the latter.
const (
	stageAudit  = iota // the records of all objects, except failed ones and dead links
	stageRetry         // the lists of unfinished retries, by task ID
	stageFailed        // the job's failed keys
	stageLost          // abandoned tasks, by their index in the job
	stageDead          // the job's dead links, which come last so that they hide no other failure
	stageEnd
)

// cursor is a position in a record listing: an offset, in records, into one list of a stage.
type cursor struct {
	stage int
	list  uint64
	at    int64
}

// token encodes the cursor as a continuation token, which is valid only for the given listing.
func (c cursor) token(listing string) string {
	return fmt.Sprintf("%s.%d.%d.%d", listing, c.stage, c.list, c.at)
}

// parseCursor decodes a continuation token. An empty token means the beginning of the given stage.
func parseCursor(token, listing string, start int) (cursor, error) {
	c := cursor{stage: start}
	if token == "" {
		return c, nil
	}
	numbers, err := tokenFields(token, listing, 3)
	if err != nil {
		return c, err
	}
	c.stage, c.list, c.at = int(numbers[0]), uint64(numbers[1]), numbers[2]
	if c.stage < start || c.stage >= stageEnd {
		return c, api.BadToken()
	}
	return c, nil
}

// tokenFields checks a token's listing ID and returns the count numbers that follow it.
func tokenFields(token, listing string, count int) ([]int64, error) {
	name, rest, _ := strings.Cut(token, ".")
	fields := strings.Split(rest, ".")
	if len(name) != len(listing) || len(fields) != count {
		return nil, api.BadToken()
	}
	numbers := make([]int64, count)
	for i, f := range fields {
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil || n < 0 {
			return nil, api.BadToken()
		}
		numbers[i] = n
	}
	if name != listing {
		return nil, api.StaleToken()
	}
	return numbers, nil
}

// listingID returns an ID that changes whenever positions in a job's record listing become invalid.
// That happens with each new pass or incarnation and, if the listing includes failed keys, with
// each retry.
func listingID(job *fsm.Job, failed bool) string {
	h := sha256.New()
	h.Write(job.Nonce)
	retried := job.Retried
	if !failed {
		retried = 0
	}
	for _, n := range []uint64{job.Incarnation, job.Pass, uint64(retried)} {
		h.Write(binary.BigEndian.AppendUint64(nil, n))
	}
	return hex.EncodeToString(h.Sum(nil)[:6])
}

// page collects one page of records.
type page struct {
	audit.Reader
	missing client.Missing
	room    int // number of records that still fit
	text    int // total size of the records so far, in bytes
}

func (rd *Reader) newPage(limit int) *page {
	p := &page{room: limit}
	deadline := time.Now().Add(pageTimeout)
	p.Get = rd.Peek
	p.Lost = p.missing.Add
	p.Rest = func() bool { return time.Now().After(deadline) }
	return p
}

// reserve accounts for a record of the given size. It returns audit.ErrStopReading if the page is
// full.
func (p *page) reserve(size int) error {
	if p.room == 0 || p.text >= maxPageText {
		return audit.ErrStopReading
	}
	p.room--
	p.text += size
	return nil
}

// fill passes records to the function take, starting at cursor c, until the page is full. Abandoned
// key ranges, which have no records, are passed to the function lost. fill returns the cursor for
// the next page, whose stage is stageEnd if no records remain.
func (p *page) fill(ctx context.Context, w jobView, c cursor, take func(line []byte) error, lost func(fsm.LostRange) error) (cursor, error) {
	for c.stage < stageEnd {
		for _, l := range w.lists(c.stage) {
			if l.id < c.list {
				continue
			}
			if l.id > c.list {
				c.list, c.at = l.id, 0
			}
			var err error
			if l.lost != nil {
				err = p.takeLost(*l.lost, lost)
			} else {
				l.From = max(l.From, c.at)
				err = p.Lines(ctx, l.LineRange, func(line []byte) error { return p.takeLine(c.stage, line, take) })
				c.at = p.Next
			}
			if errors.Is(err, audit.ErrStopReading) {
				return c, nil
			}
			if err != nil {
				return c, err
			}
		}
		c = cursor{stage: c.stage + 1}
	}
	return c, nil
}

func (p *page) takeLine(stage int, line []byte, take func(line []byte) error) error {
	if stage == stageAudit && audit.IsRetryable(line) {
		return nil // A later stage lists the key, unless it has a newer outcome.
	}
	if err := p.reserve(len(line)); err != nil {
		return err
	}
	return take(line)
}

func (p *page) takeLost(l fsm.LostRange, lost func(fsm.LostRange) error) error {
	if lost == nil {
		return nil
	}
	if err := p.reserve(len(l.Reason)); err != nil {
		return err
	}
	return lost(l)
}

// recordList is one list within a stage: either a run of records or an abandoned key range.
type recordList struct {
	id uint64
	audit.LineRange
	lost *fsm.LostRange
}

// lists returns the lists of a stage, sorted by ID.
func (w jobView) lists(stage int) (lists []recordList) {
	switch stage {
	case stageAudit:
		return []recordList{{LineRange: audit.LinesFrom(w.job.Audit, 0)}}
	case stageRetry:
		for _, t := range w.tasks {
			if t.Retry && t.Kind == fsm.ListTask {
				lists = append(lists, recordList{id: t.ID, LineRange: linesOf(t)})
			}
		}
	case stageFailed:
		return []recordList{{LineRange: audit.LinesFrom(w.job.Failed, 0)}}
	case stageDead:
		return []recordList{{LineRange: audit.LinesFrom(w.job.DeadLinks, 0)}}
	case stageLost:
		for i := range w.job.LostRanges {
			l := &w.job.LostRanges[i]
			list := recordList{id: uint64(i), lost: l}
			if l.Task.Retry && l.Task.Kind == fsm.ListTask {
				list = recordList{id: uint64(i), LineRange: linesOf(&l.Task)}
			}
			lists = append(lists, list)
		}
	}
	return lists
}

// linesOf returns the range of lines that a list task has not settled yet.
func linesOf(t *fsm.Task) audit.LineRange {
	return audit.LineRange{List: []fsm.Segment{*t.Segment}, From: t.Line, To: t.EndLine}
}

// readPage fills a page with a job's records. It starts at the given continuation token or, if that
// is empty, at the given stage. It returns the token for the next page, or "" after the last one.
func (rd *Reader) readPage(ctx context.Context, p *page, job *fsm.Job, from string, start int,
	take func(line []byte) error, lost func(fsm.LostRange) error,
) (rest string, err error) {
	w, err := rd.jobView(job)
	if err != nil {
		return "", err
	}
	listing := listingID(w.job, true)
	c, err := parseCursor(from, listing, start)
	if err != nil {
		return "", err
	}
	if c, err = p.fill(ctx, w, c, take, lost); err != nil {
		return "", fmt.Errorf("read records of job %s: %w", job.ID, err)
	}
	if c.stage < stageEnd {
		rest = c.token(listing)
	}
	return rest, nil
}
