//go:build integration && linux

package chaos_test

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
)

// What an idle node may have for itself, and for each node of the cluster.
const (
	idleGoroutines, goroutinesPerPeer   = 60, 12
	idleDescriptors, descriptorsPerPeer = 20, 10
)

// judgeNodes waits until the nodes agree on the state and keep nothing of the work that is over.
func (w *world) judgeNodes(t *testing.T) {
	t.Helper()
	var first *client.StateHash
	w.awaitEach(t, "all nodes have the same state", func(ctx context.Context, n *node, c *caller) error {
		own, err := c.StateHash(ctx)
		switch {
		case err != nil:
			return err
		case n == w.nodes[0]:
			first = own
		case own.Index != first.Index:
			return fmt.Errorf("it is at entry %d, the first node at %d", own.Index, first.Index)
		case own.SHA256 != first.SHA256:
			t.Errorf(finding+" the states of %s and %s differ at entry %d", w.nodes[0].name, n.name, own.Index)
		}
		return nil
	})
	kept := map[string]string{}
	w.awaitEach(t, "nothing is left behind", func(ctx context.Context, n *node, c *caller) error {
		goroutines, err := c.gauge(ctx, "go_goroutines")
		if err != nil {
			return err
		}
		open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.proc.PID()))
		if err != nil {
			return err
		}
		kept[n.name] = fmt.Sprintf("%d goroutines and %d descriptors", goroutines, len(open))
		if peers := len(w.nodes); goroutines > idleGoroutines+peers*goroutinesPerPeer || len(open) > idleDescriptors+peers*descriptorsPerPeer {
			return fmt.Errorf("it keeps %s", kept[n.name])
		}
		return filepath.WalkDir(n.data, func(path string, e fs.DirEntry, err error) error {
			if err == nil && strings.Contains(e.Name(), ".tmp") {
				return fmt.Errorf("it keeps %s", path)
			}
			return err
		})
	})
	t.Logf("at rest: %v", kept)
}

// gauge reads a metric without labels.
func (c *caller) gauge(ctx context.Context, name string) (n int, err error) {
	_, text, err := c.exchange(ctx, request{method: http.MethodGet, path: "/metrics"})
	if err != nil {
		return 0, err
	}
	_, value, _ := strings.Cut(string(text), "\n"+name+" ")
	_, err = fmt.Sscan(value, &n)
	return n, err
}
