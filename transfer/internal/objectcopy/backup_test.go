package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestWhichBackupsKeepTags(t *testing.T) {
	tagged := theDst.with(func(side *sceneSide) { side.Features = store.FeatureTags })
	sceneRows{
		{"by default", tagged, false},
		{"preserve.tags", jobKeepsTags, true},
		{"a move", given(jobMoves, tagged), true},
		{"a move, without tags", jobMoves, false},
	}.check(t, nil, func(s *scene) any { return newBackupCopier(s.Env, s.dst, "backup/k").Options.Keep.Tags })
}

func TestWhichBackupsAvoidServerSideCopies(t *testing.T) {
	sceneRows{
		{"by default", dstIsLimited, false},
		{"the job avoids them", func(s *scene) { s.job.NoServerSideCopy = true }, true},
		{"a move", jobMoves, false},
		{"a move to a server that may ignore conditions", given(jobMoves, dstIsLimited), true},
	}.check(t, nil, func(s *scene) any { return newBackupCopier(s.Env, s.dst, "backup/k").Options.NoServerSideCopy })
}
