package localcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/mattn/go-runewidth"
	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	barEvery       = 200 * time.Millisecond
	barColumns     = 24 // halved on a terminal that is narrower than unknownColumns
	barSteps       = 10_000
	firstPoll      = 3 * time.Second // time until the status includes a rate for this run
	unknownColumns = 120             // width assumed for a terminal of unknown size
)

// view is a snapshot of a run's progress, ready for display.
type view struct {
	objects, totalObjects int64
	bytes, totalBytes     int64
	verified, failed      int64
	atLeast               bool // the totals are lower bounds
	guessed               bool // totalBytes is an estimate
	compare               bool // this is a verify job, so failures are differences
	rate                  scheduler.Rate
	limit                 int64         // in bytes per second; 0 means no limit
	eta                   time.Duration // negative if unknown
	waits                 string        // what the run is waiting for, or why it is failing; may be ""
	briefWaits            string        // the same as waits, in a shorter form; may be ""
	bottleneck            *client.Bottleneck
	brief                 bool     // use the short format
	buckets               []string // see localrun.Progress
	largest               []transfer.ActiveObject
}

// sampler turns progress samples into views. The job's status is polled only every few seconds, so
// between polls the sampler adds the bytes sent since the last one.
type sampler struct {
	began time.Time
	// first is the run's first sample, and polled is the first sample since the latest poll.
	first, polled localrun.Progress
	shown         int64 // bytes shown in the latest view
}

// view returns the view for the sample t, taken at now.
func (s *sampler) view(now time.Time, t localrun.Progress) view {
	if s.began.IsZero() {
		s.began, s.first, s.polled = now, t, t
	}
	if t.Done.Bytes < s.polled.Done.Bytes {
		s.shown = 0 // progress went down, because some data must be sent again
	}
	if t.Done != s.polled.Done || t.Moved != s.polled.Moved {
		s.polled = t
	}
	if s.shown = max(s.shown, t.Done.Bytes+t.Sent-s.polled.Sent); t.Guessed {
		t.All.Bytes = max(t.All.Bytes, s.shown)
	}
	s.shown = min(s.shown, t.All.Bytes)
	v := view{
		objects: t.Done.Objects, totalObjects: t.All.Objects, bytes: s.shown, totalBytes: t.All.Bytes, guessed: t.Guessed,
		verified: t.Counts.Verified, failed: t.Counts.Failed, atLeast: !t.ListingDone, compare: t.Job != nil && t.Job.Type == fsm.TypeVerify,
		rate: t.Rate, limit: t.Bandwidth, eta: -1, waits: job.OutageText(t.Outages), bottleneck: jobstatus.NewBottleneck(t.Bottleneck),
		buckets: t.Buckets, largest: t.Largest,
	}
	if run := now.Sub(s.began); run > 0 && run < firstPoll && t.Sent > s.first.Sent {
		v.rate = scheduler.Rate{Bytes: float64(t.Sent-s.first.Sent) / run.Seconds()}
	}
	if len(t.Failing) > 0 && v.waits == "" {
		failing := jobstatus.NewFailing(t.Failing)
		v.waits, v.briefWaits = render.FailingText(failing, false), render.BriefFailingText(failing[0])
	}
	if v.waits == "" {
		v.waits = render.LastingWaitText(jobstatus.NewHealth(t.Health), now)
	}
	if suspended(t) {
		v.waits = "outside its time window"
	} else if t.Job != nil && t.Job.State == fsm.Failed && t.Job.RetryAt != 0 {
		v.waits = "waiting to retry"
	}
	if t.ETA != nil && *t.ETA <= 1000*time.Hour {
		v.eta = *t.ETA
	}
	return v
}

// share returns the fraction of the work that is complete, from 0 to 1.
func (v view) share() float64 {
	all := scheduler.Work{Objects: v.totalObjects, Bytes: v.totalBytes}
	if all == (scheduler.Work{}) {
		return 0
	}
	return scheduler.Work{Objects: v.objects, Bytes: v.bytes}.Share(all)
}

