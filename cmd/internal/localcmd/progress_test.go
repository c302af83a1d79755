package localcmd

import (
	"context"
	"io"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer"
)

// progressOf is a progress sample with nothing in flight.
func progressOf(c fsm.Counts, sent int64) localrun.Progress {
	return localrun.Progress{Status: scheduler.Status{
		Counts: c, ListingDone: true, Done: scheduler.Work{Objects: c.Found(), Bytes: c.BytesFound}, All: scheduler.Work{Objects: c.Listed, Bytes: c.BytesListed},
	}, Sent: sent}
}

// TestProgressShowsOutages: the progress says which side does not answer, since when and why, and tells neither a rate nor a time left.
func TestProgressShowsOutages(t *testing.T) {
	since := time.Now().Add(-time.Minute)
	want := "destination has been unavailable since " + since.Format(time.TimeOnly) + " (connection refused)"
	s := &sampler{}
	s.view(since, localrun.Progress{})
	now := progressOf(fsm.Counts{Listed: 10, Copied: 5, BytesListed: 100, BytesFound: 50}, 50)
	now.Bandwidth = 2048
	now.Outages = []scheduler.Outage{{Side: "destination", Since: since, Reason: "connection refused", Nodes: []string{"n"}}}
	line := s.view(time.Now(), now).String()
	if !strings.HasSuffix(line, ", "+want) || strings.Contains(line, "/s") || strings.Contains(line, "ETA") {
		t.Errorf("progress line = %q, want it to end in %q, with no rate or ETA", line, want)
	}
}

