package request

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestBurstWaitsOnlyAfterItsRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lease := &pacedLease{limitLease: limitLease{limiter: limit.NewLimiter(1000)}} // one request per second
		c, release := new(Hub).Open(testConfig(1), Job{Source: Side{Store: &probedStore{}, Endpoint: "s3://a"}}, lease)
		defer release()
		var sent []time.Time
		c.Burst(t.Context(), func(burst Client) {
			for range 5 {
				_ = burst.Source().Call(t.Context(), OpStat, func(ctx context.Context) error {
					_, err := store.Paced(ctx, "s3://a", func() (*http.Response, error) {
						sent = append(sent, time.Now())
						return &http.Response{StatusCode: http.StatusOK}, nil
					})
					return err
				})
			}
		})
		if len(sent) != 5 || !sent[4].Equal(sent[0]) || time.Since(sent[0]) < 3*time.Second {
			t.Errorf("Burst() sent requests at %v and returned at %v in simulated time, want 5 at once and then a wait", sent, time.Now())
		}
	})
}
