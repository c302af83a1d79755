package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestNeedsGuard(t *testing.T) {
	creates := given(dstIgnoresConditions, theDst.with(func(o *sceneSide) { o.mem.Caps.ConditionalCreate = true }))
	sceneRows{
		{"conditional write", nil, false},
		{"protected", cutoverAt(-1), true},
		{"disk", theDst.isFile, false},
		{"no conditions", given(dstIgnoresConditions, compareBy("missing")), true},
		{"only creations are conditional", creates, true},
		{"and the job only creates", given(creates, compareBy("missing")), false},
		{"multipart", theSrc.size(1 << 30), true},
		{"server-side", jobCopiesServerSide, true},
		{"the server may ignore conditions", dstIsLimited, true},
	}.check(t, nil, func(s *scene) any { return s.needsGuard(s.src) })
}

func TestNeedsLookup(t *testing.T) {
	shared := theDst.isMissing
	sceneRows{
		{"new key", jobUpdates, false},
		{"existing key", theDst.with(func(o *sceneSide) { o.missing = false }), true},
		{"protected", cutoverAt(-1), true},
		{"disk", given(theDst.isFile, jobUpdates), true},
		{"server-side", jobCopiesServerSide, true},
		{"small move", given(jobCopiesServerSide, jobMoves), false},
		{"large move", given(theSrc.size(1<<30), jobMoves), true},
	}.check(t, shared, func(s *scene) any { return s.needsLookup(s.src, s.objects.compareListed(s.src, s.dst, "")) })
}

func TestReplacerWithoutReadPermission(t *testing.T) {
	shared := theDst.denies("stat")
	sceneRows{
		{"the listing is enough", nil, nil},
		{"move", jobMoves, store.Auth},
		{"drop box", jobHandsOff, nil},
		{"drop box with backups", given(jobHandsOff, jobBacksUp), store.Auth},
		{"drop box with update", given(jobHandsOff, jobUpdates), store.Auth},
	}.check(t, shared, func(s *scene) any {
		_, err := (&replacer{taskRun: s.taskRun, key: s.src.Key}).Current(s.ctx)
		return err
	})
}

func TestReplaceObject(t *testing.T) {
	appears := given(theDst.isMissing, afterListing, theDst.with(func(o *sceneSide) { o.missing = false }))
	shared := theDst.differs
	sceneRows{
		{"older", given(jobUpdates, theDst.at(-11), theDst.gets(0, "list")), record.Copied},
		{"newer", given(jobUpdates, theDst.gets(0, "put"), theDst.gets(1, "stat")), record.Filtered},
		{"equal, but lacks a requested value", given(jobUpdates, theSrc.differs, jobRequestsHeader), record.Copied},
		{"backup", jobBacksUp, "saved"},
		{"no backup of a folder", given(jobBacksUp, bothFolders), record.Copied},
		{"no backup of a superseded copy", given(jobBacksUp, jobMoves, theSrc.differs), record.Copied},
		{"the backup keeps changing",
			given(jobBacksUp, theDst.returns("open", errorOfClass(store.Precondition))), record.Failed},
		{"protected", given(cutoverAt(-1), keyWasFilled, jobCopiesServerSide), record.Copied},
		{"protected and deleted", given(cutoverAt(-1), keyWasFilled, theDst.isMissing), record.Filtered},
		{"protected and unknown", given(cutoverAt(-1), keyWasFilled, theDst.fails("stat")), record.Failed},
		{"appeared without conditions", given(jobUpdates, dstIgnoresConditions, appears), record.Filtered},
		{"appeared as an alias", given(cutoverAt(-1), appears, theDst.fails("list")), record.Failed},
	}.check(t, shared, func(s *scene) any {
		it := s.item()
		it.verdict = s.objects.compareListed(s.src, s.dst, "")
		res, _ := s.replaceObject(s.ctx, s.copyEnv(), objectcopy.Request{Source: s.src, Existing: s.dst}, it)
		if res.Saved != "" {
			return "saved"
		}
		return res.Outcome
	})
}

