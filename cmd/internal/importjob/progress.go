package importjob

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/cmd/internal/job"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
)

const (
	barEvery       = 200 * time.Millisecond
	barColumns     = 24
	unknownColumns = 120 // of a terminal that does not tell its size

	rateWindow    = 10 * time.Second // that the rate shown is an average of
	longestWindow = 5 * time.Minute  // that the time left is told by, which is a third of the run before

	// The time left is told once a run has done a hundredth of what there was, or took a while: its first moments say nothing of the rest.
	tellingShare = 0.01
	tellingTime  = time.Minute
)

// tally is what a job and its running tasks did so far.
type tally struct {
	counts  fsm.Counts // settled, and what running tasks did since
	listing bool       // totals are lower bounds
	compare bool       // it only compares: what fails is a difference
	written int64      // bytes sent in this run, those of objects in flight too
	kept    int64      // bytes that earlier runs sent of objects in flight
	limit   int64      // bytes a second that the job may take now; 0 for no limit
	outages []scheduler.Outage

	suspended  bool // it waits for its window
	bottleneck *api.Bottleneck
}

// view is one moment of a run, ready to be shown.
type view struct {
	objects, totalObjects int64
	bytes, totalBytes     int64
	verified, failed      int64
	atLeast               bool          // totals are lower bounds
	compare               bool          // what failed are differences
	rate                  float64       // bytes a second
	limit                 int64         // bytes a second; 0 for none
	eta                   time.Duration // negative: not known
	waits                 string        // what the run waits for; "" for nothing
	bottleneck            *api.Bottleneck
	brief                 bool // there is little room
}

// sampler makes views of tallies: it remembers the last seconds for the rate.
type sampler struct {
	moved   int64 // bytes that were settled before this run
	began   time.Time
	before  scheduler.Work // what was done then
	history []sample
}

type sample struct {
	at      time.Time
	written int64
	done    scheduler.Work
}

// since is the last sample that is as old as the window, else the first.
func (s *sampler) since(now time.Time, window time.Duration) sample {
	first := s.history[0]
	for _, h := range s.history[1:] {
		if now.Sub(h.at) < window {
			break
		}
		first = h
	}
	return first
}

// view takes one tally.
func (s *sampler) view(now time.Time, t tally) view {
	c := t.counts
	inFlight := max(0, t.written-(c.BytesMoved-s.moved))
	v := view{
		objects: c.Found(), totalObjects: max(c.Listed, c.Found()), totalBytes: max(c.BytesListed, c.BytesFound),
		verified: c.Verified, failed: c.Failed, atLeast: t.listing, compare: t.compare, eta: -1,
		limit: t.limit, waits: job.OutageText(t.outages), bottleneck: t.bottleneck,
	}
	v.bytes = min(c.BytesFound+inFlight+t.kept, v.totalBytes)
	if t.suspended {
		v.waits, s.history = "outside its window", nil // the pace is measured anew afterwards
		return v
	}
	done := scheduler.Work{Objects: v.objects, Bytes: min(c.BytesFound+inFlight, v.totalBytes)} // what was kept says nothing of the pace
	s.remember(sample{now, t.written, done})
	first := s.since(now, rateWindow)
	v.rate = job.PerSecond(t.written-first.written, now.Sub(first.at))
	if !v.atLeast && s.tells(now, v) {
		first = s.since(now, min(max(rateWindow, now.Sub(s.began)/3), longestWindow))
		v.eta = etaOf(v, scheduler.Work{Objects: done.Objects - first.done.Objects, Bytes: done.Bytes - first.done.Bytes}, now.Sub(first.at))
	}
	return v
}

// tells reports whether the run did enough to tell the time left by it.
func (s *sampler) tells(now time.Time, v view) bool {
	done := scheduler.Work{Objects: v.objects - s.before.Objects, Bytes: v.bytes - s.before.Bytes}
	all := scheduler.Work{Objects: v.totalObjects - s.before.Objects, Bytes: v.totalBytes - s.before.Bytes}
	return done.Share(all) >= tellingShare || now.Sub(s.began) >= tellingTime
}

// remember keeps a sample, and of the older ones a second apart.
func (s *sampler) remember(h sample) {
	if len(s.history) == 0 {
		s.began, s.before = h.at, h.done
	}
	if n := len(s.history); n > 1 && s.history[n-1].at.Sub(s.history[n-2].at) < time.Second {
		s.history = s.history[:n-1]
	}
	s.history = append(s.history, h)
	for len(s.history) > 2 && h.at.Sub(s.history[1].at) > longestWindow {
		s.history = s.history[1:]
	}
}

// etaOf is how long the rest takes, at the pace at which done was done in that time.
func etaOf(v view, done scheduler.Work, in time.Duration) time.Duration {
	eta, ok := scheduler.TimeLeft(scheduler.Work{Objects: v.totalObjects - v.objects, Bytes: v.totalBytes - v.bytes}, done, in, v.limit)
	if !ok || eta > 1000*time.Hour {
		return -1
	}
	return eta
}

