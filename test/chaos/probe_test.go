//go:build integration && linux

package chaos_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

// sampleSize is the number of objects in the sample bucket.
const sampleSize = 8

func newSample(t *testing.T, at *servers.S3Server) *bucket {
	t.Helper()
	b := newBucket(t, at)
	for i := range sampleSize {
		_, err := b.put(t.Context(), fmt.Sprint("from/", i), []byte("sample"))
		must(t, err)
	}
	return b
}

// sampleJob describes a job that copies the sample objects to a prefix of its own.
func (w *world) sampleJob(id string) map[string]any {
	return map[string]any{
		"id": id, "source": w.place(w.source, w.sample, "from/"), "destination": w.place(w.destination, w.empty, id+"/"),
	}
}

// probeJob describes a job that copies the sample objects, one per task. It meets no faults of
// stores, and goes before all other jobs.
func (w *world) probeJob(id string) []byte {
	return encode(map[string]any{
		"id": id, "source": w.place(w.faultless, w.sample, "from/"), "destination": w.place(w.faultless, w.empty, id+"/"),
		"task": map[string]any{"objects": 1}, "priority": verbsPerJob + 2,
	})
}

// addAt adds a job at a given node, even while the operators' requests are blocked.
func (w *world) addAt(t *testing.T, n *node, description []byte) {
	t.Helper()
	req := request{method: http.MethodPost, path: "/v1/jobs", key: newKey(), body: description}
	w.awaitNode(t, n, "a job is added", func(ctx context.Context, c *caller) error {
		_, err := c.do(ctx, req)
		return err
	})
}

// awaitSuccess waits until a job has succeeded, and retries it if it fails.
func (w *world) awaitSuccess(t *testing.T, n *node, id, what string) {
	t.Helper()
	w.awaitNode(t, n, what, func(ctx context.Context, c *caller) error {
		d, err := c.Job(ctx, id)
		if err != nil || d.State == "succeeded" {
			return err
		}
		if d.State == "failed" {
			_, err = c.Retry(ctx, id)
		}
		return errors.Join(fmt.Errorf("it is %s with %+v, held by %+v", d.State, d.Objects, d.Bottleneck), err)
	})
}
