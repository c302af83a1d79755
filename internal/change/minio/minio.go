// Package minio follows MinIO's listen stream. The stream has no cursor and no acknowledgments, and
// MinIO silently discards the events of a reader that falls behind.
package minio

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
)

// Beyond these delays, the server's buffer may have overflowed.
const (
	maxBehind  = 2 * time.Second // see feed.behind
	maxSilence = 5 * time.Second // between lines; the network or this process has stalled
)

// readBuffer is the size in bytes of the buffer for the stream. Few messages are longer.
const readBuffer = 32 << 10

const reasonSlow = "events were read too slowly, so MinIO may have discarded some"

type feed struct {
	lines *bufio.Reader
	scope change.Scope
	sink  change.Sink

	subscribed bool
	// behind is the time spent on events, less the time since spent waiting for more.
	behind time.Duration
	// overrun is set from the detection of a delay until the stream has been drained.
	overrun bool
}

// Follow reports the events in a stream until it breaks, and always returns an error. Reads of the
// stream must fail when ctx ends or the server stays silent.
func Follow(ctx context.Context, stream io.Reader, scope change.Scope, sink change.Sink) error {
	f := &feed{lines: bufio.NewReaderSize(stream, readBuffer), scope: scope, sink: sink}
	for {
		start := time.Now()
		message, err := f.next()
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return errors.New("the server closed the event stream")
		}
		if err != nil {
			return fmt.Errorf("read the event stream: %w", err)
		}
		read := time.Now()
		waited := read.Sub(start)
		if waited > maxSilence {
			f.fellBehind()
		}
		if len(message.Records) == 0 && message.Malformed == 0 {
			f.ping(waited)
		} else if err := f.report(ctx, message); err != nil {
			return err
		}
		f.behind = max(f.behind-waited, 0) + time.Since(read)
		if f.behind > maxBehind {
			f.fellBehind()
		}
	}
}

// next reads one message. A ping is empty.
func (f *feed) next() (change.Message, error) {
	first, err := f.lines.Peek(1)
	if err != nil {
		return change.Message{}, err
	}
	if first[0] == ' ' || first[0] == '\n' { // Releases before April 2023 ping with a space.
		_, err := f.lines.Discard(1)
		return change.Message{}, err
	}
	line, err := f.lines.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		line = slices.Clone(line) // The next read overwrites the buffer.
	}
	for errors.Is(err, bufio.ErrBufferFull) {
		var rest []byte
		rest, err = f.lines.ReadSlice('\n')
		if len(line) <= change.MaxMessage { // Parse rejects anything longer.
			line = append(line, rest...)
		}
	}
	message, invalid := change.ParseMessage(change.MinIOStream, line)
	if invalid != nil {
		message.Malformed = 1
	}
	return message, err
}

// ping handles a ping that arrived after the given wait. The first one confirms the subscription. An
// earlier event does not, because the server may still be subscribing at its peers.
func (f *feed) ping(waited time.Duration) {
	if !f.subscribed {
		f.subscribed = true
		f.sink.Subscribed(fsm.WatchMinIO, "")
	}
	if f.lines.Buffered() > 0 || waited > maxSilence {
		return // the ping is old
	}
	if f.overrun {
		// Events may have been discarded until now, after the pass for the first report started.
		f.overrun = false
		f.sink.Gap(reasonSlow)
	}
	f.sink.CaughtUp()
}

func (f *feed) fellBehind() {
	f.behind = 0
	if f.subscribed && !f.overrun {
		f.overrun = true
		f.sink.Gap(reasonSlow)
	}
}

func (f *feed) report(ctx context.Context, m change.Message) error {
	// The stream of a whole server includes the buckets that the job excludes, which is no fault.
	m.Records = slices.DeleteFunc(m.Records, func(r change.Event) bool { return !f.scope.HasBucket(r.Bucket) })
	for _, r := range m.Records {
		if r.Kind == change.BucketRemoved { // A forced removal has no events for the objects.
			f.sink.Gap(fmt.Sprintf("bucket %q was removed", r.Bucket))
		}
	}
	if reason := f.scope.Gap(m); reason != "" {
		f.sink.Gap(reason)
	}
	changes, dropped := f.scope.Changes(m)
	if dropped > 0 {
		f.sink.Dropped(dropped)
	}
	if len(changes) == 0 {
		return nil
	}
	return f.sink.Add(ctx, changes...)
}
