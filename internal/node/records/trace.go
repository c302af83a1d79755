package records

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// search is a search for one key in a job's records and in its tasks' lists. The numeric fields are
// carried from one page to the next in the continuation token. Records and lists are only appended,
// so a search that reaches the end has missed nothing that moved in the meantime.
type search struct {
	key         string
	mark        []byte // bytes that every record of the key contains
	page        *page
	trace       *client.Trace
	names       *peers.Names
	local       bool   // see Reader.Local
	audit       int64  // number of audit records searched
	failed      int64  // number of failed keys searched; used only if audit records are missing
	lists       uint64 // ID of the last task whose list was searched
	task        uint64 // ID of the task whose list contains the key; 0 if none
	line        int64  // line number of the key in that list
	lost        int64  // number of records that could not be read
	lastOutcome int64  // index in outcomes of the last record found
	watched     bool   // the job follows changes, so its tokens also have the next field
	changes     int64  // number of change records searched
}

// outcomes returns the record outcomes, indexed by the numbers that represent them in tokens. Index
// 0 means that no record was found.
func outcomes() []record.Outcome {
	return []record.Outcome{
		"", record.Copied, record.Skipped, record.Filtered, record.Vanished, record.Changed, record.Failed, "extra", record.Deleted, record.Kept, record.Incomplete,
		record.Moved, record.Unmoved, record.ClassDeadLink, record.ClassInvalidLine,
	}
}

const searchFields = 7

// maxTracedVersions is the number of a key's oldest versions that a trace includes. A history can
// have millions.
const maxTracedVersions = 100

// Trace implements api.Inquiries.
func (rd *Reader) Trace(ctx context.Context, j *fsm.Job, key, from string) (*client.Trace, error) {
	if j.IsParent() {
		return rd.parentTrace(ctx, j, key, from)
	}
	w, err := rd.jobView(j)
	if err != nil {
		return nil, err
	}
	s, err := rd.newSearch(w, key, from)
	if err != nil {
		return nil, err
	}
	err = s.run(ctx, w)
	if errors.Is(err, audit.ErrStopReading) {
		s.trace.Continue = s.token(listingID(w.job, false))
	} else if err != nil {
		return nil, fmt.Errorf("search for a key in job %s: %w", j.ID, err)
	} else {
		s.explain(w)
	}
	s.trace.Missing = rd.describeMissing(ctx, client.Missing{Records: s.lost})
	return s.trace, nil
}

// newTrace returns a trace of a key that has no findings yet.
func newTrace(j *fsm.Job, key string) *client.Trace {
	d := jobstatus.NewJob(j)
	return &client.Trace{
		ObjectKey: client.NewKey(key), Job: j.ID, Pass: j.Pass, State: j.ShownState(),
		StartedAt: d.StartedAt, FinishedAt: d.FinishedAt, Records: []json.RawMessage{},
	}
}

func (rd *Reader) newSearch(w jobView, key, from string) (*search, error) {
	s := &search{key: key, mark: keyMarker(key), page: rd.newPage(0), names: rd.Names, local: rd.Local}
	s.trace = newTrace(w.job, key)
	s.page.Lost = func(m *client.Missing) { s.lost += m.Records }
	s.page.Skip = func(seg fsm.Segment) bool { return !seg.Manifest && !record.MayHold(seg.First, seg.Last, key) }
	s.page.ReuseLines = true
	s.watched = w.job.Limits.Watch.Enabled()
	if from == "" {
		return s, nil
	}
	fields := searchFields
	if s.watched {
		fields++
	}
	f, err := tokenFields(from, listingID(w.job, false), fields)
	if err != nil {
		return nil, err
	}
	s.audit, s.failed, s.lists, s.task, s.line, s.lost, s.lastOutcome = f[0], f[1], uint64(f[2]), uint64(f[3]), f[4], f[5], f[6]
	if s.watched {
		s.changes = f[searchFields]
	}
	if s.lastOutcome >= int64(len(outcomes())) {
		return nil, api.BadToken()
	}
	return s, nil
}

func (s *search) token(listing string) string {
	token := fmt.Sprintf("%s.%d.%d.%d.%d.%d.%d.%d", listing, s.audit, s.failed, s.lists, s.task, s.line, s.lost, s.lastOutcome)
	if s.watched {
		token += fmt.Sprint(".", s.changes)
	}
	return token
}

