package transfer

import "testing"

func TestCompletesCopy(t *testing.T) {
	sceneRows{
		{"default move", jobMoves, false},
		{"move with tags", given(jobMoves, jobKeepsTags), true},
		{"copy with tags", jobKeepsTags, false},
		{"missing", given(jobMoves, jobKeepsTags, compareBy("missing")), false},
		{"link", given(jobMoves, jobKeepsTags, theSrc.isLink), false},
	}.check(t, nil, func(s *scene) any { return s.completesCopy(s.src) })
}

func TestSupersededCopyNeedsNoBackup(t *testing.T) {
	shared := given(jobMoves, theDst.isStatted)
	accepts := func(loss string) sceneFact { return func(s *scene) { s.job.Move.AcceptLoss = []string{loss} } }
	sceneRows{
		{"equal", nil, true},
		{"no move", func(s *scene) { s.job.Move = nil }, false},
		{"other size", given(noCommonSum, theDst.isLonger, theSrc.gets(0, "stat")), false},
		{"other checksum", given(theDst.differs, nothingIsRead), false},
		{"other content", given(noCommonSum, theDst.differs), false},
		{"links", given(theSrc.isLink, theDst.isLink, jobRefreshes), false},
		{"own header", theDst.hasHeader, false},
		{"a refresh replaces it", given(theDst.hasHeader, jobRefreshes), true},
		{"file with the source's time", given(bothFiles, theDst.at(-10)), true},
		{"file with its own time", bothFiles, false},
		{"the loss of times is accepted", given(bothFiles, accepts("mtime")), true},
		{"that does not cover other content", given(bothFiles, accepts("mtime"), theDst.differs), false},
		{"another loss is accepted", given(bothFiles, accepts("owner")), false},
		{"own copy whose time was not stored", given(bothFiles, recordShows(Unchanged)), true},
		{"own copy that was touched since", given(bothFiles, recordShows(Altered)), false},
	}.check(t, shared, func(s *scene) any { return s.isSuperseded(s.ctx, s.src, s.dst) })
}