func TestUpdateKeeps(t *testing.T) {
	abandoned := abandonedSince(-10)
	uploadTime := func(s *scene) { s.job.Keep.UploadTime = true }
	shared := given(jobUpdates, theDst.differs, theDst.isStatted)
	sceneRows{
		{"newer", nothingIsRead, errNewer},
		{"same second", given(theDst.at(-10), theSrc.later(time.Millisecond)), errNewer},
		{"older", theDst.at(-11), nil},
		{"older by the source's clock", skewOf(2 * time.Hour), nil},
		{"noise of the clocks", given(theDst.at(-10), skewOf(time.Second)), errNewer},
		{"older recorded time", theDst.mtime(-11), nil},
		{"newer recorded time", given(theDst.at(-11), theDst.mtime(-9)), errNewer},
		{"the source records a later time", given(theSrc.mtime(-1), theDst.mtime(-9), uploadTime), nil},
		{"download with that time", given(theSrc.mtime(-1), theDst.isFile), nil},
		{"download with the upload time", given(theSrc.mtime(-1), theDst.isFile, uploadTime), errNewer},
		{"equal at the source's precision", given(theDst.isFile, theDst.at(-10), theDst.later(1)), nil},
		{"file with a time that was set", given(theDst.isFile, theDst.ctime(-1), skewOf(2*time.Hour)), errNewer},
		{"file with a time from its clock", given(theDst.isFile, theDst.ctime(-9), skewOf(2*time.Hour)), nil},
		{"directory at the source", theSrc.isDir, nil},
		{"directory at the destination", theDst.isDir, nil},
		{"equal checksum", theSrc.differs, errNewerEqual},
		{"equal content", given(theSrc.differs, noCommonSum), errNewerEqual},
		{"equal, but lacks a requested value", given(theSrc.differs, jobRequestsHeader), nil},
		{"equal checksum, rejected by a check", given(theDst.holds("data"), theDst.isCorrupt, rejectedByCheck), errNewer},
		{"source without a time", given(theSrc.hasNoTime, theDst.isFile, theDst.hasNoTime), store.Permanent},
		{"source deleted", given(afterListing, theSrc.isMissing), handler.ErrVanished},
		{"failed earlier", failedEarlier, store.Mismatch},
		{"failed earlier, written since", given(failedEarlier, inSecondPass, theDst.at(-1)), errNewer},
		{"corrupt in this pass", given(failedWith(store.Mismatch), theDst.at(1)), store.Mismatch},
		{"older than that failure", failedWith(store.Mismatch), errNewer},
		{"other failure", given(failedWith(store.Transient), theDst.at(1)), errNewer},
		{"abandoned task", abandoned, store.Mismatch},
		{"older than that task", abandonedSince(-5), errNewer},
		{"newer than its pass", given(abandoned, theDst.at(1)), errNewer},
		{"a copy would record the source's time", given(abandoned, theDst.mtime(-9)), errNewer},
		{"so would an upload", given(abandoned, theSrc.isFile), errNewer},
		{"and a download", given(abandoned, theDst.isFile, theDst.ctime(-9)), errNewer},
		{"longer than the source", given(abandoned, theDst.isLonger), errNewer},
		{"empty", given(abandoned, theDst.holds(""), nothingIsRead), store.Mismatch},
		{"truncated", given(abandoned, theDst.holds("da")), store.Mismatch},
		{"shorter and different", given(abandoned, theDst.holds("xx")), errNewer},
		{"edited", given(jobWasEdited, theDst.at(1)), errNewer},
		{"edited, takeover", given(jobWasEdited, theDst.at(1), inTakeover), store.Mismatch},
		{"edited, retry", given(jobWasEdited, theDst.at(1), failedWith(store.Transient)), store.Mismatch},
		{"edited, older than the pass", given(jobWasEdited, inTakeover), errNewer},
	}.check(t, shared, func(s *scene) any { return s.checkKept(s.ctx, s.src, s.dst, s.failedClass) })
}

func TestMissingKeeps(t *testing.T) {
	shared := given(compareBy("missing"), theDst.differs, theDst.isStatted)
	sceneRows{
		{"different", nil, errExists},
		{"equal", theSrc.differs, errNewerEqual},
		{"file", given(theDst.isFile, theDst.ctime(-9)), errExists},
		{"real directory", given(theDst.isFile, theDst.isDir), nil},
		{"folders", given(theSrc.isDir, theDst.isDir), errNewerEqual},
		{"folder at the source", theSrc.isDir, errExists},
		{"folder at the destination", theDst.isDir, errExists},
		{"corrupt in this pass", failedWith(store.Mismatch), store.Mismatch},
		{"failed earlier", failedEarlier, store.Mismatch},
		{"unverified", given(inTakeover, theDst.at(1)), store.Mismatch},
		{"unverified, with the source's time", given(inTakeover, theDst.at(1), theDst.mtime(-10)), store.Mismatch},
		{"unverified, with another time", given(inTakeover, theDst.at(1), theDst.mtime(-9)), errExists},
	}.check(t, shared, func(s *scene) any { return s.checkKept(s.ctx, s.src, s.dst, s.failedClass) })
}
