//go:build integration

package cluster

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
)

// sluggish is a connection on which nothing is said before some time.
type sluggish struct {
	net.Conn
	until time.Time
}

func (s sluggish) Write(p []byte) (int, error) {
	time.Sleep(time.Until(s.until))
	return s.Conn.Write(p)
}

func TestCopyWaitsForABusyOriginal(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a")
	eventually(t, "the address in the file", func() bool { _, err := os.Stat(c.nodes[0].net.membersPath()); return err == nil })
	twin := c.copyOf(c.nodes[0])
	dial := twin.conf.Network.Dial
	twin.conf.Network.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		// A connection that timed out because this process stalled would look like a closed port.
		conn, err := dial(context.WithoutCancel(ctx), network, address)
		if err != nil {
			return nil, err
		}
		return sluggish{conn, time.Now().Add(duplicateCheckTimeout + 100*time.Millisecond)}, nil
	}
	if err := c.try(twin, nil); !errors.Is(err, ErrCopied) {
		t.Fatalf("starting the duplicate node returned %v, want ErrCopied", err)
	}
}

// TestCopyFoundThroughOthers starts a copy that does not know where the original is.
func TestCopyFoundThroughOthers(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c")
	c.voters(3, 3)
	twin := c.copyOf(c.nodes[0], c.nodes[1].GossipAddr())
	if err := os.Remove(filepath.Join(twin.dir, "members.json")); err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	if err := c.try(twin, nil); !errors.Is(err, ErrCopied) {
		t.Fatalf("starting the duplicate node returned %v, want ErrCopied", err)
	}
	original, other := c.nodes[0], c.nodes[1]
	eventually(t, "the original in the copy's place again", func() bool {
		m, _ := other.net.table.get("a")
		return m.Alive && m.Token == original.net.duplicates.token
	})
}
