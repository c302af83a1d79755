package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// uploadFact changes the upload of a scene.
type uploadFact func(*multipart)

// upload returns an upload of the scene's key in two parts, none of which has been sent.
func (s *scene) upload(facts ...uploadFact) *multipart {
	m := &multipart{copier: s.copier(), uploader: memstore.Multipart{Store: s.sides[theDst].mem}}
	m.layOut(cutParts(m.src.Size, ceilDiv(m.src.Size, 2)))
	for _, apply := range facts {
		if apply != nil {
			apply(m)
		}
	}
	return m
}

// uploadRows is like sceneRows, for decisions that also depend on the state of an upload.
type uploadRows []struct {
	name   string
	fact   sceneFact  // may be nil
	upload uploadFact // may be nil
	want   any
}

func (rows uploadRows) check(t *testing.T, shared sceneFact, prepare uploadFact, decide func(*multipart) any) {
	t.Helper()
	for _, row := range rows {
		sceneRows{{row.name, row.fact, row.want}}.check(t, shared, func(s *scene) any {
			return decide(s.upload(prepare, row.upload))
		})
	}
}

func partsAreCopied(m *multipart)  { m.serverSideBy = sceneCopier{} }
func partsAreSources(m *multipart) { m.plan.sameParts = true }
func partsInOrder(m *multipart)    { m.whole = newWholeSum(store.Checksums{MD5: "md5"}) }
func fileGrows(m *multipart)       { m.source.changes.growing = true }

// fileHasCtime records a ctime that is an hour old.
func fileHasCtime(m *multipart) { m.source.ctime, m.source.ctimeSeen = hour(-1), hour(0) }

// partsHold gives the two parts the checksums of data.
func partsHold(data string) uploadFact {
	return func(m *multipart) {
		m.sums = []store.Checksums{memstore.Sums([]byte(data[:2])), memstore.Sums([]byte(data[2:]))}
	}
}

func srcReports(sums store.Checksums) sceneFact {
	return theSrc.with(func(o *sceneSide) { o.Sums = sums })
}

type sceneCheckpoints struct {
	uploadstate.Recorder
	uploadstate.Checkpointer
}

func TestMayResume(t *testing.T) {
	bySize := given(verifyBy("size"), theSrc.isFile)
	otherCtime := func(m *multipart) { m.source.ctime = hour(-2) }
	otherHeader := func(m *multipart) { m.opts.Meta.ContentLanguage = "en" }
	rows := uploadRows{
		{"unchanged", nil, nil, true},
		{"other ETag", nil, func(m *multipart) { m.src.ETag = m.src.ETag[:4] }, false},
		{"other header", nil, otherHeader, false},
		{"other ctime, and the parts will be compared", theSrc.isFile, otherCtime, true},
		{"by size, unchanged", bySize, nil, true},
		{"by size, other ctime", bySize, otherCtime, false},
		{"by size, other file", bySize, func(m *multipart) { m.source.identity++ }, false},
		{"by size, pinned", verifyBy("size"), otherCtime, true},
	}
	var recorded string
	begin := func(m *multipart) {
		m.Uploads = sceneCheckpoints{}
		fileHasCtime(m)
		recorded = m.uploadVersion()
	}
	mayResume := func(m *multipart) any { return m.mayResume(recorded) }
	rows.check(t, nil, begin, mayResume)

	uploadRows{
		{"edited to verify checksums", nil, func(m *multipart) { m.Options.Verify = "checksum" }, true},
		{"recorded by an older node", nil, func(m *multipart) { recorded = store.VersionOf(&m.src) }, true},
	}.check(t, bySize, begin, mayResume)
}

func TestContentVersionHasCtime(t *testing.T) {
	uploadRows{
		{"by size", verifyBy("size"), nil, true},
		{"by checksum", nil, nil, false},
		{"the cluster has older nodes", verifyBy("size"), func(m *multipart) { m.Uploads = nil }, false},
	}.check(t, theSrc.isFile, func(m *multipart) { m.Uploads = sceneCheckpoints{} }, func(m *multipart) any {
		return m.contentVersion() != store.VersionOf(&m.src)
	})
}

