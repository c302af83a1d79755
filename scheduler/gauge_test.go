package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

const mb = 1_000_000

func TestGaugeTellsTimeLeft(t *testing.T) {
	// The rest is left after ten seconds in which done was done.
	for name, test := range map[string]struct {
		done, rest        Work
		sent, kept, limit int64
		want              time.Duration // about; -1: nobody can tell
	}{
		"nothing moves": {rest: Work{5, 50}, want: -1},
		"all is counted, and the pass does not end":     {done: Work{5, 50}, want: -1},
		"objects take longer":                           {done: Work{10, 100}, rest: Work{30, 100}, want: 30 * time.Second},
		"bytes take longer":                             {done: Work{10, 100 * mb}, rest: Work{10, 400 * mb}, want: 40 * time.Second},
		"one large object":                              {done: Work{0, 100 * mb}, rest: Work{1, 400 * mb}, sent: 100 * mb, want: 40 * time.Second},
		"parts of an earlier owner are no pace":         {done: Work{0, 400 * mb}, rest: Work{1, 100 * mb}, sent: 100 * mb, kept: 300 * mb, want: 10 * time.Second},
		"a large object is left under a limit":          {done: Work{300, mb}, rest: Work{1, 14 * mb}, sent: mb, limit: mb, want: 14 * time.Second},
		"small objects follow a large one":              {done: Work{0, 10 * mb}, rest: Work{501, 30 * mb}, sent: 10 * mb, limit: mb, want: 30 * time.Second},
		"a great many empty objects follow a large one": {done: Work{0, 10 * mb}, rest: Work{100_001, 30 * mb}, sent: 10 * mb, limit: mb, want: 100 * time.Second},
		"objects are slower than the limit":             {done: Work{20, 1000}, rest: Work{1000, mb}, sent: 1000, limit: mb, want: 505 * time.Second},
		"most is skipped under a limit":                 {done: Work{10, 1000 * mb}, rest: Work{10, 1000 * mb}, sent: mb, limit: mb, want: 10 * time.Second},
		"the store copies by itself under a limit":      {done: Work{10, 100 * mb}, rest: Work{10, 100 * mb}, limit: mb, want: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			var g Gauge
			c := fsm.Counts{Listed: 1 + test.done.Objects + test.rest.Objects, BytesListed: test.done.Bytes + test.rest.Bytes}
			g.Add(0, Reading{Counts: c, Limit: test.limit})
			g.Add(time.Second, Reading{Counts: c, Done: Work{Objects: 1}, Limit: test.limit})
			g.Add(11*time.Second, Reading{Counts: c, Done: Work{1 + test.done.Objects, test.done.Bytes}, Kept: test.kept, Flow: Flow{Sent: test.sent}, Limit: test.limit})
			if got, ok := g.TimeLeft(); ok != (test.want >= 0) || ok && (got-test.want).Abs() > test.want/50 {
				t.Errorf("%v (%v), want about %v", got, ok, test.want)
			}
		})
	}
}

// TestGaugeLeavesOutTheStart: neither the wait for the first task nor what a resumed run finds at once is taken for the pace.
func TestGaugeLeavesOutTheStart(t *testing.T) {
	var g Gauge
	c := fsm.Counts{Listed: 200, BytesListed: 100 * mb}
	for at := range int64(40) {
		r := Reading{Counts: c}
		if at >= 5 {
			r.Done, r.Flow.Sent = Work{199, 50*mb + (at-5)*mb}, (at-5)*mb
		}
		g.Add(time.Duration(at)*time.Second, r)
		if got, ok := g.TimeLeft(); ok != (at > 5) || ok && (got-time.Duration(55-at)*time.Second).Abs() > time.Second {
			t.Errorf("%d s before the end: %v (%v)", 55-at, got, ok)
		}
	}
}

func TestGaugeTellsRates(t *testing.T) {
	copied := fsm.Counts{Copied: 10, BytesFound: 10 * mb, BytesCopied: 10 * mb}
	recovered := copied
	recovered.Recovered = 10
	for name, test := range map[string]struct {
		Reading
		want Rate
	}{
		"sent":                {Reading{Flow: Flow{Sent: 10 * mb, Read: 10 * mb}}, Rate{Bytes: mb}},
		"compared":            {Reading{Flow: Flow{Read: 20 * mb}, Done: Work{Bytes: 10 * mb}}, Rate{Read: 2 * mb}},
		"copied by the store": {Reading{Counts: copied, Done: Work{10, 10 * mb}}, Rate{Bytes: mb, Objects: 1}},
		"found again":         {Reading{Counts: recovered, Done: Work{10, 10 * mb}}, Rate{Objects: 1}},
		"kept":                {Reading{Done: Work{Bytes: 10 * mb}, Kept: 10 * mb}, Rate{}},
		"skipped":             {Reading{Counts: fsm.Counts{Skipped: 10, BytesFound: 10 * mb}, Done: Work{10, 10 * mb}}, Rate{Objects: 1}},
	} {
		var g Gauge
		g.Add(0, Reading{})
		if g.Add(10*time.Second, test.Reading); g.Rate() != test.want {
			t.Errorf("%s: %+v, want %+v", name, g.Rate(), test.want)
		}
	}
}
