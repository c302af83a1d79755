//go:build integration && nightly

package minio_test

import (
	"bufio"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// TestEventDelay measures the assumption behind streamDelay in package follow: how long after the response
// to a write its event can arrive. Writes come in bursts, so that no later event pushes the last ones out.
func TestEventDelay(t *testing.T) {
	t.Run("one node", func(t *testing.T) { measureDelay(t, servers.StartMinIO(t)) })
	t.Run("2023", func(t *testing.T) { measureDelay(t, servers.StartOldMinIO(t, "minio-2023")) })
	t.Run("four nodes", func(t *testing.T) { measureDelay(t, servers.StartDistributedMinIO(t)...) })
}

func measureDelay(t *testing.T, nodes ...*servers.S3Server) {
	const bursts, writers = 125, 8
	bucket, arrivals := nodes[0].NewBucket(t), listen(t, nodes[0])
	var clients []*account.Client
	for _, node := range nodes {
		clients = append(clients, account.New(node))
	}
	var delays []time.Duration
	for range bursts {
		var acknowledged sync.Map
		var writing sync.WaitGroup
		for i := range writers {
			writing.Go(func() {
				if _, err := clients[i%len(clients)].Put(t.Context(), bucket, fmt.Sprint(i), account.Object{Data: []byte("x")}); err != nil {
					t.Error(err)
				}
				acknowledged.Store(fmt.Sprint(i), time.Now())
			})
		}
		writing.Wait()
		for range writers {
			select {
			case a := <-arrivals:
				at, _ := acknowledged.Load(a.key)
				delays = append(delays, a.at.Sub(at.(time.Time)))
			case <-time.After(time.Minute):
				t.Fatalf("event %d did not arrive", len(delays)+1)
			}
		}
	}
	slices.Sort(delays)
	t.Logf("of %d events, 99%% took at most %v", len(delays), delays[len(delays)*99/100])
	figure.AtMost(t, "longest delay of an event", slices.Max(delays), time.Second)
}

type arrival struct {
	key string
	at  time.Time
}

// listen returns once the first ping has confirmed the subscription.
func listen(t *testing.T, node *servers.S3Server) <-chan arrival {
	at, err := store.Parse("s3://?endpoint=" + node.URL + "&region=" + node.Region)
	if err != nil {
		t.Fatal(err)
	}
	keys := store.Credentials{AccessKey: node.AccessKey, SecretKey: node.SecretKey}
	stream, err := s3.Listen(t.Context(), store.Config{Location: at, Credentials: keys, Concurrency: 1})
	if err != nil {
		t.Fatal(err)
	}
	arrivals := make(chan arrival, 100)
	go func() {
		defer stream.Close()
		for lines := bufio.NewScanner(stream); lines.Scan(); {
			message, _ := change.ParseMessage(change.MinIOStream, lines.Bytes()) // A malformed event counts as lost.
			for _, r := range message.Records {
				arrivals <- arrival{r.Keys[0], time.Now()}
			}
		}
	}()
	return arrivals
}
