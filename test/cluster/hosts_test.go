//go:build integration

package cluster_test

import (
	"crypto/md5"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/sites"
)

func TestHostLimitsHoldForTheWholeCluster(t *testing.T) {
	parallel(t)
	const perHost, rate = 200, 25
	j := newJob(t)
	few, paced, free := sites.Start(t, 60*time.Millisecond), sites.Start(t, 0), sites.Start(t, 0)
	var lines []string
	for i := range 3 * perHost {
		key := fmt.Sprintf("%06d", i)
		j.want[key] = object{int64(1 + len(key)), fmt.Sprintf("%x", md5.Sum([]byte("/"+key)))}
		lines = append(lines, []*sites.Site{few, paced, free}[i%3].Line(i))
	}
	list := filepath.Join(t.TempDir(), "list.txt")
	if err := os.WriteFile(list, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	c, began := startCluster(t, 3), time.Now()
	j.addList(t, c.nodes[0], list, fmt.Sprintf(`limits: {host_connections: "%s=2", host_requests: "%s=%d"}`, few.Host, paced.Host, rate))
	j.waitWrites(t, 100)
	leader, others := c.leader(t)
	leader.stop(t) // Its successor does not know the shares.
	j.finish(t, others[0])
	if got := few.MaxInFlight(); got > 2 {
		t.Errorf("a host had %d requests in flight, want at most 2", got)
	}
	if got := paced.RateSince(began); got > rate*1.05 {
		t.Errorf("a host had %.1f requests per second, want at most %d", got, rate)
	}
}
