package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/internal/partlimit"
	"github.com/bucketbrigade/brigade/transfer/internal/plainer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The headers of a write that do not affect the stored object. The engine decides about the others.
const (
	optExpect    plainer.Parts = 1 << iota
	optCRC64                   // the caller compares the ETag instead
	optSecondSum               // Content-MD5 beside a CRC64NVME that the server checks
	optMD5
	optCondition // a HEAD request checks the condition instead
)

// The states of an endpoint's support for an optional header. Only an untested one is ever suspected.
const (
	headerUntested uint32 = iota
	headerAccepted
	headerRejected
)

// trialState holds the state that the trials of a store share.
type trialState struct {
	findings   plainer.Findings
	unfinished nextAttempts[writeID, plainer.Trial]
	expect     atomic.Uint32 // support for Expect: 100-continue
}

// write is the state of one call that writes an object or a part.
type write struct {
	writeID
	streamed  bool
	redirects bool
	watched   *watchedReader // nil unless the body is streamed with Expect
	trial     plainer.Trial
	untested  plainer.Parts // the untested headers of the latest request
}

// writeID identifies a write across the caller's attempts.
type writeID struct{ op, key, query, tags, class string }

// watchedReader records whether it has been read. With Expect, a rejection can precede that.
type watchedReader struct {
	io.Reader
	read atomic.Bool
}

// Read implements io.Reader.
func (r *watchedReader) Read(p []byte) (int, error) {
	r.read.Store(true)
	return r.Reader.Read(p)
}

// repeats reports whether the body can be sent again.
func (w *write) repeats() bool { return !w.streamed || w.watched != nil && !w.watched.read.Load() }

// supportFor returns the state of the support for a header in writes like w.
func (s *Store) supportFor(w *write, header plainer.Parts) *atomic.Uint32 {
	switch isPart := w.op == opUploadPart; {
	case header == optExpect:
		return &s.trials.expect
	case header == optCRC64 && isPart:
		return &s.sums.crc64Parts
	case header == optCRC64:
		return &s.sums.crc64
	case header == optSecondSum && isPart:
		return &s.sums.secondParts
	case header == optSecondSum:
		return &s.sums.second
	case header == optMD5:
		return &s.sums.md5
	}
	return &s.conditions.state
}

// include reports whether the next request of w gets a header. A trial ignores the conclusions of
// concurrent writes about its suspects, or it could blame the wrong one.
func (s *Store) include(w *write, header plainer.Parts) bool {
	state := s.supportFor(w, header).Load()
	if w.trial.Omit&header != 0 || state == headerRejected && w.trial.Suspects&header == 0 {
		return false
	}
	w.untested |= header.If(state != headerAccepted)
	return true
}

// sendForms calls the function send until the server accepts a form of the write, or no form is left.
// If a streamed body has been consumed, it returns a transient error, and the caller's next attempt
// continues the trial.
func (s *Store) sendForms(ctx context.Context, w *write, c store.Condition, send func(store.Condition) error) error {
	conditional := c != store.Condition{}
	if conditional && s.conditions.state.Load() == headerUntested {
		done, err := s.conditions.first.pass(ctx)
		if err != nil {
			return s.wrap(ctx, w.op, w.key, err)
		}
		defer func() { done(s.conditions.state.Load() != headerUntested) }()
	}
	w.trial, _ = s.trials.unfinished.take(w.writeID)
	for {
		w.untested = 0
		sent := c
		if conditional && !s.include(w, optCondition) {
			if err := s.conditionHolds(ctx, w.op, w.key, c); err != nil {
				return err
			}
			sent = store.Condition{}
		}
		err := send(sent)
		if err == nil {
			s.conclude(w)
			return nil
		}
		if store.ClassOf(err) == store.Precondition && w.untested&optCondition != 0 {
			s.conditions.state.CompareAndSwap(headerUntested, headerAccepted)
		}
		if !w.trial.Next(err, s.suspects(w, err), likelyHeader(err)) {
			if w.trial.Cause != nil && plainer.IsRejection(err) {
				s.trials.findings.Confirm(w.futility(err), err)
			}
			return err
		}
		if !w.repeats() {
			s.trials.unfinished.put(w.writeID, w.trial)
			return &store.Error{Op: w.op, Key: w.key, Class: store.Transient, Status: store.StatusOf(err),
				Err: fmt.Errorf("the retry will omit a header that the server may not support: %w", err)}
		}
	}
}

