package transfer

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

type declaringSource struct {
	*memStore
	declares bool
}

func (s declaringSource) DeclaresMD5() bool { return s.declares }

func TestWhichCopiesNeedNoSecondProof(t *testing.T) {
	type x = *extraScene
	type change = func(*copier, *record.Record)
	const proven, unverified, unknown, nothing = "true proven", "true ", "true " + move.UnknownProperties, "false "
	none := func(*copier, *record.Record) {}
	unchecked := func(_ *copier, r *record.Record) { r.Sent = "" }
	serverSide := func(_ *copier, r *record.Record) { r.How = move.HowServerSide }
	header := func(c *copier, _ *record.Record) { c.meta.written.CacheControl = "no-store" }
	typed := func(c *copier, _ *record.Record) {
		c.meta.written.ContentType, c.src.Meta = "text/x-own", &store.Metadata{ContentType: "text/x-own"}
	}
	storedType := func(name string) extraStep {
		return func(s x) { s.dst.objects[extraKey].Meta = &store.Metadata{ContentType: name} }
	}
	declares := func(does bool) extraStep { return func(s x) { s.job.Source = declaringSource{s.src, does} } }
	gateway := func(s x) { s.job.Destination = &compatible{memStore: s.dst} }
	for name, c := range map[string]struct {
		job  extraStep
		copy change
		want string // Record.Created and Record.Fingerprint
	}{
		"created and verified": {nil, header, proven},
		"no move":              {func(s x) { s.job.Move = nil }, none, nothing},
		"overwritten":          {nil, func(c *copier, _ *record.Record) { c.cond = store.Condition{ETag: "e"} }, "false proven"},
		"skipped":              {nil, func(_ *copier, r *record.Record) { r.Outcome = record.Skipped }, nothing},
		"found there":          {nil, func(c *copier, _ *record.Record) { c.res.Found = true }, nothing},
		"the file grew":        {nil, func(c *copier, _ *record.Record) { c.res.Grew = true }, nothing},
		"to be renamed":        {nil, func(_ *copier, r *record.Record) { r.How = move.HowRenamed }, nothing},
		"not verified":         {nil, unchecked, unverified},
		"hashed for a disk":    {func(s x) { s.dst.ab.HashedBeforeWrite = true }, unchecked, proven},
		"a computed checksum":  {declares(false), serverSide, proven},
		"an inherited one":     {declares(true), serverSide, unverified},
		"declared, but read":   {declares(true), none, proven},
		"no properties":        {inOrder(gateway, x.alreadyGone), none, proven},
		"an untested header":   {gateway, header, unknown},
		"that, handed off":     {inOrder(gateway, func(s x) { s.job.Move.Handoff = true }), header, proven},
		"the type is kept":     {inOrder(gateway, storedType("text/x-own")), typed, proven},
		"only the type is":     {inOrder(gateway, storedType("text/x-own")), func(c *copier, r *record.Record) { typed(c, r); header(c, r) }, unknown},
		"the type is dropped":  {inOrder(gateway, storedType("text/plain")), typed, unknown},
		"the type is unknown":  {inOrder(gateway, x.alreadyGone), typed, unknown},
		"types are not copied": {inOrder(gateway, x.alreadyGone, func(s x) { s.job.Metadata = false }), typed, proven},
	} {
		s, run := newExtraScene(t, x.moves, c.job)
		made, r := newCopier(*run.taskEnv, *s.o, nil, nil), &record.Record{Outcome: record.Copied, Sent: "md5"}
		made.cond = store.Condition{Absent: true}
		c.copy(made, r)
		made.noteForMove(t.Context(), r)
		want := strings.Replace(c.want, "proven", moveEnv{run}.Fingerprint(&made.src, &store.Metadata{}), 1)
		if got := fmt.Sprintf("%t %s", r.Created, r.Fingerprint); got != want {
			t.Errorf("%s: noteForMove() recorded %q, want %q", name, got, want)
		}
	}
}

func TestFingerprintCoversEachProperty(t *testing.T) {
	job, plain, none := &Job{}, &store.Object{}, &store.Metadata{}
	tags := func(value string) *store.Metadata { return &store.Metadata{Tags: map[string]string{"a": value}} }
	unpreserved := job.fingerprint(plain, 0, tags("1"))
	job.Keep.Tags = true
	prints := []string{
		job.fingerprint(plain, 0, none), job.fingerprint(plain, 0, tags("1")), job.fingerprint(plain, 0, tags("2")),
		job.fingerprint(plain, store.FeatureLegalHold, none), job.fingerprint(plain, 0, &store.Metadata{Access: store.AccessPublicRead}),
		job.fingerprint(&store.Object{ModTime: time.Unix(1, 0)}, 0, none),
		job.fingerprint(&store.Object{Meta: &store.Metadata{ContentType: "a"}}, 0, none),
	}
	if prints[0] != unpreserved || !strings.HasSuffix(prints[1], move.WithTags) {
		t.Errorf("fingerprint() = %q, and %q for tags that are not preserved; want only preserved tags marked", prints[:2], unpreserved)
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(prints))); len(distinct) != len(prints) {
		t.Errorf("fingerprint() = %q, want them all to differ", prints)
	}
}

func TestMoveReplacesNothingWithAnOutdatedRead(t *testing.T) {
	for _, c := range []struct{ read, changed, want bool }{{true, true, true}, {true, false, false}, {false, true, false}} {
		s, run := newExtraScene(t, (*extraScene).moves, (*extraScene).backAtSource)
		made := newCopier(*run.taskEnv, s.src.listed(extraKey), s.o, nil)
		if c.changed {
			s.src.set(extraKey, []byte("newer"))
		}
		if err := run.checkMoveReplaces(t.Context(), made, s.o, c.read); (err != nil) != c.want {
			t.Errorf("%+v: checkMoveReplaces() = %v", c, err)
		}
	}
}
