package bucketsetup

import (
	"errors"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// errOtherPrefix means that a rule names keys, which the job changes.
var errOtherPrefix = errors.New(leftbehind.Reason(leftbehind.CauseOtherPrefix))

// withClause returns v with one more clause in its reason, and with that clause's code.
func withClause(v fsm.BucketSetting, text string, code reasoncode.Code) fsm.BucketSetting {
	if v.Reason != "" {
		v.Reason += "; "
	}
	v.Reason += text
	v.Codes = reasoncode.Join(append(reasoncode.Split(v.Codes), code)...)
	return v
}

// notCopiedFor returns the outcome for a cause of package leftbehind that is also a reason's code.
func (c *settingCopy) notCopiedFor(cause string) fsm.BucketSetting {
	return c.outcome(fsm.OutcomeNotCopied, leftbehind.Reason(cause), reasoncode.Code(cause))
}

// refusalError is a problem with the bucket's settings that keeps a pass from starting.
type refusalError struct {
	problem string
	advice  []string // KEY=VALUE
}

func (e *refusalError) Error() string { return e.problem }

// refuse returns the error that keeps a pass from starting. If job keys would help, they are given as
// KEY=VALUE, and the command that sets them is appended to hint.
func (s *setup) refuse(problem, hint string, assignments ...string) error {
	if len(assignments) > 0 {
		hint += " " + s.Advise(assignments...)
	}
	cause := &refusalError{problem, assignments}
	return s.Destination.WrapError(&store.Error{Op: "configure bucket", Class: store.Misconfigured, Hint: hint, Err: cause})
}

// AdviceOf returns the job keys, as KEY=VALUE, that an error of Run offers as a remedy.
func AdviceOf(err error) []string {
	if refusal, ok := errors.AsType[*refusalError](err); ok {
		return refusal.advice
	}
	return nil
}