// futility returns the finding that writes like w fail with err whichever headers they leave out.
func (w *write) futility(err error) plainer.Finding {
	if plainer.IsAmbiguous(err) {
		return plainer.Finding{}
	}
	return plainer.Finding{Scope: fmt.Sprintln(store.StatusOf(err), store.CodeOf(err), w.tags != "", w.class, w.redirects)}
}

// suspects returns the headers of the latest request that can have caused err.
func (s *Store) suspects(w *write, err error) plainer.Parts {
	switch {
	case w.untested == 0 || !plainer.IsRejection(err) || isAboutObject(err) || wantsSum(err):
		return 0
	case !plainer.IsAmbiguous(err) && (w.tags == "" || likelyHeader(err)&^optCondition != 0):
		return w.untested
	case w.trial.Cause == nil && s.trials.findings.Recall(w.futility(err), plainer.Enough) != nil:
		return 0
	case !plainer.IsAmbiguous(err):
		return w.untested
	case !w.repeats():
		return 0
	}
	return w.untested &^ (optMD5 | optCondition) // A denial may be meant to protect the object.
}

// conclude records the result of a write that has succeeded. A rejection that does not point to the
// omitted header may have been a passing fault, so it has to happen twice.
func (s *Store) conclude(w *write) {
	for header := optExpect; header <= w.untested|w.trial.Omit; header <<= 1 {
		state, cause := s.supportFor(w, header), w.trial.Cause
		switch {
		case w.untested&header != 0:
			state.CompareAndSwap(headerUntested, headerAccepted)
		case w.trial.Omit&header == 0:
		case likelyHeader(cause) != 0 || s.trials.findings.Confirm(plainer.Finding{Part: header}, cause) > 1:
			state.CompareAndSwap(headerUntested, headerRejected)
			if header == optCRC64 && mentions(cause, "unsupported header") { // in whole objects too
				s.sums.crc64.CompareAndSwap(headerUntested, headerRejected)
			}
		}
	}
}

// likelyHeader returns the header that an error points to, or 0.
func likelyHeader(err error) plainer.Parts {
	switch {
	case store.StatusOf(err) == http.StatusExpectationFailed:
		return optExpect
	case mentions(err, "checksum"):
		return optCRC64 | optSecondSum
	case mentions(err, "content-md5"):
		return optMD5
	}
	return optCondition.If(store.CodeOf(err) == "NotImplemented" || mentions(err, "if-none-match", "if-match", "conditional header"))
}

// isAboutObject reports whether err names a property of the object, so that a trial of the other headers
// would be wasted (https://docs.aws.amazon.com/AmazonS3/latest/API/ErrorResponses.html).
func isAboutObject(err error) bool {
	switch store.CodeOf(err) {
	case "EntityTooLarge", "EntityTooSmall", "KeyTooLongError", "MetadataTooLarge", "InvalidStorageClass", "InvalidTag",
		"InvalidURI", "NoSuchKey", "NoSuchUpload":
		return true
	}
	if partlimit.Parse(err).Kind != partlimit.None {
		return true
	}
	return store.StatusOf(err) == http.StatusRequestEntityTooLarge || mentions(err, "x-amz-tagging")
}

// mentions reports whether the server's message in err contains any of the lower-case words.
func mentions(err error, words ...string) bool {
	e, ok := errors.AsType[*store.Error](err)
	for _, word := range words {
		if ok && strings.Contains(strings.ToLower(fmt.Sprint(e.Err)), word) {
			return true
		}
	}
	return false
}
