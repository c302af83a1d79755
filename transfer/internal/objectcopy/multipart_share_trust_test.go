package objectcopy

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestShareable(t *testing.T) {
	shareMin := func(n int64) uploadFact { return func(m *multipart) { m.Node.Tuning.ShareMin = n } }
	uploadRows{
		{"large object", nil, nil, true},
		{"file", theSrc.isFile, nil, true},
		{"no version", theSrc.etag(""), nil, false},
		{"disabled", nil, shareMin(0), false},
		{"small", nil, shareMin(4), false},
		{"server-side", nil, partsAreCopied, false},
		{"uploads cannot be listed", nil, func(m *multipart) { m.unlisted = true }, false},
		{"growing", theSrc.isFile, fileGrows, false},
		{"hashed in order", nil, partsInOrder, false},
		{"a check would be lost", srcReports(store.Checksums{CRC32: "sum"}), nil, false},
		{"listed URL", nil, func(m *multipart) { m.src.Origin = "url" }, false},
	}.check(t, nil, shareMin(3), func(m *multipart) any { return m.shareable() })
}

func TestSharesLoseCheck(t *testing.T) {
	uploadRows{
		{"no checksum to combine", nil, nil, false},
		{"CRC32", srcReports(store.Checksums{CRC32: "sum"}), nil, true},
		{"QETag", srcReports(store.Checksums{QETag: "sum"}), nil, true},
		{"multipart ETag", nil, partsAreSources, true},
		{"and CRC64NVME", srcReports(store.Checksums{CRC64NVME: "sum"}), partsAreSources, false},
		{"and CRC32C", srcReports(store.Checksums{CRC32C: "sum"}), partsAreSources, false},
		{"and CRC64ECMA", srcReports(store.Checksums{CRC64ECMA: "sum"}), partsAreSources, false},
		{"by size", verifyBy("size"), partsAreSources, false},
	}.check(t, nil, nil, func(m *multipart) any { return m.sharesLoseCheck(false) })

	if newScene(t).upload(partsAreSources).sharesLoseCheck(true) {
		t.Error("sharesLoseCheck(true) = true for a multipart ETag, want false")
	}
}

func TestIsUploadOf(t *testing.T) {
	sceneRows{
		{"same version", nil, true},
		{"other size", theSrc.size(5), false},
		{"other ETag", theSrc.etag("other"), false},
	}.check(t, theSrc.etag("e"), func(s *scene) any { return isUploadOf(&uploadstate.PartsOf{Size: 4, Version: "e"}, s.src) })
}

func TestJudgeShare(t *testing.T) {
	ctime := hour(-1).UnixNano()
	unknown := &uploadstate.PartsResult{} // The other node reports no ctime.
	for _, row := range []struct {
		name      string
		fact      sceneFact
		share     uploadstate.Share
		inherited uploadstate.Share // The share has parts 2 and 3.
		want      shareVerdict
	}{
		{"running", nil, uploadstate.Share{}, uploadstate.Share{}, shareInProgress},
		{"unassigned", nil, uploadstate.Share{Waits: true}, uploadstate.Share{}, shareToReclaim},
		{"sent", nil, uploadstate.Share{Waits: true, Result: unknown}, uploadstate.Share{}, shareArrived},
		{"failed", nil, uploadstate.Share{Result: &uploadstate.PartsResult{Class: string(store.Transient)}}, uploadstate.Share{}, shareToReclaim},
		{"changed", nil, uploadstate.Share{Result: &uploadstate.PartsResult{Class: string(store.Changed)}}, uploadstate.Share{}, shareSawChange},
		{"earlier parts were inherited", theSrc.isFile, uploadstate.Share{Result: unknown}, uploadstate.Share{End: 2}, shareArrived},
		{"later parts were inherited", theSrc.isFile, uploadstate.Share{Result: unknown}, uploadstate.Share{First: 4, End: 9}, shareArrived},
		{"inherited", theSrc.isFile, uploadstate.Share{Result: unknown}, uploadstate.Share{End: 3}, shareToReclaim},
		{"inherited, pinned", nil, uploadstate.Share{Result: unknown}, uploadstate.Share{End: 3}, shareArrived},
		{"inherited, by size",
			given(theSrc.isFile, verifyBy("size")), uploadstate.Share{Result: unknown}, uploadstate.Share{End: 3}, shareArrived},
		{"inherited, same ctime",
			theSrc.isFile, uploadstate.Share{Result: &uploadstate.PartsResult{ChangeTime: ctime}}, uploadstate.Share{End: 3}, shareArrived},
		{"inherited, other ctime",
			theSrc.isFile, uploadstate.Share{Result: &uploadstate.PartsResult{ChangeTime: ctime + 1}}, uploadstate.Share{End: 3}, shareToReclaim},
		{"inherited, other file",
			theSrc.isFile, uploadstate.Share{Result: &uploadstate.PartsResult{ChangeTime: ctime, Identity: 7}}, uploadstate.Share{End: 3}, shareToReclaim},
	} {
		m := newScene(t, row.fact).upload(fileHasCtime)
		m.inheritedShares, row.share.First, row.share.End = []uploadstate.Share{row.inherited}, 2, 4
		if got := m.judgeShare(row.share); got != row.want {
			t.Errorf("%s: judgeShare() = %d, want %d", row.name, got, row.want)
		}
	}
}

func TestUnknownCtimeIsNotTheEpoch(t *testing.T) {
	sh := uploadstate.Share{End: 2, Result: &uploadstate.PartsResult{}}
	m := newScene(t, theSrc.isFile).upload()
	m.inheritedShares, m.source.ctime = []uploadstate.Share{sh}, time.Unix(0, 0)
	if !m.mayBeStale(sh) {
		t.Error("mayBeStale() = false, want true")
	}
}
