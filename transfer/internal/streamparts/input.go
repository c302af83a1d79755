package streamparts

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"time"
)

// signalGrace is how long the end of a stream waits for a cancellation. Ctrl-C reaches every process of a
// pipeline, and the producer may close the pipe before this process has handled its own signal.
const signalGrace = 100 * time.Millisecond

// Input reads a stream whose reads cannot be interrupted, such as standard input.
type Input struct {
	reader *bufio.Reader
	size   int64
	ended  bool
}

// NewInput returns an Input that reads r.
func NewInput(r io.Reader) *Input { return &Input{reader: bufio.NewReader(r)} }

// Size returns the number of bytes that Fill has returned.
func (in *Input) Size() int64 { return in.size }

// Ended reports whether Fill has returned the last byte.
func (in *Input) Ended() bool { return in.ended }

// Fill reads until buf is full or the stream ends, and returns the filled part of buf. After an error,
// a read may still be in progress, so neither the Input nor buf may be used again.
func (in *Input) Fill(ctx context.Context, buf []byte) ([]byte, error) {
	var n int
	done := make(chan error, 1)
	go func() {
		var err error
		n, err = in.read(buf)
		done <- err
	}()
	select {
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case err := <-done:
		if err != nil && err != io.EOF {
			return nil, fmt.Errorf("read the stream: %w", err)
		}
		in.size += int64(n)
		in.ended = err == io.EOF
		return buf[:n], context.Cause(ctx)
	}
}

// read fills buf, and returns io.EOF if nothing follows. It does not use io.ReadFull, whose error for a
// short stream is the one with which a reader reports truncated input.
func (in *Input) read(buf []byte) (n int, err error) {
	for n < len(buf) && err == nil {
		var more int
		more, err = in.reader.Read(buf[n:])
		n += more
	}
	if err == nil {
		_, err = in.reader.Peek(1)
	}
	if err == io.EOF {
		time.Sleep(signalGrace)
	}
	return n, err
}
