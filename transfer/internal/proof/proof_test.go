package proof

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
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
	declares, local  bool
	statErr, openErr error
	afterListing     func(*store.Object) // changes the result of Stat; may be nil
	stats, reads     atomic.Int32
}

func newSide() *side {
	return &side{Object: store.Object{Key: "k", Size: 1}, content: "a", able: store.Capabilities{Pinned: true, ListsByKeys: true}}
}

func (s *side) Abilities() store.Capabilities { return s.able }
func (s *side) ReadsLocally() bool            { return s.local }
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
	content := s.content[opts.Offset:]
	if opts.Length >= 0 {
		content = content[:min(int(opts.Length), len(content))]
	}
	return io.NopCloser(strings.NewReader(content)), s.Object, s.openErr
}

var errUnreadable = &store.Error{Class: store.Permanent, Err: errors.New("unreadable")}

func newReader(src, dst store.Source) Reader {
	tuning := limit.DefaultTuning()
	tuning.StreamBuffer = 4096
	cfg := request.Config{
		Now: time.Now, Meter: new(request.Meter), Slots: limit.NewSlots(2), Memory: limit.NewBufferPool(64 << 20),
		Jitter: func() float64 { return 0 }, Sleep: func(context.Context, time.Duration) error { return nil },
	}
	job := request.Job{Source: request.Side{Store: src}, Destination: request.Side{Store: dst}}
	return Reader{
		Stores: Stores{Source: src, Destination: dst}, Requests: request.NewClient(cfg, job, request.NoLease{}),
		Lease: request.NoLease{}, Memory: cfg.Memory, Tuning: &tuning,
	}
}

func TestProveReadsOnlyWhatChecksumsLeaveOpen(t *testing.T) {
	const none, computed, declared, parts, doubtful = 0, 1, 2, 3, 4
	give := func(s *side, sum int) {
		switch sum {
		case computed:
			s.Sums = map[string]store.Checksums{"a": md5OfA, "b": md5OfB}[s.content]
		case declared:
			s.Sums, s.declares = md5OfA, true
		case parts:
			s.Sums.PartsMD5 = etagOfA + "-2"
		case doubtful:
			s.Sums = store.Checksums{MD5: store.SumsOfETag(strings.Repeat("1", 32)).MD5, Provisional: true}
		}
	}
	for name, c := range map[string]struct {
		src, dst int
		reads    string // of the source and the destination
	}{
		"both have checksums":            {computed, computed, "0 0"},
		"only the source":                {computed, none, "0 1"},
		"only the destination":           {none, computed, "1 0"},
		"neither":                        {none, none, "1 1"},
		"both are declared":              {declared, declared, "1 1"},
		"the destination's is declared":  {computed, declared, "0 1"},
		"unknown parts":                  {parts, none, "1 1"},
		"unknown parts and a checksum":   {parts, computed, "1 0"},
		"a doubtful ETag":                {doubtful, none, "1 1"},
		"a doubtful ETag and a checksum": {doubtful, computed, "1 0"},
	} {
		for content, want := range map[string]bool{"a": true, "b": false} {
			src, dst := newSide(), newSide()
			dst.content = content
			give(src, c.src)
			give(dst, c.dst)
			equal, _, err := newReader(src, dst).Prove(t.Context(), &src.Object, &dst.Object)
			if reads := fmt.Sprint(src.reads.Load(), dst.reads.Load()); equal != want || err != nil || reads != c.reads {
				t.Errorf("%s: Prove() = %t, %v after the reads %s, want %t after %s", name, equal, err, reads, want, c.reads)
			}
		}
	}
}

func TestSameContent(t *testing.T) {
	link := func(s *side, target string) { s.Kind, s.Target = store.KindSymlink, target }
	stored := func(s *side) { s.Meta, s.Sums = linkMetadata, md5OfA }
	for name, c := range map[string]struct {
		change func(a, b *side)
		want   bool
	}{
		"equal":                  {func(_, _ *side) {}, true},
		"different":              {func(_, b *side) { b.content = "b" }, false},
		"empty":                  {func(a, b *side) { a.Size, b.Size, b.openErr = 0, 0, errUnreadable }, true},
		"another size":           {func(_, b *side) { b.Size = 2 }, false},
		"another kind":           {func(_, b *side) { b.Kind = store.KindDir }, false},
		"equal checksums":        {func(a, b *side) { a.Sums, b.Sums, b.openErr = md5OfA, md5OfA, errUnreadable }, true},
		"an ETag that is no MD5": {func(a, b *side) { a.Sums, b.Sums = md5OfA, md5OfB }, true},
		"different links":        {func(a, b *side) { link(a, "a"); link(b, "b") }, false},
		"a link and its object":  {func(a, b *side) { link(a, "a"); stored(b) }, true},
	} {
		a, b := newSide(), newSide()
		c.change(a, b)
		for range 2 {
			if got, err := newReader(a, b).SameContent(t.Context(), &a.Object, &b.Object); got != c.want || err != nil {
				t.Errorf("%s: SameContent() = %t, %v; want %t", name, got, err, c.want)
			}
			a, b = b, a
		}
	}
}

type progress struct{ sides, bytes int64 }

func (p *progress) Verifying(sides int64) { p.sides = sides }
func (p *progress) Verified(n int)        { p.bytes += int64(n) }

func TestProveAnnouncesWhatItReads(t *testing.T) {
	for i, sums := range [][2]store.Checksums{{}, {md5OfA, {}}, {{}, md5OfA}} {
		src, dst, p := newSide(), newSide(), new(progress)
		src.Sums, dst.Sums = sums[0], sums[1]
		r := newReader(src, dst)
		r.Progress = p
		if _, _, err := r.Prove(t.Context(), &src.Object, &dst.Object); err != nil || p.sides == 0 || p.sides != p.bytes {
			t.Errorf("case %d: Prove() = %v with the progress %+v, want one byte for each side", i, err, p)
		}
	}
}

var linkMetadata = &store.Metadata{User: map[string]string{store.KindKey: store.KindValueSymlink}}

func TestHoldsOtherType(t *testing.T) {
	plain, link, special := store.Object{Meta: &store.Metadata{}}, store.Object{Meta: linkMetadata}, store.Object{Kind: store.KindSkipped}
	for name, c := range map[string]struct {
		src, dst       store.Object
		fromDisk, want bool
	}{
		"two objects":               {plain, plain, false, false},
		"no metadata":               {plain, store.Object{}, false, false},
		"a special file":            {plain, special, false, true},
		"two special files":         {special, special, false, false},
		"a link for an object":      {plain, link, false, true},
		"a link for a link":         {link, link, false, false},
		"a link for a listed entry": {store.Object{}, link, false, false},
		"a link for a file":         {store.Object{}, link, true, true},
	} {
		s := Stores{Source: &side{able: store.Capabilities{ExactModTime: c.fromDisk}}}
		if got := s.HoldsOtherType(&c.src, &c.dst); got != c.want {
			t.Errorf("%s: HoldsOtherType() = %t, want %t", name, got, c.want)
		}
	}
}

func TestIsMarkerWithContent(t *testing.T) {
	for o, want := range map[*store.Object]bool{{Key: "d/"}: true, {}: true, {Key: "k"}: false, {Key: "d/", Kind: store.KindDir}: false} {
		if got := IsMarkerWithContent(o); got != want {
			t.Errorf("IsMarkerWithContent(%+v) = %t, want %t", o, got, want)
		}
	}
}
