package fsutil

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
)

// A pipe or a terminal can keep a command waiting for ever, and its system calls cannot be canceled on
// every platform. They therefore run in a goroutine, which an interruption abandons.

var (
	interrupt      = make(chan struct{})
	closeInterrupt = sync.OnceFunc(func() { close(interrupt) })
	hasAbandoned   atomic.Bool
)

// InterruptInput makes all present and future waits for input fail. The process calls it on a stop signal.
func InterruptInput() { closeInterrupt() }

// WasInputInterrupted reports whether InterruptInput has made a call fail.
func WasInputInterrupted() bool { return hasAbandoned.Load() }

// OpenInput opens a file that the user has named. Unless it is a regular file, InterruptInput applies to
// opening and reading it.
func OpenInput(name string) (fs.File, error) {
	f, err := AwaitFile(name, os.Open)
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		return f, nil
	}
	return stream{f, Interruptible(f)}, nil
}

// AwaitFile returns use(name). Unless the file is a regular one, InterruptInput ends the wait for that.
func AwaitFile[T any](name string, use func(name string) (T, error)) (T, error) {
	if info, err := os.Stat(name); err != nil || info.Mode().IsRegular() {
		return use(name)
	}
	return awaitInput(name, func() (T, error) { return use(name) })
}

// stream is an open file that is not a regular one.
type stream struct {
	fs.File
	input io.Reader
}

// Read implements io.Reader.
func (s stream) Read(p []byte) (int, error) { return s.input.Read(p) }

// Interruptible returns a reader to which InterruptInput applies.
func Interruptible(r io.Reader) io.Reader { return interruptible{r} }

type interruptible struct{ r io.Reader }

// Read implements io.Reader. It has its own buffer, because an abandoned read must not write to p.
func (in interruptible) Read(p []byte) (int, error) {
	buffer := make([]byte, min(len(p), 64<<10))
	n, err := awaitInput("input", func() (int, error) { return in.r.Read(buffer) })
	return copy(p, buffer[:n]), err
}

// awaitInput returns the result of call, unless the input is interrupted first.
func awaitInput[T any](name string, call func() (T, error)) (T, error) {
	var result, none T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = call()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-interrupt:
		hasAbandoned.Store(true)
		return none, &fs.PathError{Op: "read", Path: name, Err: errors.New("interrupted")}
	}
}
