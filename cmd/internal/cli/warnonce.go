package cli

import (
	"cmp"
	"io"
	"sync"
)

// WarnOnce suppresses repeated warnings, for a command whose steps each resolve the same locations.
func (e *Env) WarnOnce() { e.warned = &sync.Map{} }

// warningWriter returns the destination of warnings.
func (e *Env) warningWriter() io.Writer {
	to := cmp.Or(e.Warnings, e.Err, io.Discard)
	if e.warned == nil || to == io.Discard {
		return to
	}
	return onceWriter{to, e.warned}
}

// onceWriter drops each write that equals an earlier one.
type onceWriter struct {
	to   io.Writer
	seen *sync.Map
}

// Write implements io.Writer.
func (w onceWriter) Write(p []byte) (int, error) {
	if _, repeated := w.seen.LoadOrStore(string(p), true); repeated {
		return len(p), nil
	}
	return w.to.Write(p)
}