// within is the view in a width: what can be missed best gives way, the time left never.
func (v view) within(columns int) string {
	text := v.String()
	for _, shorten := range []func(v *view){
		func(v *view) { v.bottleneck = nil },
		func(v *view) { v.limit = 0 },
		func(v *view) { v.verified = 0 },
		func(v *view) { v.brief = true },
	} {
		if utf8.RuneCountInString(text) <= columns {
			break
		}
		shorten(&v)
		text = v.String()
	}
	return text
}

// String gives the view as one line.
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
		humanize.Comma(v.objects) + " " + of + term.Count(v.totalObjects, "object", "objects"),
		term.Bytes(v.bytes) + " " + of + term.Bytes(v.totalBytes),
	}
	if v.waits == "" {
		parts = append(parts, term.Bytes(int64(v.rate))+"/s")
	}
	if v.limit > 0 && v.waits == "" {
		parts[len(parts)-1] += " (limit " + job.RateOf(v.limit) + ")"
	}
	if v.verified > 0 && v.verified != v.objects {
		parts = append(parts, humanize.Comma(v.verified)+" verified")
	}
	if v.failed > 0 {
		parts = append(parts, v.failures())
	}
	if v.bottleneck != nil && v.bottleneck.Limit != "bandwidth" { // which stands beside the rate
		parts = append(parts, "held back by "+job.BottleneckText(v.bottleneck))
	}
	switch {
	case v.waits != "":
		parts = append(parts, v.waits)
	case v.eta >= 0:
		parts = append(parts, "ETA "+etaText(v.eta))
	}
	return strings.Join(parts, ", ")
}

// short is the share of the bytes that is done, and what comes of it.
func (v view) short() string {
	done, total := v.bytes, v.totalBytes
	if total == 0 {
		done, total = v.objects, v.totalObjects
	}
	parts := []string{term.Bytes(v.bytes)}
	if total > 0 && !v.atLeast {
		parts[0] = fmt.Sprintf("%d%%", int64(float64(done)/float64(total)*100))
	}
	if v.failed > 0 {
		parts = append(parts, v.failures())
	}
	if v.waits != "" {
		return strings.Join(append(parts, v.waits), ", ")
	}
	parts = append(parts, term.Bytes(int64(v.rate))+"/s")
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

// showProgress shows the run until ctx ends: a bar on a terminal, else one line every 10 s. It returns when the last
// thing was written.
func (a *app) showProgress(ctx context.Context, s *sampler, now func() tally) {
	if a.Terminals.Err {
		drawBar(ctx, a.Err, s, now)
		return
	}
	s.view(time.Now(), now()) // from here the first line's rate counts
	ticks := time.NewTicker(term.ProgressEvery)
	defer ticks.Stop()
	for {
		select {
		case t := <-ticks.C:
			current := now()
			v := s.view(t, current)
			if current.suspended {
				continue // it was said until when
			}
			if _, err := fmt.Fprintln(a.Err, v.String()); err != nil {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// sized hides that w is a terminal where that does not know its size (0 columns), for a bar of that size is none.
func sized(w io.Writer) io.Writer {
	if _, file := w.(*os.File); !file {
		return w
	}
	if columns, _ := term.Size(w); columns > 0 {
		return w
	}
	return struct{ io.Writer }{w}
}

// drawBar draws a bar that goes by bytes, or by objects where these are empty.
func drawBar(ctx context.Context, w io.Writer, s *sampler, now func() tally) {
	var mu sync.Mutex
	v := s.view(time.Now(), now())
	text := func(s decor.Statistics) string { // what it takes the bar does not get
		mu.Lock()
		defer mu.Unlock()
		return " " + v.within(s.AvailableWidth-1)
	}
	bars := mpb.New(mpb.WithOutput(sized(w)), mpb.WithWidth(unknownColumns), mpb.WithRefreshRate(barEvery), mpb.WithAutoRefresh())
	bar := bars.AddBar(0, mpb.BarWidth(barColumns), mpb.BarRemoveOnComplete(), mpb.AppendDecorators(decor.Any(text)))
	draw := func() {
		total, done := v.totalBytes, v.bytes
		if total == 0 {
			total, done = v.totalObjects, v.objects
		}
		bar.SetTotal(total, false)
		bar.SetCurrent(done)
	}
	draw() // a run that goes on begins where the last one stopped
	ticks := time.NewTicker(barEvery)
	defer ticks.Stop()
	for {
		select {
		case t := <-ticks.C:
			next := s.view(t, now())
			mu.Lock()
			v = next
			mu.Unlock()
			draw()
		case <-ctx.Done():
			bar.Abort(true)
			bars.Wait()
			return
		}
	}
}
