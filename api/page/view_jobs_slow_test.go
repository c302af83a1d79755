//go:build integration

package page

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/figure"
)

// The fastest of many attempts counts, so that other work on the machine does not fail the test.
func TestThousandJobsRenderQuickly(t *testing.T) {
	s := newStand(t)
	for i := range 1000 {
		id := fmt.Sprintf("bucket-%04d", i)
		s.addJob(id, specBetween("s3://"+id+"/?endpoint=http%3A%2F%2Fminio", "new:"+id+"/"))
	}
	b := s.browser().in(s.token("ann", fsm.Admin, 0))
	best := time.Hour
	for range 3 {
		s.page.cache.clear()
		began := time.Now()
		text := b.get("/").text
		best = min(best, time.Since(began))
		wantVisible(t, text, "1 to 100 of 1000", "new:bucket-0099/")
	}
	figure.AtMost(t, "GET / with 1,000 jobs", best, 300*time.Millisecond)
}
