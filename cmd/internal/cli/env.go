// Package cli provides what the commands share: their environment and the flags that configure a
// job.
package cli

import (
	"cmp"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/redact"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Env is the environment of a command: the terminal and the stores that jobs can use.
type Env struct {
	*term.App
	Stores store.Registry
	Args   []string // the command line without the program name, for hints that repeat it
	// Wildcard is the source as it was typed, without its options, if Args has filters in place of its
	// wildcard, and no other filters. Otherwise it is "".
	Wildcard string
	// Warnings receives warnings, even with --quiet. If it is nil, warnings go to Err.
	Warnings io.Writer
	// Attended is set if a person reads the output: it goes to a terminal, and is not JSON. It may
	// change what is printed, but never what a job does, or the exit code.
	Attended bool

	rcloneConfig string                 // the value of --rclone-config
	findSecrets  func() *redact.Secrets // set by NoteSecrets
	inline       []*remote.Definition   // the remotes that the command line defines
	warned       *sync.Map              // the warnings printed so far; nil without WarnOnce

	// The fields below are set by WithLog and WatchServers.
	Overlay     *term.Overlay // prints lines above the progress bar
	diagnostics job.Diagnostics
	logFile     string // jobs must not copy, overwrite or delete it; "" if there is none

	// The fields below are set only by tests.
	ArchivedEvery time.Duration // initial polling interval for archived objects; 0 means 5 min
	RetryAfter    time.Duration // delay before an import's first retry; 0 means 1 min
	// WorksOnly makes nodes run without a copy of the state, as they do in a cluster that has more
	// than cluster.MaxServers nodes.
	WorksOnly bool
	// WriteTimeout replaces the time for which a node's API waits for a change, unless it is zero. It is
	// for tests.
	WriteTimeout time.Duration
	TimeScale    protocol.TimeScale // scales leases, elections and the time that a watch takes to stop
}

// With returns a copy of the environment whose terminal has been modified by change.
func (e *Env) With(change func(*term.App)) *Env {
	env, app := *e, *e.App
	env.App = &app
	change(&app)
	return &env
}

// Jobs returns a new job.Env that uses the command's stores, environment variables and remotes, and
// prints warnings to its terminal.
func (e *Env) Jobs() *job.Env {
	env := &job.Env{Getenv: e.Getenv, Stores: e.Stores, Remotes: e.jobRemotes(), NamedSnapshots: new(sync.Map)}
	env.Warnings, env.Notes = hidingWriter{e, e.warningWriter()}, hidingWriter{e, cmp.Or(e.Err, io.Discard)}
	env.BucketLists, env.Tiers, env.Probes = &job.BucketListCache{}, &job.TierCache{}, &job.ProbeCache{}
	env.Diagnostics = e.diagnostics
	env.Warn = func(message string) { env.Warnf("%s", message) }
	if e.logFile != "" {
		env.Own = &store.Guard{}
		env.Own.Protect(e.logFile)
	}
	return env
}

// Remotes returns the file that holds the user's remotes.
func (e *Env) Remotes() remote.File { return remote.UserFile(e.Getenv) }

// Warnf prints a warning about a likely mistake to standard error, even with --quiet.
func (e *Env) Warnf(format string, args ...any) { e.Jobs().Warnf(format, args...) }

// Warn prints each note as a warning.
func (e *Env) Warn(notes []conf.Note) {
	for _, note := range notes {
		e.Warnf("%s", note.In(""))
	}
}

// PrintNotes prints each note on its own line to standard error. Notes point out behavior that the
// user may not expect, and do not affect the result. file is the job file that they refer to, or ""
// for notes about flags.
func (e *Env) PrintNotes(file string, notes []conf.Note) {
	for _, note := range notes {
		fmt.Fprintln(e.Err, display.Printable(e.Hide(note.In(file))))
	}
}

// ListLine encodes a key as a line of a key list. If standard output is a terminal, keys with
// control characters are encoded too, because object names are untrusted input.
func (e *Env) ListLine(key string) string {
	if e.Terminals.Out && display.Printable(key) != key {
		return keylist.EncodeRawKey(key)
	}
	return keylist.EncodeKey(key)
}
