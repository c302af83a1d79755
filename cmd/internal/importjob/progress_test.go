package importjob

import (
	"context"
	"io"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/job"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/test/output"
)

// tallyOf is a tally with nothing in flight but what was sent beyond the counts.
func tallyOf(c fsm.Counts, sent, limit int64) tally {
	return tally{Reading: scheduler.Reading{Counts: c, Done: scheduler.Work{Objects: c.Found(), Bytes: c.BytesFound}, Flow: scheduler.Flow{Sent: sent}, Limit: limit}}
}

// TestProgressShowsOutages: the progress says which side does not answer, since when and why, and tells neither a rate nor a time left.
func TestProgressShowsOutages(t *testing.T) {
	since := time.Now().Add(-time.Minute)
	want := "destination does not answer since " + since.Format(time.TimeOnly) + " (connection refused)"
	s := &sampler{}
	s.view(since, tally{})
	now := tallyOf(fsm.Counts{Listed: 10, Copied: 5, BytesListed: 100, BytesFound: 50}, 50, 2048)
	now.outages = []scheduler.Outage{{Side: "destination", Since: since, Reason: "connection refused", Nodes: []string{"n"}}}
	line := s.view(time.Now(), now).String()
	if !strings.HasSuffix(line, ", "+want) || strings.Contains(line, "/s") || strings.Contains(line, "ETA") {
		t.Errorf("progress: %s", line)
	}
}

func TestProgressViews(t *testing.T) {
	start := time.Unix(1000, 0)
	s := &sampler{}
	s.view(start, tally{listing: true})
	listing := tallyOf(fsm.Counts{Listed: 2000, Copied: 900, Failed: 100, BytesListed: 20e6, BytesFound: 10e6, BytesMoved: 9e6}, 10e6, 0)
	listing.listing = true
	v := s.view(start.Add(time.Second), listing)
	if got, want := v.String(), "1,000 of at least 2,000 objects, 11 MB of at least 20 MB, 10 MB/s, 100 failed"; got != want {
		t.Errorf("while listing: got  %s\nwant %s", got, want)
	}
	v = s.view(start.Add(2*time.Second), tallyOf(fsm.Counts{Listed: 2000, Copied: 1900, Verified: 7, BytesListed: 40e6, BytesFound: 20e6, BytesMoved: 20e6}, 20e6, 0))
	if got, want := v.String(), "1,900 of 2,000 objects, 20 MB of 40 MB, 10 MB/s, 7 verified, ETA <1s"; got != want {
		t.Errorf("afterwards: got  %s\nwant %s", got, want)
	}
	for i := int64(3); i < 5; i++ {
		sent := 18e6 + i*1e6
		v = s.view(start.Add(time.Duration(i)*time.Second), tallyOf(fsm.Counts{Listed: 2000, Copied: 1900, BytesListed: 42e6, BytesFound: 20e6, BytesMoved: 20e6}, sent, 1e6))
	}
	if got, want := v.String(), "1,900 of 2,000 objects, 22 MB of 42 MB, 5.5 MB/s (limit 1 MB/s), ETA 20s"; got != want {
		t.Errorf("with a limit: got  %s\nwant %s", got, want)
	}
	// The rate is that of the last seconds only, and of what is read where nothing is sent.
	for i := int64(5); i < 21; i++ {
		reading := tallyOf(fsm.Counts{Listed: 1}, 22e6, 0)
		reading.Flow.Read = i * 3e6
		v = s.view(start.Add(time.Duration(i)*time.Second), reading)
	}
	if v.rate.Bytes != 0 || !strings.Contains(v.String(), ", 3.0 MB/s read") {
		t.Errorf("after 16 seconds of reading: %+v, %s", v.rate, v)
	}
}

