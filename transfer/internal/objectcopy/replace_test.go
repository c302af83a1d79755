package objectcopy

import (
	"context"
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCheckUnchanged(t *testing.T) {
	shared := theDst.isFile
	sceneRows{
		{"approved file", nil, nil},
		{"own corrupt write", wasDamaged, nil},
		{"deleted", given(afterListing, theDst.isMissing), nil},
		{"other size", given(afterListing, theDst.isLonger), store.Precondition},
		{"other time", given(afterListing, theDst.at(0)), store.Precondition},
		{"other ctime", given(theDst.ctime(-1), afterListing, theDst.ctime(0)), store.Precondition},
		{"other ETag", given(afterListing, theDst.etag("e")), store.Precondition},
		{"same ETag", given(theDst.etag("e"), afterListing, theDst.at(0)), nil},
		{"the rename checks a new name", given(theDst.isMissing, theDst.gets(0, "stat")), nil},
		{"a bucket has conditions",
			given(theDst.with(func(o *sceneSide) { o.mem.Caps.ExactModTime = false }), theDst.gets(0, "stat")), nil},
		{"stat fails", theDst.fails("stat"), errInScene},
		{"fenced", given(theDst.isMissing, func(s *scene) { s.bench.lost = limit.ErrFenced }), limit.ErrFenced},
	}.check(t, shared, func(s *scene) any {
		r := &replacement{copier: s.copier(), replacer: sceneReplacer{s: s}, approved: s.dst}
		if s.damaged {
			r.approved, r.verifier.damaged = nil, s.dst
		}
		return r.checkUnchanged(s.ctx)
	})
}

// sceneReplacer stats the key of a scene. It approves everything unless approve is set.
type sceneReplacer struct {
	s       *scene
	approve func(Overwrite) (Approval, error)
}

func (r sceneReplacer) Current(ctx context.Context) (*store.Object, error) {
	return r.s.copier().statBackup(ctx)
}

func (sceneReplacer) ApproveNew(context.Context) error { return nil }

func (r sceneReplacer) Approve(_ context.Context, o Overwrite) (Approval, error) {
	if r.approve == nil {
		return Approval{}, nil
	}
	return r.approve(o)
}

func TestReplacerDecidesTheOutcome(t *testing.T) {
	compared := &store.Object{Key: "k", Size: 99}
	for name, row := range map[string]struct {
		approval Approval
		err      error
		want     string // the outcome, the sizes of the source and destination in the result, and the content
	}{
		"approved":     {Approval{}, nil, "copied 4 4 data"},
		"refused":      {Approval{Keeps: true}, errExists, "filtered 4 13 data and more"},
		"equal":        {Approval{Keeps: true, Compared: compared}, ErrEqual, "skipped 99 13 data and more"},
		"check failed": {Approval{}, errInScene, "failed 4 0 data and more"},
	} {
		for _, lookFirst := range []bool{true, false} { // Otherwise the write's condition finds the object.
			s := newScene(t, theDst.isLonger)
			replacer := sceneReplacer{s, func(Overwrite) (Approval, error) { return row.approval, row.err }}
			res, _ := Copy(s.ctx, s.Env, Request{Source: s.src, Replacer: replacer, LookFirst: lookFirst})
			got := fmt.Sprintf("%s %d %d %s", res.Outcome, res.Source.Size, res.Destination.Size, s.sides[theDst].mem.Data("k"))
			if got != row.want {
				t.Errorf("%s, LookFirst %t: Copy() gives %q, want %q", name, lookFirst, got, row.want)
			}
		}
	}
}

// recordingReplacer approves everything, and notes the calls that it gets.
type recordingReplacer struct {
	sceneReplacer
	calls []string
}

func (r *recordingReplacer) Current(ctx context.Context) (*store.Object, error) {
	r.calls = append(r.calls, "Current")
	return r.sceneReplacer.Current(ctx)
}

func (r *recordingReplacer) ApproveNew(context.Context) error {
	r.calls = append(r.calls, "ApproveNew")
	return nil
}

func (r *recordingReplacer) Approve(context.Context, Overwrite) (Approval, error) {
	r.calls = append(r.calls, "Approve")
	return Approval{}, nil
}

func TestWhenAReplacerIsAsked(t *testing.T) {
	first, last := Request{LookFirst: true}, Request{LookFirst: true, LookLast: true}
	appears := func(s *scene) { s.src = s.sides[theSrc].entry() } // The listing lacks the destination object.
	for name, row := range map[string]struct {
		request Request
		fact    sceneFact
		want    string // the outcome and the calls
	}{
		"the condition holds":       {Request{}, nil, "copied []"},
		"a listed object":           {first, theDst.gets(0, "list"), "copied [Current Approve]"},
		"an unlisted object":        {first, given(appears, theDst.gets(1, "list")), "copied [Current Approve]"},
		"it may be an alias":        {first, given(appears, theDst.fails("list")), "failed [Current]"},
		"a new key":                 {first, given(theDst.isMissing, theDst.gets(0, "list")), "copied [Current ApproveNew]"},
		"the key cannot be checked": {first, theDst.fails("stat"), "failed [Current]"},
		"again before the write":    {last, nil, "copied [Current Approve Current]"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, theDst.isLonger, row.fact)
			replacer := &recordingReplacer{sceneReplacer: sceneReplacer{s: s}}
			req := row.request
			req.Source, req.Existing, req.Replacer = s.src, s.dst, replacer
			res, _ := Copy(s.ctx, s.Env, req)
			if got := fmt.Sprint(res.Outcome, " ", replacer.calls); got != row.want {
				t.Errorf("Copy() gives %q, want %q", got, row.want)
			}
			for _, check := range s.checks {
				check()
			}
		})
	}
}