// keyMarker returns a byte sequence that occurs in every record of a key and in few other records.
func keyMarker(key string) []byte {
	var r record.Record
	r.SetKey(key)
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false) // This matches how records are written.
	if r.KeyBase64 != nil {
		_ = enc.Encode(r.KeyBase64) // Neither call can fail.
	} else {
		_ = enc.Encode(r.Key)
	}
	return bytes.TrimSpace(b.Bytes())
}

// run continues the search until it is complete or the page ends. It searches the audit records
// first, because most keys have one, and then the task lists usually need not be read.
func (s *search) run(ctx context.Context, w jobView) error {
	err := s.page.Lines(ctx, audit.LinesFrom(w.job.Audit, s.audit), s.visit)
	if s.audit = s.page.Next; err != nil {
		return err
	}
	// Some audit records are missing. The key may still be found among the failed keys, which are
	// stored separately.
	if s.lost > 0 {
		err := s.page.Lines(ctx, audit.LinesFrom(slices.Concat(w.job.Failed, w.job.DeadLinks), s.failed), s.visit)
		if s.failed = s.page.Next; err != nil {
			return err
		}
	}
	if err := s.searchChanges(ctx, w); err != nil {
		return err
	}
	if last := outcomes()[s.lastOutcome]; last != "" && last != record.Failed {
		return nil
	}
	for _, t := range listTasks(w) {
		if t.ID <= s.lists {
			continue
		}
		if s.page.Any && s.page.Rest() {
			return audit.ErrStopReading
		}
		if line, err := s.inList(ctx, t); err != nil {
			return err
		} else if line >= 0 {
			s.task, s.line = t.ID, line
		}
		s.lists = t.ID
	}
	return nil
}

// listTasks returns the unfinished tasks that have a key list, including abandoned ones, sorted by
// ID.
func listTasks(w jobView) (tasks []*fsm.Task) {
	for _, t := range w.tasks {
		if t.Kind == fsm.ListTask && !t.Delete && !t.Move {
			tasks = append(tasks, t)
		}
	}
	for i := range w.job.LostRanges {
		if t := &w.job.LostRanges[i].Task; t.Kind == fsm.ListTask && !t.Delete && !t.Move {
			tasks = append(tasks, t)
		}
	}
	slices.SortFunc(tasks, func(a, b *fsm.Task) int { return cmp.Compare(a.ID, b.ID) })
	return tasks
}

// tracedOutcome returns the element of outcomes that explains r.
func tracedOutcome(r *record.Record) record.Outcome {
	if r.IsDeadLink() || r.Class == record.ClassInvalidLine {
		return record.Outcome(r.Class)
	}
	return r.Outcome
}

// visit adds a record to the trace if it belongs to the key.
func (s *search) visit(line []byte) error {
	if !bytes.Contains(line, s.mark) {
		return nil
	}
	r, err := record.Decode(line)
	if err != nil || r.RawKey() != s.key {
		return err
	}
	if r.Entry != nil && r.Entry.Index >= maxTracedVersions {
		return nil
	}
	shown := audit.RedactRecord(line)
	if slices.ContainsFunc(s.trace.Records, func(known json.RawMessage) bool { return bytes.Equal(known, shown) }) {
		return nil
	}
	s.trace.Records = append(s.trace.Records, shown)
	if r.Outcome == record.Version {
		return nil
	}
	if r.Outcome != record.Incomplete || s.lastOutcome == 0 { // that record only adds to the key's own
		s.lastOutcome = int64(max(0, slices.Index(outcomes(), tracedOutcome(r))))
	}
	return nil
}

// inList searches a task's list for the key, and returns its line number or -1.
func (s *search) inList(ctx context.Context, t *fsm.Task) (line int64, err error) {
	s.page.Any = true
	if t.Retry {
		return s.inRecords(ctx, linesOf(t))
	}
	data, err := s.page.Get(ctx, [32]byte(t.Segment.Name))
	if s.page.TakesLoss(err) {
		s.lost += t.EndLine - t.Line
		return -1, nil
	}
	if err != nil {
		return -1, fmt.Errorf("read the key list of task %d: %w", t.ID, err)
	}
	line, listed, err := keylist.FindListed(data, s.key)
	if err != nil || !listed || line < t.Line || line >= t.EndLine {
		return -1, err
	}
	return line, nil
}

