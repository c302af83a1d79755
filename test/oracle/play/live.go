package play

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/test/oracle"
)

const (
	// liveSize is the initial size of a live file. Reading it takes longer than writeInterval.
	liveSize = 1 << 20
	// writeInterval is the pause between the transactions of a live writer.
	writeInterval = 200 * time.Microsecond
	// record is the data that a transaction appends. Its length divides the page size, so that a
	// reader never sees half of it.
	record = "one more record\n"
)

// liveWriter keeps changing a source file during a run, and records every version in the history.
type liveWriter struct {
	*world
	step Step
	file *os.File
	now  oracle.Object
	sent atomic.Bool // The destination bucket has received a write for the key.
}

// startWriter starts a live writer for a Grow, Rewrite or Vanish step. It runs until calm is called.
func (w *world) startWriter(s Step) error {
	if _, exists := w.history.Now(s.Key); !exists || w.live[s.Key] {
		return nil
	}
	if err := w.write(s.Key, liveSize, false); err != nil {
		return err
	}
	file, err := os.OpenFile(w.src.(*disk).path(s.Key), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	l := &liveWriter{world: w, step: s, file: file}
	l.now, _ = w.history.Now(s.Key)
	if f := frontOf(w.dst); f != nil && s.Do == Vanish {
		f.set(s.Key, &trouble{before: func() { l.sent.Store(true) }})
	}
	stop, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- errors.Join(l.run(stop), file.Close()) }()
	w.live[s.Key] = true
	w.ends = append(w.ends, func() {
		close(stop)
		w.writerErr = errors.Join(w.writerErr, <-ended)
		delete(w.live, s.Key)
	})
	return nil
}

// run commits transactions until stop is closed or the file is removed.
func (l *liveWriter) run(stop <-chan struct{}) error {
	for n := 1; ; n++ {
		if err := l.commit(n); err != nil {
			return fmt.Errorf("write the live file %q: %w", l.step.Key, err)
		}
		if l.step.Do == Vanish && l.beingCopied() {
			return l.remove(l.step.Key)
		}
		select {
		case <-stop:
			return l.settle()
		case <-time.After(writeInterval):
		}
	}
}

// commit appends a record. Unless the file only grows, it then writes n to the file's header.
func (l *liveWriter) commit(n int) error {
	end := len(l.now.Data)
	l.now.Data = append(l.now.Data, record...) // Earlier versions share the array.
	if err := l.writeAt([]byte(record), end); err != nil || l.step.Do == Grow {
		return err
	}
	l.now.Header = fmt.Appendf(nil, "%08d", n)
	return l.writeAt(l.now.Header, 0)
}

func (l *liveWriter) writeAt(data []byte, offset int) error {
	return l.history.Change(l.step.Key, &l.now, func() error {
		_, err := l.file.WriteAt(data, int64(offset))
		return err
	})
}

// beingCopied reports whether the program has begun to write the file's copy.
func (l *liveWriter) beingCopied() bool {
	if d, ok := l.dst.(*disk); ok {
		return d.receiving(l.step.Key)
	}
	return l.sent.Load()
}

// settle records the final content and modification time of the file.
func (l *liveWriter) settle() error {
	info, err := l.file.Stat()
	if err != nil {
		return err
	}
	final := oracle.Object{Data: bytes.Clone(l.now.Data), Modified: info.ModTime(), Arrived: l.now.Arrived}
	copy(final.Data, l.now.Header)
	return l.history.Change(l.step.Key, &final, func() error { return nil })
}
