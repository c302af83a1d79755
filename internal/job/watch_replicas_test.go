package job

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/test/feeds/feedtest"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// searchBench runs a replicaSearch in simulated time.
type searchBench struct {
	*feedtest.Sink

	mu       sync.Mutex
	respond  func(bucket string, q s3.ReplicaQuery) (s3.ReplicaFindings, error)
	searches int
}

func startSearch(t *testing.T, buckets int, found s3.ReplicaFindings, err error) *searchBench {
	b := &searchBench{}
	b.finds(func(string, s3.ReplicaQuery) (s3.ReplicaFindings, error) { return found, err })
	b.Sink = new(feedtest.Sink).Start(t, func(ctx context.Context, sink change.Sink) error {
		r := &replicaSearch{kind: fsm.WatchMinIO, checker: sink.(change.Checker)}
		r.list = func(context.Context) (names []string, _ error) {
			for i := range buckets {
				names = append(names, fmt.Sprintf("b%03d", i))
			}
			return names, nil
		}
		r.search = func(_ context.Context, bucket string, q s3.ReplicaQuery) (s3.ReplicaFindings, error) {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.searches++
			return b.respond(bucket, q)
		}
		subscribed := make(chan struct{})
		heldSink{sink, subscribed}.Subscribed(fsm.WatchMinIO, "")
		r.confirm(ctx, sink, subscribed)
		r.repeat(ctx)
		return nil
	})
	synctest.Wait()
	return b
}

func (b *searchBench) finds(respond func(string, s3.ReplicaQuery) (s3.ReplicaFindings, error)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.respond = respond
}

// after lets time pass, and returns the number of searches in buckets so far.
func (b *searchBench) after(d time.Duration) int {
	time.Sleep(d)
	synctest.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.searches
}

func TestEvidenceOfReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		found s3.ReplicaFindings
		want  bool
	}{
		"none":    {s3.ReplicaFindings{}, false},
		"site":    {s3.ReplicaFindings{Site: true}, true},
		"replica": {s3.ReplicaFindings{Replica: "k"}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			if r := startSearch(t, 1, c.found, nil).Reports(); (r.Incomplete != "") != c.want || r.Kind != fsm.WatchMinIO {
				t.Errorf("%s: the feed reported %+v, want a subscription that is incomplete: %t", name, r, c.want)
			}
		})
	}
}

func TestCostOfSearchingForReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		buckets   int
		found     s3.ReplicaFindings
		hour, day int // the searches in the first hour, and on the next day
	}{
		"no versioning": {1, s3.ReplicaFindings{Impossible: true}, 1, 24},
		"versioning":    {1, s3.ReplicaFindings{}, 21, 288},
		"many buckets":  {1000, s3.ReplicaFindings{}, thoroughBuckets + 20*regularBuckets, 288 * regularBuckets},
		"standby":       {1, s3.ReplicaFindings{Site: true}, 1, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := startSearch(t, c.buckets, c.found, nil)
			hour := b.after(time.Hour)
			if day := b.after(24*time.Hour) - hour; hour != c.hour || day != c.day {
				t.Errorf("%s: %d searches in the first hour and %d on the next day, want %d and %d", name, hour, day, c.hour, c.day)
			}
		})
	}
}

func TestLaterReplicaIsFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startSearch(t, 200, s3.ReplicaFindings{Next: "page 2"}, nil)
		b.finds(func(bucket string, q s3.ReplicaQuery) (s3.ReplicaFindings, error) {
			if bucket == "b199" && q.After == "page 2" {
				return s3.ReplicaFindings{Replica: "k"}, nil
			}
			return s3.ReplicaFindings{Next: "page 2"}, nil
		})
		b.after(time.Hour)
		if r := b.Reports(); !strings.Contains(r.Incomplete, "b199") {
			t.Errorf("the feed reported %+v, want the replica on the second page of the last bucket", r)
		}
	})
}

func TestCutoverSearchesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startSearch(t, 1, s3.ReplicaFindings{Impossible: true, Next: "page 2"}, nil)
		b.finds(func(_ string, q s3.ReplicaQuery) (s3.ReplicaFindings, error) {
			return s3.ReplicaFindings{Site: q.Settings && q.After == "" && q.Pages == thoroughPages}, nil
		})
		if r := b.Check(); r.Incomplete == "" {
			t.Errorf("after a check, the feed reported %+v, want it to be incomplete", r)
		}
		b.Check() // An incomplete feed still responds.
	})
}

func TestFailedSearchIsReportedWithoutAPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startSearch(t, 1, s3.ReplicaFindings{}, errors.New("injected"))
		b.after(time.Minute)
		if r := b.Reports(); !strings.Contains(r.Detail, "injected") || r.Incomplete != "" || len(r.Gaps) > 0 {
			t.Errorf("the feed reported %+v, want only the error as its detail", r)
		}
	})
}

func TestCutoverNeedsAPassUnlessReplicasAreRuledOut(t *testing.T) {
	ruledOut := s3.ReplicaFindings{Impossible: true}
	for name, c := range map[string]struct {
		buckets int
		last    s3.ReplicaFindings // the findings in the last bucket during the cutover
		err     error
		want    string
	}{
		"no versioning":           {2, ruledOut, nil, ""},
		"versioning":              {2, s3.ReplicaFindings{}, nil, replicasPossible},
		"replica":                 {2, s3.ReplicaFindings{Replica: "k"}, nil, replicasPossible},
		"error":                   {2, ruledOut, errors.New("injected"), replicasPossible},
		"buckets left unsearched": {thoroughBuckets + 1, ruledOut, nil, replicasPossible},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := startSearch(t, c.buckets, ruledOut, nil)
			b.after(time.Minute)
			b.finds(func(bucket string, _ s3.ReplicaQuery) (s3.ReplicaFindings, error) {
				if bucket == fmt.Sprintf("b%03d", c.buckets-1) {
					return c.last, c.err
				}
				return ruledOut, nil
			})
			for range 2 { // The cutover may be aborted, and begin again.
				b.after(time.Second)
				if r := b.Check(); r.Doubt != c.want {
					t.Errorf("%s: the check ended with the doubt %q, want %q", name, r.Doubt, c.want)
				}
			}
		})
	}
}
