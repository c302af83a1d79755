package scheduler

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
)

func TestBottleneckNeedsAMajority(t *testing.T) {
	cpu, source, capped := Bottleneck{Cause: "cpu"}, Bottleneck{Cause: "source"}, Bottleneck{Cause: "source", Capped: true}
	for want, votes := range map[Bottleneck]map[Bottleneck]int{
		{}: {cpu: 2, source: 1}, cpu: {cpu: 3, source: 1}, source: {source: 1, capped: 2, cpu: 1}, capped: {source: 1, capped: 3},
	} {
		if got := majority(votes, 4); got != want {
			t.Errorf("%v: %v, want %v", votes, got, want)
		}
	}
}

// TestAwaitedLimitIsNamed: of all limits that are set, the one that is waited for is named.
func TestAwaitedLimitIsNamed(t *testing.T) {
	const endpoint = "s3://a"
	for _, want := range []string{"job", "cluster", "nodes", endpoint} {
		synctest.Test(t, func(t *testing.T) {
			limits := jobLimits{held: map[capID]*heldLimit{}}
			run := &taskRun{limits: limits.acquire(&fsm.Job{ID: "j"}, []string{endpoint}, nil)}
			if run.RequestRate() != transfer.NoLimit || run.AwaitedBandwidth()+run.AwaitedRequests() != "" {
				t.Error("a limit is named where there is none")
			}
			for id, h := range limits.held {
				if h.limiter.Set(1 << 30); id.whose() == want {
					h.limiter.Set(3 * requestUnits)
				}
			}
			go run.limits.bytes.Take(t.Context(), run, 1<<20)
			for range 20 {
				go run.Pace(t.Context(), endpoint)
			}
			time.Sleep(2100 * time.Millisecond)
			synctest.Wait()
			if bytes, requests := run.AwaitedBandwidth(), run.AwaitedRequests(); bytes != want || requests != want || run.RequestRate() != 3 {
				t.Errorf("%q and %q at %v a second, want %q", bytes, requests, run.RequestRate(), want)
			}
		})
	}
}