// inRecords searches a range of records for the key, and returns its line number or -1.
func (s *search) inRecords(ctx context.Context, in audit.LineRange) (line int64, err error) {
	line = -1
	p := &audit.Reader{Get: s.page.Get, Lost: s.page.Lost, Skip: s.page.Skip}
	err = p.Lines(ctx, in, func(text []byte) error {
		if !bytes.Contains(text, s.mark) {
			return nil
		}
		r, err := record.Decode(text)
		if err == nil && r.RawKey() == s.key {
			line = p.Next
		}
		return err
	})
	return line, err
}

// explain sets the key's status and its explanation, once the search is complete.
func (s *search) explain(w jobView) {
	last := outcomes()[s.lastOutcome]
	t := s.holder(w)
	conclude := func(standing string, m *message.Message) {
		s.trace.Standing, s.trace.Explanation, s.trace.Message = standing, m.Text, m
	}
	lost := s.lostRange(w)
	retry := cmdline.New("ctl retry", w.job.ID).String()
	if s.local {
		retry = "the job's command again"
	}
	switch {
	case last == record.ClassDeadLink:
		conclude(client.Settled, message.New("key.dead_link", "its URL is a dead link; run %s to request it again", retry))
	case last == record.ClassInvalidLine:
		conclude(client.Settled, message.New("key.invalid_line", "this line of the list is invalid; its record gives the reason"))
	case last != "" && last != record.Failed:
		conclude(client.Settled, describeOutcome(last, w.job))
	case t != nil:
		s.setTask(w, t)
		conclude(client.InTask, s.describePending(w, t, last == record.Failed))
	case lost != nil:
		s.setTask(w, &lost.Task)
		conclude(client.GivenUp, message.New("key.abandoned", "its task was abandoned: %s; run %s to process it again",
			message.Stored(fsm.DisplayReason(lost.Reason)), retry))
	case last == record.Failed && w.job.Type == fsm.TypeVerify:
		conclude(client.Settled, message.New("key.differs",
			"it failed verification; its record gives the reason, and a verify job does not repair differences"))
	case last == record.Failed && w.job.Following():
		conclude(client.Settled, message.New("key.retried_automatically", "it failed, and will be retried automatically"))
	case last == record.Failed:
		conclude(client.Settled, message.New("key.failed", "it failed; run %s to retry it", retry))
	case s.lost > 0:
		conclude(client.Unknown, message.New("key.records_missing", "no record of it was found; it may be among the missing records (%d)", s.lost))
	case w.job.TasksLost > int64(len(w.job.LostRanges)):
		conclude(client.Unknown, message.New("key.range_unknown",
			"no record of it was found; it may be in an abandoned key range whose details were not recorded (the job has %s)",
			message.Count(display.Plural(w.job.TasksLost-int64(len(w.job.LostRanges)), "such range", "such ranges"))))
	case w.job.Pass == 0:
		conclude(client.NotBegun, message.New("key.not_started", "the job has not started its first pass"))
	case w.job.State == fsm.Canceled:
		conclude(client.NotBegun, message.New("key.canceled",
			"the job was canceled before it reached this key, or the key does not exist at the source"))
	case w.job.Counts.EmptyDirs > 0:
		conclude(client.NotFound, message.New("key.not_found_or_empty",
			"the source listing has passed this key, and did not include it in pass %d; it skipped empty directories", w.job.Pass))
	default: // The key may exist all the same: as a directory, below a skipped one, or outside a key list.
		conclude(client.NotFound, message.New("key.not_found",
			"the source listing has passed this key, and did not include it in pass %d", w.job.Pass))
	}
}

