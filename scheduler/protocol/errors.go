package protocol

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
)

// Errors that the leader returns in addition to those of package fsm.
var (
	// ErrNotLeader means that this node is not the leader, or lost leadership before the outcome
	// was known.
	ErrNotLeader = errors.New("not the leader")
	// ErrSuperseded means that a newer process is running with the same node ID.
	ErrSuperseded = errors.New("another process is running with this node's ID")
	// ErrRefused means that the call is malformed, or has a command that the worker is not allowed
	// to send.
	ErrRefused = errors.New("rejected by the leader")
	// ErrUnknown means that the leader returned an error code that this version does not recognize.
	ErrUnknown = errors.New("unknown error code from the leader")
)

// errorCodes maps sentinel errors to their wire codes. Existing codes must never be changed or
// removed.
var errorCodes = []struct {
	code string
	err  error
}{
	{"no_job", fsm.ErrNoJob},
	{"job_exists", fsm.ErrJobExists},
	{"job_state", fsm.ErrJobState},
	{"no_task", fsm.ErrNoTask},
	{"stale_epoch", fsm.ErrStaleEpoch},
	{"stale_from", fsm.ErrStaleFrom},
	{"bad_range", fsm.ErrBadRange},
	{"not_pending", fsm.ErrNotPending},
	{"unfinished", fsm.ErrUnfinished},
	{"invalid", fsm.ErrInvalid},
	{"not_leader", ErrNotLeader},
	{"superseded", ErrSuperseded},
	{"refused", ErrRefused},
	{"too_large", fsm.ErrTooLarge},
	{"unknown_format", fsm.ErrUnknownFormat},
	{"level", fsm.ErrLevel},
	{"canceled", context.Canceled},
	{"deadline", context.DeadlineExceeded},
	{"outdated", fsm.ErrOutdated},
	{"quota", fsm.ErrQuota},
	{"child_job", fsm.ErrChildJob},
}

// ErrorResult converts an error from the leader to its wire form. The result's Err method returns
// an error that wraps the same sentinel.
func ErrorResult(err error) CommandResult { return ResultOf(0, err) }

// ResultOf converts the outcome of a command to its wire form.
func ResultOf(index uint64, err error) CommandResult {
	if err == nil {
		return CommandResult{Index: index}
	}
	for _, c := range errorCodes {
		if errors.Is(err, c.err) {
			return CommandResult{Index: index, Code: c.code, Message: err.Error()}
		}
	}
	return CommandResult{Index: index, Code: "unknown", Message: err.Error()}
}

// Err returns nil if the command succeeded, and otherwise an error that wraps the sentinel for
// r.Code.
func (r CommandResult) Err() error {
	if r.Code == "" {
		return nil
	}
	for _, c := range errorCodes {
		if c.code != r.Code {
			continue
		}
		if r.Message == "" || r.Message == c.err.Error() {
			return c.err
		}
		return fmt.Errorf("%w (%s)", c.err, r.Message)
	}
	return fmt.Errorf("%w: %s: %s", ErrUnknown, r.Code, r.Message)
}
