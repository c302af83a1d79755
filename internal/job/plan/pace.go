package plan

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/schedule"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// walkPacer applies a job's request limit to a survey's walks of file systems. A NAS gets a call for each
// file, where a bucket lists a thousand keys in one request. It implements store.Pacer.
type walkPacer struct{ limiter *rate.Limiter }

// withWalkPacer returns a context whose walks keep to the rate that a job has at the given time.
func withWalkPacer(ctx context.Context, limits fsm.JobLimits, now time.Time) context.Context {
	perSecond := fsm.RateAt(limits.Requests, schedule.MinuteOfWeek(now, limits.Schedule.Zone))
	if perSecond <= 0 {
		return ctx
	}
	return store.WithHooks(ctx, &store.Hooks{Pacer: walkPacer{rate.NewLimiter(rate.Limit(perSecond), 1+int(perSecond/20))}})
}

// Pass implements store.Pacer.
func (p walkPacer) Pass(ctx context.Context, endpoint string) error {
	if endpoint != "file" {
		return nil
	}
	return p.limiter.Wait(ctx)
}

// Answered implements store.Pacer.
func (walkPacer) Answered(string, time.Time, int) {}
