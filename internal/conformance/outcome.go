package conformance

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Severity is the consequence of a Finding for a job.
type Severity int

// The severities, in ascending order.
const (
	WorkedAround Severity = iota + 1 // the server deviates, and jobs allow for that
	Limited                          // the server cannot store something, which jobs report
	Failed                           // the server or the provider breaks a contract that jobs rely on
)

// Finding is a deviation from the contracts of package store.
type Finding struct {
	Severity Severity
	Text     string
	Err      error // the errors that Text mentions; may be nil
}

// Outcome is the result of one check.
type Outcome struct {
	Lacks    string // why the check does not apply to the store, or ""
	Findings []Finding
	Keys     []string // the keys that may have been written
	Uploads  []Upload // the uploads that were started
	Retried  error    // the error of one request that was repeated; may be nil
}

// Upload identifies a multipart upload. ID is "" if the response that held it was lost.
type Upload struct{ Key, ID string }

// T collects the Outcome of a running check. Its exported methods are like those of testing.T, and
// it is safe for concurrent use.
type T struct {
	ctx     context.Context
	stop    <-chan struct{}
	class   store.StorageClass // see Harness.Class
	retries bool               // see Harness.Retries

	mu      sync.Mutex
	outcome Outcome
}

// Context returns the context for the check's requests.
func (t *T) Context() context.Context { return t.ctx }

func (t *T) find(severity Severity, format string, args ...any) {
	f := Finding{Severity: severity, Text: fmt.Sprintf(format, args...)}
	for _, arg := range args {
		if err, ok := arg.(error); ok {
			f.Err = errors.Join(f.Err, err)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.outcome.Findings = append(t.outcome.Findings, f)
}

// Errorf records a failure.
func (t *T) Errorf(format string, args ...any) { t.find(Failed, format, args...) }

// Fatalf records a failure and ends the check.
func (t *T) Fatalf(format string, args ...any) {
	t.Errorf(format, args...)
	runtime.Goexit()
}

// skip ends a check that turns out not to apply.
func (t *T) skip(reason string) {
	t.outcome.Lacks = reason
	runtime.Goexit()
}
