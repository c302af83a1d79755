package s3

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A server that lacks a request would reject it for every object of a job. The store therefore stops
// sending it, and continues as it does after a rejection. A wrong conclusion could lose tags, so it
// needs several rejections and no success, and it expires.

const (
	minRejections     = 3
	rejectionLifetime = time.Minute
)

// optionalRequest is a kind of request for one object that some servers do not implement.
type optionalRequest int

const (
	getTags optionalRequest = iota
	getACL
	putTags
	deleteIfMatch
	optionalRequests // the number of kinds
)

// supportTable holds the evidence for each optional request. A server may implement one only for
// current objects, so requests with a version ID count separately.
type supportTable struct{ current, byVersion [optionalRequests]support }

// evidenceFor returns the evidence for a request that would be sent for key.
func (s *Store) evidenceFor(ctx context.Context, kind optionalRequest, key string) *support {
	if s.client.VersionedQuery(ctx, key, "") != "" {
		return &s.reads.support.byVersion[kind]
	}
	return &s.reads.support.current[kind]
}

// isKnownToHaveTags reports whether the server is Amazon's or one that softwareOf recognizes. All of those
// implement tags, so a rejection may come from a proxy and concern only some keys.
func (s *Store) isKnownToHaveTags() bool {
	return s.aws || s.Software() != "" && !s.isPublicCloud()
}

// support is the evidence of whether a server implements one kind of request.
type support struct {
	worked     atomic.Bool // a request has succeeded, or the server is known to have the feature
	rejections atomic.Int64
	rejectedAt atomic.Pointer[time.Time] // the time of the latest rejection

	makeGate sync.Once
	gate     *probeGate
}

// isMissing reports whether the request should not be sent.
func (p *support) isMissing() bool {
	if p.worked.Load() || p.rejections.Load() < minRejections {
		return false
	}
	return time.Since(*p.rejectedAt.Load()) < rejectionLifetime
}

// noteRejection records that the server did not implement the request for key. Folders do not count,
// because many servers do not store them as objects.
func (p *support) noteRejection(key string) {
	if key != "" && !strings.HasSuffix(key, "/") {
		p.rejectedAt.Store(new(time.Now()))
		p.rejections.Add(1)
	}
}

// awaitTurn admits one request at a time while the first rejections are being counted, so that the
// objects in flight are not all rejected. The caller must call done after it has noted the response.
func (p *support) awaitTurn(ctx context.Context) (done func(), err error) {
	if p.worked.Load() {
		return func() {}, nil
	}
	p.makeGate.Do(func() { p.gate = newProbeGate() })
	release, err := p.gate.pass(ctx)
	if err != nil {
		return nil, err
	}
	before := p.rejections.Load()
	return func() {
		after := p.rejections.Load()
		release(after == before || after >= minRejections)
	}, nil
}

// noteUnsupported records a response for which isUnsupported is true. "Method not allowed" is also
// the response for a delete marker, so it counts only if the object exists.
func (s *Store) noteUnsupported(ctx context.Context, p *support, key string, refused *responseError) {
	if p.worked.Load() {
		return
	}
	if refused.status == http.StatusMethodNotAllowed || refused.code == "MethodNotAllowed" {
		if _, err := s.head(ctx, "stat", key, ""); err != nil {
			return
		}
	}
	p.noteRejection(key)
}
