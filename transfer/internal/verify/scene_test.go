package verify

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The MD5s of the contents "a" and "b".
var md5OfA, md5OfB = store.Checksums{MD5: store.SumsOfETag(etagOfA).MD5}, store.Checksums{MD5: store.SumsOfETag(etagOfB).MD5}

const etagOfA, etagOfB = "0cc175b9c0f1b6a831c399e269772661", "92eb5ffee6ae2fec3ad71c777531578f"

// side is a store with one object.
type side struct {
	store.Source
	store.Object
	able             store.Capabilities
	content          string
	declares         bool
	statErr, openErr error
	afterListing     func(*store.Object) // changes the result of Stat; may be nil
	stats, reads     atomic.Int32
}

func newSide() *side {
	return &side{Object: store.Object{Key: "k", Size: 1}, content: "a", able: store.Capabilities{Pinned: true, ListsByKeys: true}}
}

func (s *side) Abilities() store.Capabilities { return s.able }
func (s *side) DeclaresMD5() bool             { return s.declares }

func (s *side) Stat(context.Context, string) (store.Object, error) {
	s.stats.Add(1)
	o := s.Object
	if s.afterListing != nil {
		s.afterListing(&o)
	}
	return o, s.statErr
}

func (s *side) Open(_ context.Context, _ string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	s.reads.Add(1)
	return io.NopCloser(strings.NewReader(s.content[opts.Offset:])), s.Object, s.openErr
}

var errUnreadable = &store.Error{Class: store.Permanent, Err: errors.New("unreadable")}

func newReader(src, dst *side) proof.Reader {
	tuning := limit.DefaultTuning()
	tuning.StreamBuffer = 4096
	cfg := request.Config{
		Now: time.Now, Meter: new(request.Meter), Slots: limit.NewSlots(2), Memory: limit.NewBufferPool(64 << 20),
		Jitter: func() float64 { return 0 }, Sleep: func(context.Context, time.Duration) error { return nil },
	}
	job := request.Job{Source: request.Side{Store: src}, Destination: request.Side{Store: dst}}
	return proof.Reader{
		Stores: proof.Stores{Source: src, Destination: dst}, Requests: request.NewClient(cfg, job, request.NoLease{}),
		Lease: request.NoLease{}, Memory: cfg.Memory, Tuning: &tuning,
	}
}

// scene is one key of a verify job. It implements handler.Key.
type scene struct {
	h               *Handler
	src, dst        *side
	verdict         *compare.Result // nil to compare the listing entries
	absent, withMD5 bool
	earlier         bool   // an earlier run has found the two versions equal
	headers, xattrs string // their differences
}

type step func(*scene)

func all(steps ...step) step {
	return func(s *scene) {
		for _, change := range steps {
			change(s)
		}
	}
}

func (s *scene) Source() *store.Object { return &s.src.Object }
func (s *scene) Env() handler.Env      { return env{s: s} }

func (s *scene) Destination() *store.Object {
	if s.absent {
		return nil
	}
	return &s.dst.Object
}

func (s *scene) Verdict() compare.Result {
	if s.verdict != nil {
		return *s.verdict
	}
	return s.h.CompareListed(s.Source(), s.Destination())
}

type env struct {
	handler.Env
	s *scene
}

func (e env) Requests() request.Client { return newReader(e.s.src, e.s.dst).Requests }

func (e env) StatSource(ctx context.Context, o *store.Object) (store.Object, error) {
	return e.s.src.Stat(ctx, o.Key)
}

func (e env) CompareXattrs(context.Context, *store.Object, *store.Object) (string, error) {
	return e.s.xattrs, nil
}

func (env) Settle(_ *store.Object, outcome record.Outcome, reason string) *handler.Result {
	return &handler.Result{Record: record.Record{Outcome: outcome, Reason: reason}}
}

func (e env) Fail(o *store.Object, _, reason string) *handler.Result {
	return e.Settle(o, record.Failed, reason)
}

func (e env) SettleError(_ context.Context, o *store.Object, err error) (*handler.Result, error) {
	return e.Fail(o, "", err.Error()), nil
}

type checkCase struct {
	name   string
	change step
	want   string // part of the reason, or of the text in which check describes a verified key
}

// check verifies two equal objects without checksums, after the change of each case.
func check(t *testing.T, mode string, base step, cases []checkCase) {
	t.Helper()
	for _, c := range cases {
		s := &scene{src: newSide(), dst: newSide()}
		reader := newReader(s.src, s.dst)
		s.h = &Handler{
			Rules: Rules{Stores: reader.Stores, Mode: mode}, Env: s.Env(),
			HeaderDiffs: func(_, _ *store.Object) string { return s.headers },
			Earlier:     func(_, _ *store.Object) (record.Proof, bool) { return record.Proof{By: "earlier"}, s.earlier },
			Reader:      func(handler.Key) proof.Reader { return reader },
		}
		all(base, c.change)(s)
		reader.WithMD5 = s.withMD5
		done, err := s.h.Handle(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		got := done.Record.Reason
		if done.Counts.Verified == 1 {
			got = fmt.Sprintf("stats=%d reads=%d sums=%d by=%s.", s.src.stats.Load()+s.dst.stats.Load(),
				s.src.reads.Load()+s.dst.reads.Load(), len(done.Record.Sums), done.Record.Sent)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s, %s: Handle() = %q, want %q", mode, c.name, got, c.want)
		}
	}
}
