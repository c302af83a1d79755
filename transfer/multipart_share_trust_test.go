package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestShareable(t *testing.T) {
	shareMin := func(n int64) uploadFact { return func(m *multipart) { m.engine.Tuning.ShareMin = n } }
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
	}.check(t, theSrc.etag("e"), func(s *scene) any { return isUploadOf(&PartsOf{Size: 4, Version: "e"}, s.src) })
}

func TestJudgeShare(t *testing.T) {
	ctime := hour(-1).UnixNano()
	unknown := &PartsResult{} // The other node reports no ctime.
	for _, row := range []struct {
		name      string
		fact      sceneFact
		share     Share
		inherited Share // The share has parts 2 and 3.
		want      shareVerdict
	}{
		{"running", nil, Share{}, Share{}, shareInProgress},
		{"unassigned", nil, Share{Waits: true}, Share{}, shareToReclaim},
		{"sent", nil, Share{Waits: true, Result: unknown}, Share{}, shareArrived},
		{"failed", nil, Share{Result: &PartsResult{Class: string(store.Transient)}}, Share{}, shareToReclaim},
		{"changed", nil, Share{Result: &PartsResult{Class: string(store.Changed)}}, Share{}, shareSawChange},
		{"earlier parts were inherited", theSrc.isFile, Share{Result: unknown}, Share{End: 2}, shareArrived},
		{"later parts were inherited", theSrc.isFile, Share{Result: unknown}, Share{First: 4, End: 9}, shareArrived},
		{"inherited", theSrc.isFile, Share{Result: unknown}, Share{End: 3}, shareToReclaim},
		{"inherited, pinned", nil, Share{Result: unknown}, Share{End: 3}, shareArrived},
		{"inherited, by size",
			given(theSrc.isFile, verifyBy("size")), Share{Result: unknown}, Share{End: 3}, shareArrived},
		{"inherited, same ctime",
			theSrc.isFile, Share{Result: &PartsResult{ChangeTime: ctime}}, Share{End: 3}, shareArrived},
		{"inherited, other ctime",
			theSrc.isFile, Share{Result: &PartsResult{ChangeTime: ctime + 1}}, Share{End: 3}, shareToReclaim},
		{"inherited, other file",
			theSrc.isFile, Share{Result: &PartsResult{ChangeTime: ctime, Identity: 7}}, Share{End: 3}, shareToReclaim},
	} {
		m := newScene(t, row.fact).upload(fileHasCtime)
		m.inheritedShares, row.share.First, row.share.End = []Share{row.inherited}, 2, 4
		if got := m.judgeShare(row.share); got != row.want {
			t.Errorf("%s: judgeShare() = %d, want %d", row.name, got, row.want)
		}
	}
}

func TestUnknownCtimeIsNotTheEpoch(t *testing.T) {
	sh := Share{End: 2, Result: &PartsResult{}}
	m := newScene(t, theSrc.isFile).upload()
	m.inheritedShares, m.source.ctime = []Share{sh}, time.Unix(0, 0)
	if !m.mayBeStale(sh) {
		t.Error("mayBeStale() = false, want true")
	}
}