// percent formats share in four columns. While the listing is in progress, the share is of the
// objects found so far, which a tilde indicates.
func (v view) percent() string {
	if v.atLeast {
		return fmt.Sprintf("%4s", fmt.Sprintf("~%d%%", min(int(v.share()*100), 99)))
	}
	return fmt.Sprintf("%3d%%", int(v.share()*100))
}

// label returns the text that follows the bar, in at most the given number of columns.
func (v view) label(columns int) string {
	percent := v.percent() + " "
	return text.Snip(percent+v.fit(columns-len(percent)), max(columns, 1), "…")
}

// activity returns the lines below the bar, each of at most the given number of columns.
func (v view) activity(columns int) (lines []string) {
	if n := len(v.buckets); n == 1 {
		lines = append(lines, "  bucket "+display.Printable(v.buckets[0]))
	} else if n > 1 {
		lines = append(lines, fmt.Sprintf("  %d buckets: %s", n, display.Printable(strings.Join(v.buckets, ", "))))
	}
	for _, o := range v.largest {
		lead := fmt.Sprintf("  %3d%% of %s  ", o.Done*100/max(o.Size, 1), display.Bytes(o.Size))
		key := display.Printable(store.RedactKey(o.Key))
		if excess := runewidth.StringWidth(lead+key) - columns; excess > 0 { // The end of a key says the most.
			key = runewidth.TruncateLeft(key, excess+runewidth.StringWidth("…"), "…")
		}
		lines = append(lines, lead+key)
	}
	for i, line := range lines {
		lines[i] = runewidth.Truncate(line, max(columns, 1), "…")
	}
	return lines
}

// fit formats the view for the given width, dropping the least important details first. The ETA is
// never dropped.
func (v view) fit(columns int) string {
	line := v.String()
	for _, shorten := range []func(v *view){
		func(v *view) { v.bottleneck = nil },
		func(v *view) { v.limit = 0 },
		func(v *view) { v.verified = 0 },
		func(v *view) { v.brief = true },
	} {
		if utf8.RuneCountInString(line) <= columns {
			break
		}
		shorten(&v)
		line = v.String()
	}
	return line
}

// String formats the view as one line.
func (v view) String() string {
	of := "of "
	if v.atLeast {
		of = "of at least "
	}
	if v.brief {
		return v.short()
	}
	if v.atLeast && v.totalObjects == 0 && v.waits == "" {
		return "listing"
	}
	parts := []string{
		humanize.Comma(v.objects) + " " + of + display.Plural(v.totalObjects, "object", "objects"),
		display.Bytes(v.bytes) + " " + of + render.TotalText(v.totalBytes, v.guessed && !v.atLeast),
	}
	if v.guessed && v.objects == 0 { // there is no basis for an estimate yet
		parts[1] = display.Bytes(v.bytes) + " of at least " + display.Bytes(v.totalBytes)
	}
	if v.waits == "" {
		parts = append(parts, render.SpeedText(v.rate.Bytes, v.rate.Read))
	}
	if v.limit > 0 && v.waits == "" {
		parts[len(parts)-1] += " (limit " + render.LimitText(v.limit) + ")"
	}
	if v.verified > 0 && v.verified != v.objects {
		parts = append(parts, humanize.Comma(v.verified)+" verified")
	}
	if v.failed > 0 {
		parts = append(parts, v.failures())
	}
	// a bandwidth limit is already shown next to the rate
	if v.bottleneck != nil && v.bottleneck.Limit != "bandwidth" {
		parts = append(parts, "bottleneck: "+render.BottleneckText(v.bottleneck))
	}
	switch {
	case v.waits != "":
		parts = append(parts, v.waits)
	case v.eta >= 0:
		parts = append(parts, "ETA "+etaText(v.eta))
	}
	return strings.Join(parts, ", ")
}

