//go:build integration && linux

package chaos_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	longest = 5 * time.Minute // without faults, until something counts as never coming; far more than anything needs
	poll    = 500 * time.Millisecond
)

// ask calls nodes at random until one gives the answer that is waited for. No progress is owed while faults go on.
func (w *world) ask(ctx context.Context, r *rand.Rand, what string, call func(context.Context, *caller) (bool, error)) error {
	var last error
	for since := time.Now(); time.Since(since) < longest; {
		w.requests.RLock()
		ok, err := w.askOne(ctx, w.anyNode(r), call)
		w.requests.RUnlock()
		if ok {
			return nil
		}
		if err != nil {
			last = err
		}
		if !w.healed() {
			since = time.Now()
		}
		if !tick.Sleep(ctx, poll) {
			break
		}
	}
	return fmt.Errorf("timed out waiting until %s: %w", what, last)
}

// askOne gives a node a few seconds: it may be suspended.
func (w *world) askOne(ctx context.Context, n *node, call func(context.Context, *caller) (bool, error)) (bool, error) {
	c, err := n.client()
	if err != nil {
		return false, err
	}
	defer c.Close()
	patience := 6 * time.Second
	if w.healed() {
		patience = time.Minute
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ok, err := call(ctx, c)
	if err != nil {
		err = fmt.Errorf("%s: %w", n.name, err)
	}
	return ok, err
}

// insist repeats a request until it is done.
func (w *world) insist(ctx context.Context, r *rand.Rand, req request) error {
	req.key = newKey()
	return w.ask(ctx, r, req.method+" "+req.path+" is done", func(ctx context.Context, c *caller) (bool, error) {
		_, err := c.do(ctx, req)
		return err == nil, err
	})
}

func (w *world) add(ctx context.Context, r *rand.Rand, description []byte) error {
	return w.insist(ctx, r, request{method: http.MethodPost, path: "/v1/jobs", body: description})
}

// awaitUpgrade waits until no node runs the released program.
func (w *world) awaitUpgrade(ctx context.Context) error {
	select {
	case <-w.upgraded:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// await waits, while there are no faults, until check has no objection.
func (w *world) await(t *testing.T, what string, check func(context.Context) error) {
	t.Helper()
	for since := time.Now(); ; tick.Sleep(t.Context(), poll) {
		w.supervise(t)
		err := check(t.Context())
		if err == nil {
			if took := time.Since(since); took > 10*time.Second {
				t.Logf("%v until %s", took.Round(time.Second), what)
			}
			return
		}
		if time.Since(since) > longest {
			t.Fatalf(finding+" timed out waiting until %s: %v", what, err)
		}
	}
}

// awaitNode waits until check succeeds at one given node.
func (w *world) awaitNode(t *testing.T, n *node, what string, check func(context.Context, *caller) error) {
	t.Helper()
	w.await(t, what, func(ctx context.Context) error { return w.call(ctx, n, check) })
}

// call runs f once with a client of n.
func (w *world) call(ctx context.Context, n *node, f func(context.Context, *caller) error) error {
	_, err := w.askOne(ctx, n, func(ctx context.Context, c *caller) (bool, error) { return true, f(ctx, c) })
	return err
}

// awaitEach waits until check has no objection to any node, in their order.
func (w *world) awaitEach(t *testing.T, what string, check func(context.Context, *node, *caller) error) {
	t.Helper()
	w.await(t, what, func(ctx context.Context) error {
		for _, n := range w.nodes {
			if _, err := w.askOne(ctx, n, func(ctx context.Context, c *caller) (bool, error) { return true, check(ctx, n, c) }); err != nil {
				return err
			}
		}
		return nil
	})
}
