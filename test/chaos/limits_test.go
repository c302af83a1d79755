//go:build integration && linux

package chaos_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// limit queues the changes of a limited event, and returns the function that queues the removal.
// An operator applies them, because the cluster may have no leader for a while.
func (w *world) limit(e event) (lift func()) {
	for _, value := range e.values {
		w.limitChanges <- map[string]string{e.setting: value}
	}
	return func() { w.limitChanges <- map[string]string{e.setting: ""} }
}

// changeLimits applies the queued changes in order, two seconds apart, until the plan has ended.
func (w *world) changeLimits(ctx context.Context) error {
	r := w.random("limits")
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case change, ok := <-w.limitChanges:
			if !ok {
				return nil
			}
			body := encode(map[string]any{"settings": change})
			if err := w.insist(ctx, r, request{method: http.MethodPut, path: "/v1/settings", body: body}); err != nil {
				return err
			}
			if !w.healed() {
				tick.Sleep(ctx, 2*time.Second)
			}
		}
	}
}

// liftAfterRestart kills all nodes while a limit holds back their tasks, restarts a bare majority,
// and lifts the limit at once. A job must then finish before another event can get it going again.
func (w *world) liftAfterRestart(t *testing.T, order []*node) {
	t.Helper()
	n, id := order[0], fmt.Sprint("held-back", w.performed[restartLift])
	setLimits := func(bandwidth, requests string) {
		w.awaitNode(t, n, "the limits are set", func(ctx context.Context, c *caller) error {
			_, err := c.Set(ctx, map[string]string{"limit.bandwidth": bandwidth, "limit.requests": requests})
			return err
		})
	}
	setLimits("100K", "4")
	w.addAt(t, n, w.probeJob(id))
	// The new leader has the most to get wrong if a node that stays dead holds a task.
	w.awaitNode(t, n, "the last node has a task", func(ctx context.Context, c *caller) error {
		held, err := c.MachineTasks(ctx, order[len(order)-1].id)
		if err != nil || len(held.Tasks) > 0 {
			return err
		}
		d, err := c.Job(ctx, id)
		if err == nil && d.State != "succeeded" && d.State != "failed" {
			return errors.New("it has none")
		}
		return err
	})
	killTogether(t, order...)
	w.setNodes(order[:len(order)/2+1])
	for _, n := range w.nodes {
		w.awaitReady(t, n)
	}
	tick.Sleep(t.Context(), time.Second) // The nodes poll for their shares meanwhile.
	setLimits("", "")
	w.awaitSuccess(t, n, id, "a job finishes after the limit was lifted")
}
