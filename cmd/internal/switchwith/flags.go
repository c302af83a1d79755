// Package switchwith holds the flag --switch-with and its companions, and runs the program that it names.
// Nodes do not import it.
package switchwith

import (
	"errors"
	"os/exec"
	"time"

	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/job/switchover"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// Question is what a terminal asks before the first hold.
const Question = "Hold writes for a few seconds, and switch all applications to the destination now?"

// Declined is the error text for any answer to Question but yes.
const Declined = "the switch was not confirmed, so applications still use the source"

// Flags holds the flags of a switch through a gate.
type Flags struct {
	program  string
	deadline time.Duration
	partial  bool
}

// Register adds the flags to a set.
func (f *Flags) Register(set *pflag.FlagSet) {
	set.Var(term.NonEmpty(&f.program), "switch-with", "switch running applications with `PROGRAM`, which controls their load balancer")
	set.DurationVar(&f.deadline, "switch-deadline", switchover.DefaultDeadline,
		"with --switch-with, release the writes to the source if an attempt takes longer than `DURATION`")
	set.BoolVar(&f.partial, "switch-partial", false, "with --switch-with, accept a job that leaves out buckets, objects, deletions or users")
}

// Enabled reports whether --switch-with was given.
func (f *Flags) Enabled() bool { return f.program != "" }

// Check validates the flags. confirmable is true if the command has --yes or can ask.
func (f *Flags) Check(confirmable bool) error {
	switch {
	case !f.Enabled() && f.partial:
		return exitcode.BadFlag("switch-partial", "requires --switch-with")
	case !f.Enabled() && f.deadline != switchover.DefaultDeadline:
		return exitcode.BadFlag("switch-deadline", "requires --switch-with")
	case !f.Enabled():
		return nil
	case f.deadline <= 0 || f.deadline > switchover.MaxDeadline:
		return exitcode.BadFlag("switch-deadline", "must be positive, and at most %v", switchover.MaxDeadline)
	case !confirmable:
		return exitcode.BadFlag("switch-with", "requires --yes without a terminal")
	}
	if _, err := exec.LookPath(f.program); err != nil {
		return exitcode.BadFlag("switch-with", "cannot run %q: %w; give the path of a program, without arguments", f.program, errors.Unwrap(err))
	}
	return nil
}

// New returns the switch that the flags describe.
func (f *Flags) New(app *term.App, host switchover.Host, ui switchover.UI) *switchover.Switch {
	var environ []string
	if app.Environ != nil {
		environ = app.Environ()
	}
	gate := &program{path: f.program, env: environment(environ, f.deadline)}
	return &switchover.Switch{Host: host, Gate: gate, UI: ui, Deadline: f.deadline, Partial: f.partial}
}