// short formats the view for a narrow terminal, with only the bytes, failures, rate and ETA.
func (v view) short() string {
	parts := []string{display.Bytes(v.bytes)}
	if v.failed > 0 {
		parts = append(parts, v.failures())
	}
	if v.waits != "" {
		return strings.Join(append(parts, cmp.Or(v.briefWaits, v.waits)), ", ")
	}
	parts = append(parts, render.SpeedText(v.rate.Bytes, v.rate.Read))
	if v.eta >= 0 {
		parts = append(parts, "ETA "+etaText(v.eta))
	}
	return strings.Join(parts, ", ")
}

func (v view) failures() string {
	switch {
	case !v.compare:
		return humanize.Comma(v.failed) + " failed"
	case v.failed == 1:
		return "1 differs"
	}
	return humanize.Comma(v.failed) + " differ"
}

func etaText(d time.Duration) string {
	if d < time.Second {
		return "<1s"
	}
	return d.Round(time.Second).String()
}

// showProgress displays progress until ctx is done, as a bar on a terminal and otherwise as one
// line every 10 s. It does not return until its output is complete.
func (a *app) showProgress(ctx context.Context, s *sampler, now func() localrun.Progress) {
	if a.Terminals.Err {
		drawBar(ctx, a.Err, a.Overlay, s, now)
		return
	}
	s.view(time.Now(), now()) // record the start of the run
	for t := range tick.Every(ctx, term.ProgressEvery) {
		current := now()
		v := s.view(t, current)
		if suspended(current) {
			continue // the user was already told when the window opens
		}
		if _, err := fmt.Fprintln(a.Err, v.String()); err != nil {
			return
		}
	}
}

// hideUnsizedTerminal wraps w so that it does not look like a terminal if it reports a width of 0,
// which would make the bar invisible.
func hideUnsizedTerminal(w io.Writer) io.Writer {
	if _, file := w.(*os.File); !file {
		return w
	}
	if columns, _ := term.Size(w); columns > 0 {
		return w
	}
	return struct{ io.Writer }{w}
}

// drawBar draws a progress bar, based on both bytes and objects, until ctx is done. It prints the
// lines of overlay, which may be nil, above the bar.
func drawBar(ctx context.Context, w io.Writer, overlay *term.Overlay, s *sampler, now func() localrun.Progress) {
	var mu sync.Mutex
	v := s.view(time.Now(), now())
	width := barColumns
	if columns, _ := term.Size(w); columns > 0 && columns < unknownColumns {
		width /= 2
	}
	// The label is laid out first, so it has to leave room for the bar and a space on each side.
	label := func(s decor.Statistics) string {
		mu.Lock()
		defer mu.Unlock()
		return v.label(s.AvailableWidth - width - 2)
	}
	activity := mpb.BarFillerFunc(func(w io.Writer, s decor.Statistics) error {
		mu.Lock()
		defer mu.Unlock()
		if s.Aborted {
			return nil
		}
		for _, line := range v.activity(s.AvailableWidth - 1) {
			if _, err := fmt.Fprintln(w, line); err != nil {
				return err
			}
		}
		return nil
	})
	bars := mpb.New(mpb.WithOutput(hideUnsizedTerminal(w)), mpb.WithWidth(unknownColumns), mpb.WithRefreshRate(barEvery), mpb.WithAutoRefresh())
	bar := bars.AddBar(0, mpb.BarWidth(width), mpb.BarRemoveOnComplete(), mpb.AppendDecorators(decor.Any(label)),
		mpb.BarExtender(activity, false))
	overlay.SetBar(bars)
	draw := func() {
		bar.SetTotal(barSteps, false)
		bar.SetCurrent(int64(v.share() * barSteps))
	}
	draw() // a resumed run starts at its previous position
	for t := range tick.Every(ctx, barEvery) {
		next := s.view(t, now())
		mu.Lock()
		v = next
		mu.Unlock()
		draw()
	}
	overlay.SetBar(nil)
	bar.Abort(true)
	bars.Wait()
}

func suspended(p localrun.Progress) bool { return p.Job != nil && p.Job.Suspended() }