func TestMayKeepPartSize(t *testing.T) {
	for _, row := range []struct {
		name                       string
		inherited, planned, chosen int64
		want                       bool
	}{
		{"other default", 10, 20, 0, true},
		{"not recorded", 0, 20, 0, false},
		{"too many parts", 9, 20, 0, false},
		{"the job's size", 20, 20, 20, true},
		{"the job's size has changed", 10, 20, 20, false},
		{"no new upload is possible", 10, 0, 20, true},
	} {
		bounds := partBounds{maxParts: 10, chosen: row.chosen}
		if got := mayKeepPartSize(row.inherited, 100, row.planned, bounds); got != row.want {
			t.Errorf("%s: mayKeepPartSize() = %t, want %t", row.name, got, row.want)
		}
	}
}

func TestPartPlanIncludes(t *testing.T) {
	plan := cutParts(20, 10)
	for _, row := range []struct {
		number int
		size   int64
		want   bool
	}{{1, 10, true}, {2, 10, true}, {2, 9, false}, {0, 10, false}, {3, 0, false}} {
		if got := plan.includes(&store.Part{Number: row.number, Size: row.size}); got != row.want {
			t.Errorf("includes(part %d of %d B) = %t, want %t", row.number, row.size, got, row.want)
		}
	}
}

func TestMustCompareHeld(t *testing.T) {
	hasCRC := srcReports(memstore.Sums([]byte("data")))
	uploadRows{
		{"the combined checksum matches", hasCRC, partsHold("data"), false},
		{"it differs", hasCRC, partsHold("DATA"), true},
		{"no checksum in common", nil, partsHold("data"), true},
		{"already compared", nil, func(m *multipart) { m.trustHeld = false }, false},
		{"by size", verifyBy("size"), nil, false},
	}.check(t, nil, func(m *multipart) { m.trustHeld = true }, func(m *multipart) any { return m.mustCompareHeld() })
}

func TestCurrentBasis(t *testing.T) {
	justWritten := func(m *multipart) { m.source.ctime, m.source.ctimeSeen = hour(0), hour(0) }
	hasIdentity := func(m *multipart) { m.source.identity = 7 }
	uploadRows{
		{"pinned", nil, justWritten, checkpointBasis{}},
		{"by size", verifyBy("size"), nil, nil},
		{"server-side", nil, partsAreCopied, checkpointBasis{ServerSide: true}},
		{"file", theSrc.isFile, fileHasCtime, checkpointBasis{ChangeTime: hour(-1).UnixNano()}},
		{"file without a ctime", theSrc.isFile, hasIdentity, checkpointBasis{Identity: 7}},
		{"file that was just written", theSrc.isFile, justWritten, nil},
		{"growing file", theSrc.isFile, fileGrows, nil},
		{"only an ETag", given(srcIgnoresETags, theSrc.hasNoTime), nil, checkpointBasis{}},
		{"no ETag or time", given(theSrc.etag(""), theSrc.hasNoTime), nil, nil},
	}.check(t, nil, nil, func(m *multipart) any {
		if basis, ok := m.currentBasis(); ok {
			return basis
		}
		return nil
	})
}

func TestMayRestorePart(t *testing.T) {
	for _, row := range []struct {
		name  string
		index int
		whole *wholeSum
		want  bool
	}{
		{"last", 1, nil, true},
		{"negative", -1, nil, false},
		{"beyond the plan", 2, nil, false},
		{"in the whole-object hash", 0, &wholeSum{next: 1}, true},
		{"not yet in that hash", 1, &wholeSum{next: 1}, false},
	} {
		m := &multipart{plan: cutParts(20, 10), whole: row.whole}
		if got := m.mayRestorePart(row.index); got != row.want {
			t.Errorf("%s: mayRestorePart(%d) = %t, want %t", row.name, row.index, got, row.want)
		}
	}
}

func TestListedPartIsVerifiedPart(t *testing.T) {
	verified := store.Checksums{MD5: "md5", CRC32C: "crc"}
	for _, row := range []struct {
		name, etag string
		listed     store.Part
		want       bool
	}{
		{"same checksum", "e", store.Part{ETag: "other", Sums: store.Checksums{CRC32C: "crc"}}, true},
		{"other checksum", "e", store.Part{ETag: "e", Sums: store.Checksums{CRC32C: "other"}}, false},
		{"encrypted", "e", store.Part{ETag: "e", Sums: store.Checksums{MD5: "other"}}, true},
		{"other ETag", "e", store.Part{ETag: "other"}, false},
		{"missing", "e", store.Part{}, false},
		{"missing, and no ETag was recorded", "", store.Part{}, false},
	} {
		if got := samePart(row.listed, row.etag, verified); got != row.want {
			t.Errorf("%s: samePart() = %t, want %t", row.name, got, row.want)
		}
	}
}
