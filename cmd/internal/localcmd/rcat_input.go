package localcmd

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// countedInput counts the bytes of a stream, and fails if it does not have the required length.
type countedInput struct {
	io.Reader
	required int64 // in bytes; negative accepts any length
	read     atomic.Int64
}

// Read implements io.Reader.
func (c *countedInput) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	total := c.read.Add(int64(n))
	switch {
	case c.required < 0:
	case total > c.required:
		return 0, fmt.Errorf("it is longer than the stated size of %d bytes", c.required)
	case total < c.required && err == io.EOF:
		return 0, fmt.Errorf("it ended after %d bytes, but its stated size is %d", total, c.required)
	}
	return n, err
}

// showBytesRead prints the progress of a stream until stop is called. That needs --progress even on a
// terminal, where the producer may be asking for a password.
func (s *streamer) showBytesRead(ctx context.Context) (stop func()) {
	if !s.flags.progress {
		return func() {}
	}
	interval, lineEnd, erase := 10*time.Second, "\n", ""
	if s.Terminals.Err {
		interval, lineEnd, erase = time.Second, "\r", "\x1b[K"
	}
	ctx, cancel := context.WithCancel(ctx)
	out, began := s.flags.diagnosis.stderr, time.Now()
	var printing sync.WaitGroup
	printing.Go(func() {
		for range tick.Every(ctx, interval) {
			read := s.input.read.Load()
			rate := int64(float64(read) / time.Since(began).Seconds())
			fmt.Fprintf(out, "%s%s read, %s/s%s", erase, display.Bytes(read), display.Bytes(rate), lineEnd)
		}
		fmt.Fprint(out, erase)
	})
	return func() {
		cancel()
		printing.Wait()
	}
}