func TestBarMovesAndEndsWithItsContext(t *testing.T) {
	var out output.Buffer
	a := &app{&job.Env{App: &term.App{Terminals: term.Terminals{Err: true}, Err: &out}}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	asked := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		var n int64
		a.showProgress(ctx, &sampler{}, func() tally {
			select {
			case asked <- struct{}{}:
			case <-ctx.Done():
			}
			n++
			return tallyOf(fsm.Counts{Listed: 1e6, Copied: n, BytesListed: 1e6, BytesFound: n}, 0, 0)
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
	full := regexp.MustCompile(`\[=+>?\] +3 of 3 objects`)
	looks, late := 0, time.Now().Add(2*time.Minute)
	drawBar(ctx, &out, &sampler{}, func() tally {
		if looks++; looks == 2 { // until then frames show what the first look brought
			for !full.MatchString(out.String()) && time.Now().Before(late) {
				runtime.Gosched()
			}
			cancel()
		}
		return tallyOf(fsm.Counts{Listed: 3, Copied: 3, BytesListed: 9, BytesFound: 9}, 0, 0)
	})
	if !full.MatchString(out.String()) {
		t.Errorf("the bar is empty where all is done: %q", out.String())
	}
}

// The rate of the first line counts from the start of the run, so it has to be looked at before the first line is due.
func TestLinesLookAtTheStart(t *testing.T) {
	a := &app{&job.Env{App: &term.App{Err: io.Discard}}}
	ctx, cancel := context.WithCancel(t.Context())
	looks := 0
	s := &sampler{}
	cancelled := func() tally { looks++; cancel(); return tally{} }
	a.showProgress(ctx, s, cancelled)
	if looks != 1 || s.began.IsZero() {
		t.Errorf("%d looks, the first sample at %v", looks, s.began)
	}
}

// TestTimeLeftIsCalm: a large object among small ones does not have the time left jump, whenever its turn comes.
func TestTimeLeftIsCalm(t *testing.T) {
	const (
		small, size   = 20_000, 10_000        // objects, and bytes of each
		large         = int64(10_000_000_000) // bytes
		perSec, pace  = 1000, 100_000_000     // objects, and bytes of the large one, a second
		smallTakes    = small / perSec
		largeTakes    = int(large / pace)
		most, settled = 3, 5 // times the true end, seconds at the start that do not count
	)
	for name, begins := range map[string]struct{ small, large int }{
		"large first": {largeTakes, 0}, "large last": {0, smallTakes}, "together": {0, 0},
	} {
		end := max(begins.small+smallTakes, begins.large+largeTakes)
		s, start := &sampler{}, time.Unix(1000, 0)
		for at := range end {
			n := int64(min(max(at-begins.small, 0), smallTakes)) * perSec
			of := min(int64(max(at-begins.large, 0))*pace, large)
			c := fsm.Counts{Listed: small + 1, BytesListed: small*size + large, Copied: n, BytesFound: n * size, BytesMoved: n * size}
			if of == large {
				c.Copied, c.BytesFound, c.BytesMoved = n+1, n*size+large, n*size+large
			}
			v := s.view(start.Add(time.Duration(at)*time.Second), tallyOf(c, n*size+of, 0))
			if at < settled {
				continue
			}
			if told := at + int(v.eta/time.Second); v.eta < 0 || told > most*end || told*most < end {
				t.Errorf("%s: after %d of %d s the end is said to be at %d s", name, at, end, told)
			}
		}
	}
}

// TestFirstMoments: a run that has hardly begun tells no time left, for that would grow with each look.
func TestFirstMoments(t *testing.T) {
	s, start := &sampler{}, time.Unix(1000, 0)
	if got := s.view(start, tally{listing: true}).String(); got != "listing" {
		t.Errorf("before anything is listed: %s", got)
	}
	for at := range 20 {
		now := tallyOf(fsm.Counts{Listed: 302, Failed: 1, BytesListed: 80e6, BytesFound: 1}, 0, 1e6)
		now.compare = true
		v := s.view(start.Add(time.Duration(at)*time.Second), now)
		if got, want := v.String(), "1 of 302 objects, 1 B of 80 MB, 0 B/s (limit 1 MB/s), 1 differs"; got != want {
			t.Fatalf("after %d s: got  %s\nwant %s", at, got, want)
		}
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
		40:  "50%, 2 failed, 1.0 MB/s, ETA 1m0s",
	} {
		if got := v.within(columns); got != want {
			t.Errorf("%d columns: got  %s\nwant %s", columns, got, want)
		}
	}
}

// TestProgressOfAResumedUpload: the parts of an earlier run are done, and raise neither the rate nor the pace.
func TestProgressOfAResumedUpload(t *testing.T) {
	s, start, c := &sampler{}, time.Unix(1000, 0), fsm.Counts{Listed: 1, BytesListed: 160e6}
	s.view(start, tallyOf(c, 0, 0))
	s.view(start.Add(time.Second), tallyOf(c, 4e6, 0))
	now := tallyOf(c, 20e6, 0)
	now.Kept = 80e6
	v := s.view(start.Add(5*time.Second), now)
	if got, want := v.String(), "0 of 1 object, 100 MB of 160 MB, 4.0 MB/s, ETA 15s"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