func TestProgressViews(t *testing.T) {
	left := 2 * time.Second
	for want, change := range map[string]func(*localrun.Progress){
		"1,000 of 2,000 objects, 10 MB of 20 MB, 9.0 MB/s, 100 failed":                   func(*localrun.Progress) {},
		"1,000 of at least 2,000 objects, 10 MB of at least 20 MB, 9.0 MB/s, 100 failed": func(t *localrun.Progress) { t.ListingDone = false },
		"1,000 of 2,000 objects, 10 MB of about 20 MB, 9.0 MB/s, 100 failed":             func(t *localrun.Progress) { t.Guessed = true },
		"0 of 2,000 objects, 10 MB of at least 20 MB, 9.0 MB/s, 100 failed":              func(t *localrun.Progress) { t.Guessed, t.Done.Objects = true, 0 },
		"1,000 of 2,000 objects, 10 MB of 20 MB, 9.0 MB/s (limit 10 MB/s), 7 verified, 100 failed, ETA 2s": func(t *localrun.Progress) {
			t.Bandwidth, t.Counts.Verified, t.ETA = 10e6, 7, &left
		},
		"1,000 of 2,000 objects, 10 MB of 20 MB, 3.0 MB/s read, 100 differ":    func(t *localrun.Progress) { t.Job, t.Rate = &fsm.Job{Type: "verify"}, scheduler.Rate{Read: 3e6} },
		"1,000 of 2,000 objects, 10 MB of 20 MB, 100 failed, waiting to retry": func(t *localrun.Progress) { t.Job = &fsm.Job{State: fsm.Failed, RetryAt: 1} },
		"listing": func(t *localrun.Progress) { *t = localrun.Progress{} },
	} {
		now := progressOf(fsm.Counts{Listed: 2000, Copied: 900, Failed: 100, BytesListed: 20e6, BytesFound: 10e6}, 0)
		now.Rate.Bytes = 9e6
		change(&now)
		if got := new(sampler).view(time.Unix(1000, 0), now).String(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// TestBytesBetweenPolls go on by what is sent, and go back only where a poll says that something has to be sent again.
func TestBytesBetweenPolls(t *testing.T) {
	s := &sampler{}
	for i, step := range []struct{ done, sent, want int64 }{
		{50, 0, 50}, {50, 5, 55}, {50, 10, 60}, {58, 11, 60}, {58, 15, 62}, {20, 16, 20}, {20, 18, 22}, {20, 500, 100},
	} {
		if v := s.view(time.Unix(int64(1000+i), 0), progressOf(fsm.Counts{Listed: 1, BytesListed: 100, BytesFound: step.done}, step.sent)); v.bytes != step.want {
			t.Errorf("step %d: %d bytes, want %d", i, v.bytes, step.want)
		}
	}
}

func TestBarMovesAndEndsWithItsContext(t *testing.T) {
	var out output.Buffer
	a := &app{Env: &cli.Env{App: &term.App{Terminals: term.Terminals{Err: true}, Err: &out}}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	asked := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		var n int64
		a.showProgress(ctx, &sampler{}, func() localrun.Progress {
			select {
			case asked <- struct{}{}:
			case <-ctx.Done():
			}
			n++
			return progressOf(fsm.Counts{Listed: 1e6, Copied: n, BytesListed: 1e6, BytesFound: n}, 0)
		})
	}()
	frames := regexp.MustCompile(`(\d+) of 1,000,000 objects`)
	seen := map[string]bool{}
	for len(seen) < 2 {
		<-asked
		for _, m := range frames.FindAllStringSubmatch(out.String(), -1) {
			seen[m[1]] = true
		}
	}
	cancel()
	<-ended
}

// TestBarBeginsWhereTheRunDoes: a run that goes on shows at once what was settled before. It may have nothing left, and draw no other frame.
func TestBarBeginsWhereTheRunDoes(t *testing.T) {
	t.Parallel()
	var out output.Buffer
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	full := regexp.MustCompile(`\[=+>?\] 100% 3 of 3 objects`)
	looks, late := 0, time.Now().Add(2*time.Minute)
	drawBar(ctx, &out, nil, &sampler{}, func() localrun.Progress {
		if looks++; looks == 2 { // until then frames show what the first look brought
			for !full.MatchString(out.String()) && time.Now().Before(late) {
				runtime.Gosched()
			}
			cancel()
		}
		return progressOf(fsm.Counts{Listed: 3, Copied: 3, BytesListed: 9, BytesFound: 9}, 0)
	})
	if !full.MatchString(out.String()) {
		t.Errorf("the bar is empty where all is done: %q", out.String())
	}
}

// The rate of the first line counts from the start of the run, so it has to be looked at before the first line is due.
func TestLinesLookAtTheStart(t *testing.T) {
	a := &app{Env: &cli.Env{App: &term.App{Err: io.Discard}}}
	ctx, cancel := context.WithCancel(t.Context())
	looks := 0
	s := &sampler{}
	cancelled := func() localrun.Progress { looks++; cancel(); return localrun.Progress{} }
	a.showProgress(ctx, s, cancelled)
	if looks != 1 || s.began.IsZero() {
		t.Errorf("%d looks, the first sample at %v", looks, s.began)
	}
}

func TestNarrowProgress(t *testing.T) {
	v := view{
		objects: 1500, totalObjects: 3000, bytes: 2e9, totalBytes: 4e9, verified: 7, failed: 2, rate: scheduler.Rate{Bytes: 1e6}, limit: 1 << 20, eta: time.Minute,
	}
	for columns, want := range map[int]string{
		200: "1,500 of 3,000 objects, 2.0 GB of 4.0 GB, 1.0 MB/s (limit 1 MiB/s), 7 verified, 2 failed, ETA 1m0s",
		88:  "1,500 of 3,000 objects, 2.0 GB of 4.0 GB, 1.0 MB/s, 7 verified, 2 failed, ETA 1m0s",
		72:  "1,500 of 3,000 objects, 2.0 GB of 4.0 GB, 1.0 MB/s, 2 failed, ETA 1m0s",
		40:  "2.0 GB, 2 failed, 1.0 MB/s, ETA 1m0s",
	} {
		if got := v.fit(columns); got != want {
			t.Errorf("%d columns: got  %s\nwant %s", columns, got, want)
		}
	}
}

func TestBarShowsAPercentageAndKeepsItsWidth(t *testing.T) {
	t.Parallel()
	var out output.Buffer
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	now := progressOf(fsm.Counts{Listed: 4, Copied: 2, BytesListed: 100, BytesFound: 50}, 0)
	drawBar(ctx, &out, nil, &sampler{}, func() localrun.Progress {
		switch shown := out.String(); {
		case strings.Contains(shown, "very long"):
			cancel()
		case strings.Contains(shown, "2 of 4 objects"):
			now.Failing = []scheduler.Failing{{}}
			now.Failing[0].Side, now.Failing[0].Reason = "destination", strings.Repeat("very long ", 30)
		}
		return now
	})
	bars := regexp.MustCompile(`(\[[=>-]+\])  50% `).FindAllStringSubmatch(out.String(), -1)
	if len(bars) < 2 || len(bars) != strings.Count(out.String(), "50%") {
		t.Fatalf("drawBar() wrote %q, want a bar before each percentage", out.String())
	}
	for _, bar := range bars {
		if len(bar[1]) != barColumns {
			t.Errorf("drawBar() drew %q, want %d columns", bar[1], barColumns)
		}
	}
}

func TestProgressShowsFailingObjects(t *testing.T) {
	s := &sampler{}
	s.view(time.Now().Add(-time.Second), localrun.Progress{})
	now := progressOf(fsm.Counts{Listed: 10, Failed: 5, BytesListed: 100, BytesFound: 50}, 50)
	now.Bandwidth, now.Failing = 2048, make([]scheduler.Failing, 1)
	f := &now.Failing[0]
	f.Side, f.Reason, f.Objects = "destination", `put "a/b": 403`, 5
	v := s.view(time.Now(), now)
	for line, want := range map[string]string{
		v.String(): `the last 5 objects failed at the destination: put "a/b": 403`, v.fit(50): "5 failed, destination: 403",
	} {
		if !strings.HasSuffix(line, want) || strings.Contains(line, "/s") || strings.Contains(line, "ETA") {
			t.Errorf("progress = %q, want it to end in %q, without a rate or an ETA", line, want)
		}
	}
}

func TestBarListsBucketsAndLargestObjects(t *testing.T) {
	t.Parallel()
	var out output.Buffer
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	now := progressOf(fsm.Counts{Listed: 4, BytesListed: 100}, 0)
	now.Buckets = []string{"photos"}
	now.Largest = []transfer.ActiveObject{{Key: "\x1b" + strings.Repeat("中", 200) + ".iso", Size: 4e9, Done: 1e9}}
	want := regexp.MustCompile(`  bucket photos\n   25% of 4.0 GB  … ?中{30,55}\.iso"\n`)
	drawBar(ctx, &out, nil, &sampler{}, func() localrun.Progress {
		if want.MatchString(out.String()) {
			cancel()
		}
		return now
	})
	if !want.MatchString(out.String()) {
		t.Errorf("drawBar() wrote %q, want a match for %s", out.String(), want)
	}
}
