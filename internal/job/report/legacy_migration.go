package report

import (
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// legacyView is the input of legacy/migration.html. Its output must not change; see legacy.go.
type legacyView struct {
	*Statement
	M           *Migration
	Lang        string
	Fingerprint string
}

// T returns a phrase in the page's language.
func (v *legacyView) T(english string, args ...any) string {
	return legacyPhrase(english).in(v.Lang, args...)
}

// Location returns a source or destination for display. A whole server has no path to show.
func (v *legacyView) Location(plain string) string {
	if _, server, ok := strings.Cut(plain, ":/// at "); ok {
		return v.T("all buckets at $1", server)
	}
	return display.EscapeControls(plain)
}

// ConcernText describes a concern, without its detail.
func (v *legacyView) ConcernText(c Concern) string {
	return legacyConcernTexts[c.Code].in(v.Lang, c.Count, v.RecordsCommand().With("--lost").String())
}

// maxHeadlines is the number of leftovers that the first screen names.
const maxHeadlines = 6

// Headlines returns the names of the leftovers for the first screen, without the data that only the
// destination has. That is among the concerns.
func (v *legacyView) Headlines() (lines []string) {
	var names []string
	objects := map[string]int64{}
	for _, l := range v.M.Leftovers {
		if l.Cause == leftbehind.CauseRetained {
			continue
		}
		name := l.Text[v.Lang].What
		if _, seen := objects[name]; !seen {
			names = append(names, name)
		}
		objects[name] += l.Count
	}
	for i, name := range names {
		switch {
		case i == maxHeadlines-1 && len(names) > maxHeadlines:
			return append(lines, v.T("and $1 more, listed below", int64(len(names)-i)))
		case objects[name] > 0:
			lines = append(lines, v.T("$2 ($1 {object|objects})", objects[name], name))
		default:
			lines = append(lines, display.EscapeControls(name))
		}
	}
	return lines
}

// Where names the buckets of a leftover.
func (v *legacyView) Where(l Leftover) string {
	const maxNamed = 4
	named := l.Buckets[:min(len(l.Buckets), maxNamed)]
	text := strings.Join(named, v.T(", "))
	if more := l.MoreBuckets + int64(len(l.Buckets)-len(named)); more > 0 {
		return v.T("$2 and $1 more", more, text)
	}
	return display.EscapeControls(text)
}

// Proven returns the number of objects in p whose content is proven.
func (v *legacyView) Proven(p Proof) int64 {
	if v.M.AllChecked {
		return p.Arrived()
	}
	return p.Proven()
}

// Percent returns the share of the selected objects whose content is proven. It rounds down, so that
// 100% means all of them.
func (v *legacyView) Percent(p Proof) string {
	all := p.Arrived() + p.Missing
	if all <= 0 {
		return "–"
	}
	tenths := v.Proven(p) * 1000 / all
	return strings.TrimSuffix(fmt.Sprintf("%d.%d", tenths/10, tenths%10), ".0") + "%"
}

// proofRow is one class of Proof, and its part of a bar that is 1,000 units wide. Each part reaches the
// end of the bar and is covered by the next, so that a single missing object is visible.
type proofRow struct {
	Class, Text       string
	Objects, X, Width int64
}

// ProofRows returns the classes that have objects.
func (v *legacyView) ProofRows() (rows []proofRow) {
	p := v.Proof
	all, before := p.Arrived()+p.Missing, int64(0)
	add := func(n int64, class, english string) {
		if n <= 0 || all <= 0 {
			return
		}
		const minWidth = 8
		x := min(before*1000/all, 1000-minWidth)
		rows = append(rows, proofRow{class, v.T(english), n, x, 1000 - x})
		before += n
	}
	add(p.ReadBack, "good", "read back from the destination, and identical")
	add(p.Checksum, "good", "checksum confirmed by the destination")
	add(p.Empty, "good", "empty, so nothing to compare")
	if v.M.AllChecked {
		add(p.unproven(), "good", "same checksum or content in a separate check")
		p.Hashed, p.Unchecked, p.Existing = 0, 0, 0
	}
	add(p.Hashed, "weak", "checksum recorded, but the copy not read back")
	add(p.Unchecked, "weak", "copied without a confirmed checksum")
	add(p.Existing, "weak", "found at the destination, with no record of the copy")
	add(p.Missing, "bad", "missing or different at the destination")
	return rows
}

// Duration returns the length of the migration in its two largest units.
func (v *legacyView) Duration() string {
	seconds := max(1, int64(v.M.Ended.Sub(v.M.Began).Round(time.Second)/time.Second))
	switch minutes, hours := seconds/60, seconds/3600; {
	case hours >= 24:
		return v.T("$1 {day|days} $2 h", hours/24, hours%24)
	case hours > 0:
		return v.T("$1 h $2 min", hours, minutes%60)
	case minutes > 0:
		return v.T("$1 min $2 s", minutes, seconds%60)
	}
	return v.T("$1 s", seconds)
}

// Work returns the work of all passes and changes.
func (v *legacyView) Work() fsm.Work { return v.M.Totals.ByPasses.Add(v.M.Totals.ByChanges) }

// Changes returns the number of followed changes that altered the destination.
func (v *legacyView) Changes() int64 {
	return v.M.Totals.ByChanges.Copied + v.M.Totals.ByChanges.Deleted
}

// BucketCount returns the number of buckets of a job with buckets.all.
func (v *legacyView) BucketCount() int64 {
	if v.Buckets == nil {
		return 0
	}
	return v.Buckets.Total
}

// CountedSince returns the time at which the totals begin.
func (v *legacyView) CountedSince() time.Time { return timeOf(v.M.Totals.Began) }

// StateText names the state of a bucket.
func (v *legacyView) StateText(state fsm.BucketState) string {
	switch state {
	case fsm.BucketSucceeded:
		return v.T("copied")
	case fsm.BucketFailed:
		return v.T("failed")
	case fsm.BucketVanished:
		return v.T("gone from the source")
	default:
		return v.T("unfinished")
	}
}

// MoreFailed returns the number of failed objects that the statement does not name.
func (v *legacyView) MoreFailed() int64 {
	n := -int64(len(v.Sums.Failed))
	for _, failed := range v.Sums.Failures {
		n += failed
	}
	return n
}

// timeline is a chart of the bytes that had been copied by each point in time.
type timeline struct {
	Line        string // the points of an SVG polyline
	Half, Total string
	Middle      time.Time
	Stopped     int64 // the position at which writes were stopped; 0 if they were not
}

// Timeline returns the chart of the whole period, or nil if no bytes are known to have been copied.
func (v *legacyView) Timeline() *timeline {
	const left, width, bottom, height = 70, 720, 140, 120
	t, period := &v.M.Totals, v.M.Ended.Sub(v.M.Began)
	var total, done int64
	for _, n := range t.Timeline {
		total += n
	}
	if total <= 0 || period <= 0 {
		return nil
	}
	x := func(at time.Time) int64 {
		return left + int64(float64(min(max(at.Sub(v.M.Began), 0), period))/float64(period)*width)
	}
	point := func(interval int) string {
		at := v.CountedSince().Add(time.Duration(int64(interval) * t.Step))
		return fmt.Sprintf("%d,%d ", x(at), bottom-int64(float64(done)/float64(total)*height))
	}
	c := &timeline{Line: point(0), Half: display.Bytes(total / 2), Total: display.Bytes(total), Middle: v.M.Began.Add(period / 2)}
	for i, n := range t.Timeline {
		done += n
		c.Line += point(i + 1)
	}
	c.Line += fmt.Sprintf("%d,%d", left+width, bottom-height)
	if v.M.WritesStopped.After(v.M.Began) {
		c.Stopped = x(v.M.WritesStopped)
	}
	return c
}
