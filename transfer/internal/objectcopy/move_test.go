package objectcopy

import (
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestWhichCopiesNeedNoSecondProof(t *testing.T) {
	type change = func(*copier, *error)
	const proven, unverified, unknown, nothing = "true proven", "true ", "true " + move.UnknownProperties, "false "
	none := func(*copier, *error) {}
	unchecked := func(c *copier, _ *error) { c.res.SentChecked = "" }
	serverSide := func(c *copier, _ *error) { c.res.How = move.HowServerSide }
	header := func(c *copier, _ *error) { c.meta.written.CacheControl = "no-store" }
	typed := func(c *copier, _ *error) {
		c.meta.written.ContentType, c.src.Meta = "text/x-own", &store.Metadata{ContentType: "text/x-own"}
	}
	storedType := func(name string) sceneFact {
		return func(s *scene) { s.sides[theDst].Meta = &store.Metadata{ContentType: name} }
	}
	declares := func(does bool) sceneFact {
		return func(s *scene) { s.job.Source = declaringSource{s.sides[theSrc].mem, does} }
	}
	gateway := dstServerIs(sceneServer{})
	for name, c := range map[string]struct {
		job  sceneFact
		copy change
		want string // Result.Created and Result.Fingerprint
	}{
		"created and verified": {nil, header, proven},
		"no move":              {func(s *scene) { s.job.Move = nil }, none, nothing},
		"overwritten":          {nil, func(c *copier, _ *error) { c.cond = store.Condition{ETag: "e"} }, "false proven"},
		"skipped":              {nil, func(_ *copier, err *error) { *err = ErrEqual }, nothing},
		"found there":          {nil, func(c *copier, _ *error) { c.res.Found = true }, nothing},
		"the file grew":        {nil, func(c *copier, _ *error) { c.res.Grew = true }, nothing},
		"to be renamed":        {nil, func(c *copier, _ *error) { c.res.How = move.HowRenamed }, nothing},
		"not verified":         {nil, unchecked, unverified},
		"hashed for a disk":    {func(s *scene) { s.sides[theDst].mem.Caps.HashedBeforeWrite = true }, unchecked, proven},
		"a computed checksum":  {declares(false), serverSide, proven},
		"an inherited one":     {declares(true), serverSide, unverified},
		"declared, but read":   {declares(true), none, proven},
		"no properties":        {given(gateway, theDst.isMissing), none, proven},
		"an untested header":   {gateway, header, unknown},
		"that, handed off":     {given(gateway, func(s *scene) { s.job.Move.Handoff = true }), header, proven},
		"the type is kept":     {given(gateway, storedType("text/x-own")), typed, proven},
		"only the type is":     {given(gateway, storedType("text/x-own")), func(c *copier, err *error) { typed(c, err); header(c, err) }, unknown},
		"the type is dropped":  {given(gateway, storedType("text/plain")), typed, unknown},
		"the type is unknown":  {given(gateway, theDst.isMissing), typed, unknown},
		"types are not copied": {given(gateway, theDst.isMissing, func(s *scene) { s.job.Metadata = false }), typed, proven},
	} {
		s := newScene(t, jobMoves, c.job)
		made := s.copier()
		made.cond, made.res.SentChecked = store.Condition{Absent: true}, "md5"
		var err error
		c.copy(made, &err)
		r := made.finalResult(t.Context(), err)
		want := strings.Replace(c.want, "proven", s.job.Fingerprint(&made.src, 0, &store.Metadata{}), 1)
		if got := fmt.Sprintf("%t %s", r.Created, r.Fingerprint); got != want {
			t.Errorf("%s: finalResult() has %q, want %q", name, got, want)
		}
	}
}

type declaringSource struct {
	*memstore.Store
	declares bool
}

func (s declaringSource) DeclaresMD5() bool { return s.declares }

// ownedFiles is a disk whose files all have the given status, or are missing if it is nil.
type ownedFiles struct {
	*memstore.Store
	store.FileSystem
	status *store.FileStatus
}

func (ownedFiles) OpenDir(string) (*os.File, error) { return nil, fs.ErrNotExist }

func (f ownedFiles) Status(string) (store.FileStatus, error) {
	if f.status == nil {
		return store.FileStatus{}, fs.ErrNotExist
	}
	return *f.status, nil
}

func TestMoveComparesTheModesOfFiles(t *testing.T) {
	mode := func(m fs.FileMode) *store.FileStatus { return &store.FileStatus{Mode: m} }
	handoff := func(s *scene) { s.job.Move.Handoff = true }
	for name, c := range map[string]struct {
		file, copied *store.FileStatus
		change       sceneFact
		lost         bool
	}{
		"equal":                {mode(0o700), mode(0o700), nil, false},
		"no longer executable": {mode(0o700), mode(0o600), handoff, true},
		"a link":               {mode(0o700), mode(0o600), theSrc.isLink, false},
		"a missing copy":       {mode(0o700), nil, nil, true},
		"a copy that is taken": {mode(0o700), nil, handoff, false},
		"a missing file":       {nil, mode(0o644), nil, false},
	} {
		s := newScene(t, jobMoves, c.change, func(s *scene) {
			s.job.Source = ownedFiles{Store: s.sides[theSrc].mem, status: c.file}
			s.job.Destination = ownedFiles{Store: s.sides[theDst].mem, status: c.copied}
		})
		if got := s.copier().meta.lostAccess(); (len(got) > 0) != c.lost {
			t.Errorf("%s: lostAccess() = %v, want a loss: %t", name, got, c.lost)
		}
	}
}
