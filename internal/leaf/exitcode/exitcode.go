// Package exitcode defines the exit codes of the program and the errors that carry them.
package exitcode

import (
	"errors"
	"fmt"
)

// The exit codes, which scripts rely on.
const (
	OK          = 0   // every object is accounted for
	Fatal       = 1   // a local or store error stopped the command, or the job was paused; state is kept
	Usage       = 2   // invalid command line, job file or URL
	Failed      = 3   // the job finished, but some objects failed
	Differs     = 4   // a verify job found differences, or a cutover found conflicts
	NoTransfer  = 9   // with --error-on-no-transfer, a successful run copied nothing; rclone uses the same code
	Interrupted = 130 // stopped by a signal; running the same command resumes
)

// Error makes a command exit with Code. If Err is nil, the problem has already been reported.
type Error struct {
	Code int
	Err  error
}

// Error returns the message of the underlying error.
func (e *Error) Error() string {
	if e.Err == nil {
		return "already reported"
	}
	return e.Err.Error()
}

// Unwrap returns the underlying error.
func (e *Error) Unwrap() error { return e.Err }

// FatalError wraps err with the exit code Fatal, unless err already carries an exit code.
func FatalError(err error) *Error {
	var known *Error
	if errors.As(err, &known) {
		return known
	}
	return &Error{Fatal, err}
}

// UsageError wraps an error in the command line, the job file or a URL with the exit code Usage.
func UsageError(err error) *Error { return &Error{Usage, err} }

// Reported returns an error that only carries an exit code, for a problem that the command's output
// has already explained. It returns nil for OK.
func Reported(code int) error {
	if code == OK {
		return nil
	}
	return &Error{Code: code}
}

// FatalOrNil is like FatalError, but returns nil if err is nil.
func FatalOrNil(err error) error {
	if err != nil {
		return FatalError(err)
	}
	return nil
}

// FlagError reports an invalid flag value, which may come from the command line, the environment or
// a file.
type FlagError struct {
	Flag   string
	Origin string // where the value was set; "" for the command line
	Err    error
}

// BadFlag returns a usage error for an invalid flag value.
func BadFlag(flag, format string, args ...any) error {
	return UsageError(&FlagError{Flag: flag, Err: fmt.Errorf(format, args...)})
}

// Error returns the message, prefixed with the flag or the location to fix.
func (e *FlagError) Error() string {
	if e.Origin == "" {
		return fmt.Sprintf("flag --%s: %v", e.Flag, e.Err)
	}
	return fmt.Sprintf("%s: %v", e.Origin, e.Err)
}

// Unwrap returns the underlying error.
func (e *FlagError) Unwrap() error { return e.Err }

// Of returns the exit code of an error: OK for nil, and Fatal if the error carries none.
func Of(err error) int {
	if err == nil {
		return OK
	}
	return FatalError(err).Code
}
