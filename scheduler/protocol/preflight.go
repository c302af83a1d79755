package protocol

import (
	"errors"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Preflight is the result of a node's attempt to open a job's source and destination.
type Preflight struct {
	Job      JobKey `json:"job"`
	Revision uint64 `json:"revision,omitempty"` // revision of the spec that was used
	OK       bool   `json:"ok"`
	Class    string `json:"class,omitempty"` // error class from package store; set if OK is false
	Reason   string `json:"reason,omitempty"`
	Side     string `json:"side,omitempty"` // which store failed, source or destination; "" if unknown
	// Diagnosis holds the facts of Reason. It is nil if there are none, and in older releases.
	Diagnosis *fsm.Diagnosis `json:"diagnosis,omitempty"`
	// Source and Destination identify the directories on this node. They are nil for stores that
	// are the same on every machine.
	Source      *mount.Identity `json:"source,omitempty"`
	Destination *mount.Identity `json:"destination,omitempty"`
	// List identifies the directory of the job's key list, if the node reads the list from a file.
	List *mount.Identity `json:"list,omitempty"`
	// Ends holds the locations that the job resolves to on this node. Older releases omit it.
	Ends *fsm.Ends `json:"ends,omitempty"`
	// The clock offsets are each store's clock minus the node's clock.
	SourceClockOffset      time.Duration `json:"source_clock_offset,omitempty"`
	DestinationClockOffset time.Duration `json:"destination_clock_offset,omitempty"`
	// LeftBehind holds the features of the source bucket that the job does not copy.
	LeftBehind store.Features `json:"left_behind,omitempty"`
	// FileFeatures is like LeftBehind for file systems and annotations. It holds names, separated by commas,
	// because an older leader could not decode further bits.
	FileFeatures string `json:"file_features,omitempty"`
	// Survey holds the facts of the buckets. It is set only for a pass that has yet to start.
	Survey *fsm.Survey `json:"survey,omitempty"`
	// Listing is the result of the preflight of a parent job, which lists buckets instead of opening them.
	Listing *BucketListing `json:"listing,omitempty"`
	// Bucket is set in the response to a task with Bucket. If OK is set too, the report only ends
	// that task, and the job has not been opened.
	Bucket bool `json:"bucket,omitempty"`

	// Sender is the ID of the node that sent the report. Only the leader of a cluster sets it.
	Sender string `json:"-"`
}

// BucketListing holds the buckets that a parent job selects for its next pass.
type BucketListing struct {
	Buckets  []fsm.BucketPair `json:"buckets,omitempty"`  // ordered by source
	Warnings []string         `json:"warnings,omitempty"` // see fsm.Buckets
	Users    *fsm.Users       `json:"users,omitempty"`    // nil unless the job is a migration

	Removed fsm.RemovedBuckets `json:"removed,omitzero"` // see fsm.Buckets
}

// PreflightTask asks a node to open a job for a pass.
type PreflightTask struct {
	Job fsm.Job `json:"job"`
	Key JobKey  `json:"key"`
	// Bucket asks the node to set up the job's destination bucket instead.
	Bucket bool `json:"bucket,omitempty"`
	// Probe asks the node to send a request to both stores even if it has the job open.
	Probe bool `json:"probe,omitempty"`
}

// ClassOutage is the error class of a preflight that could not reach a store that was reachable
// earlier, or whose token service is temporarily failing.
const ClassOutage = "outage"

// ResolvedEnds returns p.Ends, in which directories name the node that sent the report.
func (p *Preflight) ResolvedEnds() *fsm.Ends {
	if p.Ends == nil {
		return nil
	}
	ends := *p.Ends
	if p.Source != nil {
		ends.Source.Node = p.Sender
	}
	if p.Destination != nil {
		ends.Destination.Node = p.Sender
	}
	return &ends
}

// IsOutage reports whether the preflight failed because of an outage, which a job waits out.
func (p *Preflight) IsOutage() bool { return !p.OK && p.Class == ClassOutage }

// FailedPreflight returns the report of a node that could not open a job.
func FailedPreflight(key JobKey, revision uint64, err error) Preflight {
	p := Preflight{Job: key, Revision: revision, Class: string(store.ClassOf(err)), Reason: ErrorLine(err.Error())}
	var of interface{ Side() string }
	if errors.As(err, &of) {
		p.Side = of.Side()
	}
	p.Diagnosis = DiagnosisOf(err)
	return p
}

// diagnosedError is an error that provides its facts as values.
type diagnosedError interface {
	error
	Diagnose() *fsm.Diagnosis
}

// DiagnosisOf returns the facts of the first error in err's chain that has a Diagnose method, or nil.
func DiagnosisOf(err error) *fsm.Diagnosis {
	if e, ok := errors.AsType[diagnosedError](err); ok {
		return e.Diagnose()
	}
	return nil
}

// MarkOutage marks err as an outage if a store is unavailable that the job or its parent has reached
// before. Until the first pass, an unreachable store is a configuration error, and err is returned
// unchanged. A token service that responds with a temporary error is always an outage.
func MarkOutage(job *fsm.Job, _ JobKey, err error) error {
	if store.IsTokenOutage(err) || (job.Pass > 0 || job.Parent != "") && request.IsUnavailable(err) {
		return &transientError{err}
	}
	return err
}

// transientError wraps an error from a store that was reachable earlier.
type transientError struct{ error }

// Error returns only a brief cause, because the job already provides the context.
func (e *transientError) Error() string { return breaker.Reason(e.error) }

// Unwrap returns the underlying error.
func (e *transientError) Unwrap() error { return e.error }

// As reports the error as a *store.Error of class ClassOutage, regardless of the underlying error's
// class.
func (e *transientError) As(target any) bool {
	to, ok := target.(**store.Error)
	if ok {
		*to = &store.Error{Op: "open", Class: ClassOutage, Err: e.error}
	}
	return ok
}

// FeatureNames returns the names of the features in LeftBehind and FileFeatures.
func (p *Preflight) FeatureNames() []string {
	names := p.LeftBehind.Names()
	if p.FileFeatures != "" {
		names = append(names, strings.Split(p.FileFeatures, ",")...)
	}
	return names
}