// describeOutcome returns the explanation of an outcome for the user.
func describeOutcome(o record.Outcome, j *fsm.Job) *message.Message {
	if spec, err := job.DecodeSpec(j); err == nil && spec.Delete.Excluded {
		switch o {
		case record.Extra:
			return message.New("key.extra_or_excluded", "it exists at the destination, and is missing from the source or excluded")
		case record.Deleted:
			return message.New("key.deleted_or_excluded", "it was deleted at the destination, because it is missing from the source or excluded")
		case record.Kept:
			return message.New("key.kept_or_excluded", "it was due to be deleted at the destination but was kept")
		}
	}
	switch o {
	case record.Copied:
		return message.New("key.copied", "it was copied")
	case record.Skipped:
		switch j.Type {
		case fsm.TypeVerify:
			return message.New("key.matches", "it exists at the destination and matches the source")
		case fsm.TypeList:
			return message.New("key.listed", "it was listed")
		}
		return message.New("key.skipped", "it was skipped because it already existed at the destination")
	case record.Filtered:
		return message.New("key.filtered", "it was filtered; its record gives the reason")
	case record.Vanished:
		return message.New("key.vanished", "it disappeared from the source before it could be read")
	case record.Incomplete:
		return message.New("key.incomplete", "some of its properties could not be preserved; its record lists them")
	case record.Moved:
		return message.New("key.moved", "it was moved: its copy was proven, and it was deleted from the source")
	case record.Unmoved:
		return message.New("key.unmoved", "it was copied, but not moved; its record gives the reason")
	case record.Changed:
		return message.New("key.changed", "it changed at the source during every attempt to read it")
	case record.Deleted:
		return message.New("key.deleted", "it existed only at the destination and was deleted")
	case record.Kept:
		return message.New("key.kept", "it exists only at the destination; it was due to be deleted but was kept")
	}
	return message.New("key.extra", "it exists at the destination but not at the source")
}

// holder returns the outstanding task that covers the key, or nil. It returns a re-listing task,
// which settles no keys, only if no other task covers the key.
func (s *search) holder(w jobView) (holder *fsm.Task) {
	for _, t := range w.tasks {
		switch t.Kind {
		case fsm.ListTask:
			if s.listedIn(t) {
				return t
			}
		case fsm.ScanTask, fsm.RangeTask:
			if spans(t, s.key) {
				return t
			}
		case fsm.RelistTask:
			if spans(t, s.key) {
				holder = t
			}
		}
	}
	return holder
}

// listedIn reports whether the key was found in the unsettled part of a task's list.
func (s *search) listedIn(t *fsm.Task) bool {
	return t.ID == s.task && s.line >= t.Line && s.line < t.EndLine
}

// spans reports whether a key is within a task's key range.
func spans(t *fsm.Task, key string) bool {
	return string(t.From) <= key && (len(t.To) == 0 || key < string(t.To))
}

// lostRange returns the abandoned task that covered the key, or nil.
func (s *search) lostRange(w jobView) *fsm.LostRange {
	for i := range w.job.LostRanges {
		l := &w.job.LostRanges[i]
		if l.Task.Kind == fsm.ListTask && s.listedIn(&l.Task) || l.Task.Kind != fsm.ListTask && l.Task.Kind != fsm.FinishTask && spans(&l.Task, s.key) {
			return l
		}
	}
	return nil
}

// setTask adds the task that covers the key to the trace.
func (s *search) setTask(w jobView, t *fsm.Task) {
	s.trace.Task = jobstatus.NewKeyTask(t, s.key)
	for _, other := range w.tasks {
		if p := other.Parts; p != nil && other.Leased() && string(p.Key) == s.key && p.Owner == t.ID {
			s.trace.Task.Helpers = append(s.trace.Task.Helpers, other.Node)
		}
	}
}

// describePending explains the status of a key that belongs to an outstanding task.
func (s *search) describePending(w jobView, t *fsm.Task, failed bool) *message.Message {
	var key, task *message.Message
	switch {
	case failed:
		key = message.New("key.retrying", "it failed and will be retried")
	case t.Kind == fsm.ScanTask:
		key = message.New("key.not_listed", "the listing has not reached it yet")
	case t.Kind == fsm.RelistTask:
		key = message.New("key.relisting", "its key range is being listed again because two listings disagreed")
	default:
		key = message.New("key.pending", "it has not been processed yet")
	}
	switch {
	case s.local:
		task = message.New("key.task_unfinished", "which has not finished")
	case t.Leased():
		task = message.New("key.task_running", "which is running on node %s", s.names.Display(t.Node))
	case w.job.State == fsm.Paused:
		task = message.New("key.task_paused", "which is waiting for the job to be resumed")
	default:
		task = message.New("key.task_pending", "which is waiting for a node")
	}
	if s.trace.Task.Upload != nil {
		task = message.Join(task, message.New("key.uploading", "its multipart upload is in progress"))
	}
	return message.New("key.in_task", "%s: it belongs to task %d, %s", key, t.ID, task)
}
