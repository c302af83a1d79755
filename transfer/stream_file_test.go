package transfer

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	streamKey = "dir/key"
	// longStream is longer than the buffer of a streamDisk's engine.
	longStream = "the content of a stream that needs several reads"
)

// streamDisk is a real directory in which streamKey has the content "old".
type streamDisk struct {
	store.Destination
	bench    *bench
	root     string
	flushErr error    // the result of each Flush
	missing  int64    // the bytes by which Put understates the size of a file
	flushed  []string // "key=content" for each flushed key, with the content at the time of the flush
}

func newStreamDisk(t *testing.T) *streamDisk {
	b, _, root := newDirBench(t)
	writeNamed(t, root, "old", streamKey)
	d := &streamDisk{Destination: b.job.Destination, bench: b, root: root}
	b.job.Destination, b.job.SingleKey, b.job.Deletes = d, new(streamKey), nil
	b.n.Tuning.StreamBuffer = 16
	return d
}

func (d *streamDisk) Put(ctx context.Context, key string, b store.Body, opts store.PutOptions) (store.Object, error) {
	o, err := d.Destination.Put(ctx, key, b, opts)
	o.Size -= d.missing
	return o, err
}

func (d *streamDisk) Flush(_ context.Context, keys []string) error {
	for _, key := range keys {
		content, _ := os.ReadFile(filepath.Join(d.root, key)) // A missing file shows as an empty one.
		d.flushed = append(d.flushed, key+"="+string(content))
	}
	return d.flushErr
}

func (d *streamDisk) write(s Stream) error {
	b := d.bench
	_, err := b.n.WriteStream(b.t.Context(), b.job, b, s)
	return err
}

// A stream cannot be read again, so its file must be durable when WriteStream returns.
func TestStreamToDiskIsFlushed(t *testing.T) {
	for name, content := range map[string]string{"empty": "", "short": "new", "long": longStream} {
		t.Run(name, func(t *testing.T) {
			d := newStreamDisk(t)
			err := d.write(Stream{Content: strings.NewReader(content), AllowEmpty: true})
			if want := []string{streamKey + "=" + content}; err != nil || !slices.Equal(d.flushed, want) {
				t.Errorf("WriteStream() = %v after flushing %q, want nil after flushing %q", err, d.flushed, want)
			}
			wantNamed(t, d.root, content, streamKey)
		})
	}
}

func TestStreamToDiskFailsIfTheFlushFails(t *testing.T) {
	d := newStreamDisk(t)
	d.flushErr = memstore.Error("flush", streamKey, store.Permanent, "input/output error")
	if err := d.write(Stream{Content: strings.NewReader(longStream)}); !errors.Is(err, d.flushErr) {
		t.Errorf("WriteStream() = %v, want %v", err, d.flushErr)
	}
	wantNamed(t, d.root, longStream, streamKey) // The file is the only copy.
}

func TestStreamToDiskFailsIfTheSizeDiffers(t *testing.T) {
	d := newStreamDisk(t)
	d.missing = 1
	if err := d.write(Stream{Content: strings.NewReader(longStream)}); store.ClassOf(err) != store.Mismatch {
		t.Errorf("WriteStream() = %v, want an error of class %s", err, store.Mismatch)
	}
}

func TestStreamToDiskKeepsTheOldFileAfterAnError(t *testing.T) {
	failure := errors.New("injected failure")
	checks := 0
	failsLater := func(context.Context) error {
		checks++
		if checks > 1 {
			return failure
		}
		return nil
	}
	for name, c := range map[string]struct {
		stream Stream
		want   error
	}{
		"empty":      {Stream{Content: strings.NewReader("")}, ErrEmptyStream},
		"broken":     {Stream{Content: io.MultiReader(strings.NewReader(longStream), iotest.ErrReader(failure))}, failure},
		"last check": {Stream{Content: strings.NewReader(longStream), LoadMoved: failsLater}, failure},
	} {
		t.Run(name, func(t *testing.T) {
			d := newStreamDisk(t)
			if err := d.write(c.stream); !errors.Is(err, c.want) {
				t.Errorf("WriteStream() = %v, want %v", err, c.want)
			}
			wantNamed(t, d.root, "old", streamKey)
		})
	}
}