func TestSourceOfAnOverwriteMustBeTheOneThatWasRead(t *testing.T) {
	for name, row := range map[string]struct {
		lookFirst, changed bool
		want               any
	}{
		"not read yet": {true, true, nil},
		"unchanged":    {false, false, nil},
		"changed":      {false, true, store.Changed},
	} {
		s := newScene(t, theDst.isLonger)
		now := *s.src
		if row.changed {
			now.ETag = "other"
		}
		var got any = "no call"
		replacer := sceneReplacer{s, func(o Overwrite) (Approval, error) {
			got = o.CheckSource(&now)
			return Approval{}, nil
		}}
		Copy(s.ctx, s.Env, Request{Source: s.src, Replacer: replacer, LookFirst: row.lookFirst})
		if !isWanted(got, row.want) {
			t.Errorf("%s: CheckSource() = %v, want %v", name, got, row.want)
		}
	}
}

func TestOnlyAnApprovedObjectMayBeOverwritten(t *testing.T) {
	for err, want := range map[error]any{nil: nil, errInScene: store.Precondition} {
		s := newScene(t)
		replacer := sceneReplacer{s, func(Overwrite) (Approval, error) { return Approval{}, err }}
		r := &replacement{copier: s.copier(), replacer: replacer}
		_ = r.approve(s.ctx, s.Requests, s.dst)
		if got := r.checkApproved(s.ctx); !isWanted(got, want) {
			t.Errorf("after Approve() = %v, checkApproved() = %v, want %v", err, got, want)
		}
	}
}

func TestApprovalForOneVersionCoversNoOther(t *testing.T) {
	for oneVersion, want := range map[bool]string{true: "changed data and more", false: "copied newer"} {
		s := newScene(t, theDst.isLonger)
		replacer := sceneReplacer{s, func(Overwrite) (Approval, error) {
			s.sides[theSrc].mem.Set("k", []byte("newer"))
			return Approval{OneVersion: oneVersion}, nil
		}}
		res, _ := Copy(s.ctx, s.Env, Request{Source: s.src, Existing: s.dst, Replacer: replacer, LookFirst: true})
		if got := fmt.Sprintf("%s %s", res.Outcome, s.sides[theDst].mem.Data("k")); got != want {
			t.Errorf("OneVersion %t: Copy() gives %q, want %q", oneVersion, got, want)
		}
	}
}
