package objectcopy

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The safety decisions are tested with tables. A table has some facts that all its rows share. Each row
// adds the one fact that changes the result, or that must not change it.

// scene is one key, with everything that a decision about its copy can depend on. Without any facts, the
// destination has an equal copy. The source was written ten hours before the lease began, and the copy nine.
type scene struct {
	Env            // set once all facts have been applied
	ctx            context.Context
	bench          *copyBench
	job            *Options
	sides          [2]sceneSide
	src, dst       *store.Object // the listing entries; nil if the listing lacks the key
	found, damaged bool          // the copy has found the destination object in place, or has written it corrupt
	checks         []func()      // run after the decision
}

// sceneSide is the state of the key in one store.
type sceneSide struct {
	store.Object
	mem     *memstore.Store
	data    string
	missing bool
	statted bool // the entry that the decision gets comes from a Stat, and so has metadata
}

// sceneFact changes a scene. Facts apply in order.
type sceneFact func(*scene)

// given combines facts.
func given(facts ...sceneFact) sceneFact {
	return func(s *scene) {
		for _, apply := range facts {
			apply(s)
		}
	}
}

// sceneRows is a table. If the decision returns an error, want is an error that it wraps, or its class.
type sceneRows []struct {
	name string
	fact sceneFact // may be nil
	want any
}

func (rows sceneRows) check(t *testing.T, shared sceneFact, decide func(*scene) any) {
	t.Helper()
	for _, row := range rows {
		t.Run(row.name, func(t *testing.T) {
			s := newScene(t, shared, row.fact)
			if got := decide(s); !isWanted(got, row.want) {
				t.Errorf("result = %v, want %v", got, row.want)
			}
			for _, check := range s.checks {
				check()
			}
		})
	}
}

func isWanted(got, want any) bool {
	err, _ := got.(error)
	switch want := want.(type) {
	case store.Class:
		return store.ClassOf(err) == want
	case error:
		return errors.Is(err, want)
	}
	return got == want
}

// valueOr returns err if it is not nil, and v otherwise.
func valueOr(v any, err error) any {
	if err != nil {
		return err
	}
	return v
}

// hour returns the time n hours after Env.Started.
func hour(n float64) time.Time {
	return time.Date(2024, 5, 1, 12, 0, 0, 0, time.UTC).Add(time.Duration(n * float64(time.Hour)))
}

// afterListing takes the listing entries. Only requests can discover the facts that follow it.
func afterListing(s *scene) { s.src, s.dst = s.sides[theSrc].entry(), s.sides[theDst].entry() }

func (side sceneSide) entry() *store.Object {
	if side.missing {
		return nil
	}
	if !side.statted {
		side.Meta = nil
	}
	return &side.Object
}

func newScene(t *testing.T, facts ...sceneFact) *scene {
	s := &scene{ctx: t.Context()}
	for i := range s.sides {
		side := &s.sides[i]
		side.mem, side.Key, side.ModTime = memstore.New(), "k", hour(float64(i-10))
		side.Meta = &store.Metadata{User: map[string]string{}}
		sideOfScene(i).holds("data")(s)
	}
	s.bench = newCopyBench(t, s.sides[theSrc].mem, s.sides[theDst].mem)
	s.job, s.bench.started, s.bench.node.Tuning = s.bench.job, hour(0), new(limit.DefaultTuning())
	for _, apply := range facts {
		if apply != nil {
			apply(s)
		}
	}
	if s.src == nil && s.dst == nil {
		afterListing(s)
	}
	for _, side := range s.sides {
		if !side.missing {
			side.mem.Objects[side.Key] = &memstore.Object{Object: side.Object, Data: []byte(side.data)}
		}
	}
	s.Env = s.bench.env(s.bench)
	return s
}

func (s *scene) copier() *copier { return newCopier(s.Env, Request{Source: s.src, Existing: s.dst}) }
