package cli

import (
	"fmt"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/silence"
)

// WatchServers makes the command name each server that keeps it waiting, until IgnoreServers is called.
func (e *Env) WatchServers() {
	e.Overlay = new(term.Overlay)
	out := e.Overlay.Writer(e.Err, e.Terminals.Err)
	e.diagnostics.Silence = silence.New(func(server string) {
		fmt.Fprintf(out, "waiting for %s, which has not responded for %s\n", display.Printable(server), silence.Threshold)
	})
}

// IgnoreServers ends WatchServers, if that was called.
func (e *Env) IgnoreServers() {
	e.diagnostics.Silence.Stop()
	e.diagnostics.Silence = nil
}

// Silence returns the monitor of WatchServers, or nil.
func (e *Env) Silence() *silence.Monitor { return e.diagnostics.Silence }
