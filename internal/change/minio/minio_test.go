package minio

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/test/feeds/feedtest"
)

const (
	ping = `{"Records":null}` + "\n"
	put  = `{"Records":[{"eventName":"s3:ObjectCreated:Put","s3":{"bucket":{"name":"b"},"object":{"key":"k"}}}]}` + "\n"
)

func TestFollow(t *testing.T) {
	type counts struct {
		live                          bool
		keys, caughtUp, gaps, dropped int
	}
	for name, c := range map[string]struct {
		chunks     []string
		pause, add time.Duration // before each chunk, and in each Add
		want       counts
	}{
		"no ping yet":         {chunks: []string{put}, want: counts{keys: 1}},
		"old server":          {chunks: []string{" ", put, " "}, want: counts{live: true, keys: 1, caughtUp: 2}},
		"events after a ping": {chunks: []string{ping + put}, want: counts{live: true, keys: 1}},
		"split and cut lines": {chunks: []string{put[:9], put[9:], put[:9]}, want: counts{keys: 1}},
		"unusable lines":      {chunks: []string{"{\n", strings.Repeat("x", 2*change.MaxMessage) + put, put}, want: counts{keys: 1, gaps: 2, dropped: 2}},
		"a long line":         {chunks: []string{put[:1] + strings.Repeat(" ", 3*readBuffer) + put[1:], put}, want: counts{keys: 2}},
		"blocked once":        {chunks: []string{ping, put}, add: 3 * time.Second, want: counts{live: true, keys: 1, caughtUp: 1, gaps: 1}},
		"stalled network":     {chunks: []string{ping, ping}, pause: 6 * time.Second, want: counts{live: true, gaps: 1}},
		"slow, then drained": {
			chunks: []string{ping, strings.Repeat(put, 50), ping}, add: 100 * time.Millisecond,
			want: counts{live: true, keys: 50, caughtUp: 2, gaps: 2},
		},
		"slow, but keeping up": {
			chunks: []string{ping, put, put, put, put}, pause: 2 * time.Second, add: time.Second,
			want: counts{live: true, keys: 4, caughtUp: 1},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			stream, server := io.Pipe()
			sink := &feedtest.Sink{OnAdd: func() { time.Sleep(c.add) }}
			sink.Start(t, func(ctx context.Context, sink change.Sink) error {
				return Follow(ctx, stream, change.Scope{Bucket: "b"}, sink)
			})
			for _, chunk := range c.chunks {
				time.Sleep(c.pause)
				io.WriteString(server, chunk)
			}
			server.Close()
			sink.AwaitError()
			r := sink.Reports()
			if got := (counts{r.Kind != "", len(r.Keys), r.CaughtUp, len(r.Gaps), int(r.Dropped)}); got != c.want {
				t.Errorf("%s: Follow() reported %+v, want %+v", name, got, c.want)
			}
		})
	}
}
