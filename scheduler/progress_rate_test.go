package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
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
			var g rateEstimator
			st := Status{ListingDone: true, Bandwidth: test.limit, All: Work{1 + test.done.Objects + test.rest.Objects, test.done.Bytes + test.rest.Bytes}}
			g.add(0, &st, protocol.Flow{})
			st.Done.Objects = 1
			g.add(time.Second, &st, protocol.Flow{})
			st.Done, st.Kept = Work{1 + test.done.Objects, test.done.Bytes}, test.kept
			g.add(11*time.Second, &st, protocol.Flow{Sent: test.sent})
			if got, ok := g.timeLeft(&st); ok != (test.want >= 0) || ok && (got-test.want).Abs() > test.want/50 {
				t.Errorf("%v (%v), want about %v", got, ok, test.want)
			}
		})
	}
}

// TestGaugeLeavesOutTheStart: neither the wait for the first task nor what a resumed run finds at once is taken for the pace.
func TestGaugeLeavesOutTheStart(t *testing.T) {
	var g rateEstimator
	st, flow := Status{ListingDone: true, All: Work{200, 100 * mb}}, protocol.Flow{}
	for at := range int64(40) {
		if at >= 5 {
			st.Done, flow.Sent = Work{199, 50*mb + (at-5)*mb}, (at-5)*mb
		}
		g.add(time.Duration(at)*time.Second, &st, flow)
		if got, ok := g.timeLeft(&st); ok != (at > 5) || ok && (got-time.Duration(55-at)*time.Second).Abs() > time.Second {
			t.Errorf("%d s before the end: %v (%v)", 55-at, got, ok)
		}
	}
}

// TestGaugeLeavesOutOutages, also where the object in flight begins again after one.
func TestGaugeLeavesOutOutages(t *testing.T) {
	var g rateEstimator
	st, flow := Status{ListingDone: true, All: Work{1, 40 * mb}}, protocol.Flow{}
	for at := range int64(119) {
		switch st.Outages = nil; {
		case at < 20:
			st.Done.Bytes, flow.Sent = at*mb, at*mb
		case at < 80:
			st.Outages = []Outage{{Side: "destination"}}
		default:
			st.Done.Bytes, flow.Sent = (at-80)*mb, (at-60)*mb
		}
		g.add(time.Duration(at)*time.Second, &st, flow)
		if got, ok := g.timeLeft(&st); at >= 20 && (ok != (at > 80) || ok && (got-time.Duration(120-at)*time.Second).Abs() > time.Second) {
			t.Errorf("%d s before the end: %v (%v)", 120-at, got, ok)
		}
	}
}

// TestGaugeLeavesOutWhatTheListingSkips: in a second pass that is most of the bytes, and says nothing of those that are left to copy.
func TestGaugeLeavesOutWhatTheListingSkips(t *testing.T) {
	var g rateEstimator
	st := Status{Bandwidth: mb, All: Work{101, 530 * mb}}
	for at := range int64(29) {
		skipped := min(at, 5) * 100 * mb
		st.ListingDone, st.Counts.BytesFound, st.Done = at >= 5, skipped, Work{min(at, 5) * 20, skipped + at*mb}
		g.add(time.Duration(at)*time.Second, &st, protocol.Flow{Sent: at * mb})
		if got, ok := g.timeLeft(&st); ok != (at >= 8) || ok && (got-time.Duration(30-at)*time.Second).Abs() > time.Second {
			t.Errorf("%d s before the end: %v (%v)", 30-at, got, ok)
		}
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
		var g rateEstimator
		end := max(begins.small+smallTakes, begins.large+largeTakes)
		for at := range end {
			n := int64(min(max(at-begins.small, 0), smallTakes)) * perSec
			of := min(int64(max(at-begins.large, 0))*pace, large)
			st := Status{ListingDone: true, All: Work{small + 1, small*size + large}, Done: Work{n + of/large, n*size + of}}
			g.add(time.Duration(at)*time.Second, &st, protocol.Flow{Sent: st.Done.Bytes})
			left, ok := g.timeLeft(&st)
			if told := at + int(left/time.Second); at >= settled && (!ok || told > most*end || told*most < end) {
				t.Errorf("%s: after %d of %d s the end is said to be at %d s", name, at, end, told)
			}
		}
	}
}

func TestGaugeTellsRates(t *testing.T) {
	copied := fsm.Counts{Copied: 10, BytesFound: 10 * mb, BytesCopied: 10 * mb}
	recovered := copied
	recovered.Recovered = 10
	for name, test := range map[string]struct {
		st   Status
		flow protocol.Flow
		want Rate
	}{
		"sent":                {Status{}, protocol.Flow{Sent: 10 * mb, Read: 10 * mb}, Rate{Bytes: mb}},
		"compared":            {Status{Done: Work{Bytes: 10 * mb}}, protocol.Flow{Read: 20 * mb}, Rate{Read: 2 * mb}},
		"mostly compared":     {Status{}, protocol.Flow{Sent: 10, Read: 20 * mb}, Rate{Bytes: 1, Read: 2 * mb}},
		"copied by the store": {Status{Counts: copied, Done: Work{10, 10 * mb}}, protocol.Flow{}, Rate{Bytes: mb, Objects: 1}},
		"found again":         {Status{Counts: recovered, Done: Work{10, 10 * mb}}, protocol.Flow{}, Rate{Objects: 1}},
		"kept":                {Status{Done: Work{Bytes: 10 * mb}, Kept: 10 * mb}, protocol.Flow{}, Rate{}},
		"skipped":             {Status{Counts: fsm.Counts{Skipped: 10, BytesFound: 10 * mb}, Done: Work{10, 10 * mb}}, protocol.Flow{}, Rate{Objects: 1}},
	} {
		var g rateEstimator
		g.add(0, &Status{}, protocol.Flow{})
		if g.add(10*time.Second, &test.st, test.flow); g.rate() != test.want {
			t.Errorf("%s: %+v, want %+v", name, g.rate(), test.want)
		}
	}
}

func TestTimeLeftLeavesOutPauses(t *testing.T) {
	for name, sampled := range map[string]bool{"no task runs": true, "the process is suspended": false} {
		var w passProgress
		st := Status{ListingDone: true, All: Work{1, 200 * mb}}
		for second := range 665 {
			now, works := time.Duration(second)*time.Second, second < 60 || second >= 660
			if works {
				st.Done.Bytes += mb
				w.recordPoll(protocol.Flow{Sent: mb}, now)
			}
			if works || sampled {
				w.observe(&st, now)
			}
		}
		const want = 135 * time.Second
		if got, ok := w.estimator.timeLeft(&st); !ok || (got-want).Abs() > time.Second {
			t.Errorf("%s: timeLeft() = %v, %v, want %v", name, got, ok, want)
		}
	}
}

func TestTimeLeftLeavesOutTheRecoveryAfterAPause(t *testing.T) {
	var w passProgress
	st := Status{ListingDone: true, All: Work{100, 100 * mb}}
	for second := range int64(40) {
		done, now := max(30, second), time.Duration(second)*time.Second
		st.Counts.Copied, st.Done = second, Work{done, done * mb}
		w.recordPoll(protocol.Flow{Read: mb}, now)
		w.observe(&st, now)
		want := time.Duration(100-second) * time.Second
		if got, ok := w.estimator.timeLeft(&st); (ok || second > 35) && (got-want).Abs() > time.Second {
			t.Errorf("after %v, timeLeft() = %v, %v, want %v", now, got, ok, want)
		}
	}
}
