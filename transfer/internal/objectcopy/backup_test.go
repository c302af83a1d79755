package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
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

// ownerKeeper is a disk that may be able to give files to other users.
type ownerKeeper struct {
	ownedStore
	givesAway bool
}

func (k ownerKeeper) GivesAway() bool { return k.givesAway }

func (ownerKeeper) KeepOwners(store.Owned) {}

func TestWhichBackupsKeepTheOwner(t *testing.T) {
	givesAway := func(does bool) sceneFact {
		return func(s *scene) { s.job.Destination = ownerKeeper{ownedStore{Store: s.sides[theDst].mem}, does} }
	}
	sceneRows{
		{"a bucket", nil, false},
		{"as root", givesAway(true), true},
		{"as an ordinary user", givesAway(false), false},
	}.check(t, nil, func(s *scene) any { return newBackupCopier(s.Env, s.dst, "backup/k").Options.Keep.Owner })
}

func TestBackUp(t *testing.T) {
	const key = "backup/k"
	holds := func(data string) sceneFact {
		return func(s *scene) { s.sides[theDst].mem.Set(key, []byte(data)) }
	}
	strikes := func(f memstore.Fault) sceneFact {
		return func(s *scene) { s.sides[theDst].mem.Fail(f) }
	}
	leaves := func(want string) sceneFact {
		return func(s *scene) {
			s.checks = append(s.checks, func() {
				if got := string(s.sides[theDst].mem.Data(key)); got != want {
					s.bench.t.Errorf("the backup holds %q, want %q", got, want)
				}
			})
		}
	}
	// Without checksums, only reading the backup can show that it is corrupt.
	corrupts := given(theDst.hasNoSums, strikes(memstore.Fault{Op: "put", Times: -1, Flip: true}))
	sceneRows{
		{"new", leaves("data"), nil},
		{"left by an earlier attempt", given(holds("data"), theDst.gets(0, "put")), nil},
		{"another object has the key", given(holds("DATA"), leaves("DATA")), ErrBackupExists},
		{"the key cannot be checked", given(theDst.fails("stat"), theDst.gets(0, "put")), errInScene},
		{"the write fails", theDst.fails("put"), errInScene},
		{"the write is lost", strikes(memstore.Fault{Op: "put", Times: -1, Lose: true}), store.Mismatch},
		{"the write is corrupt", given(corrupts, leaves("")), store.Mismatch},
		{"the backup cannot be read", given(theDst.hasNoSums, leaves("data"),
			strikes(memstore.Fault{Op: "open", Key: key, Times: -1, Err: errInScene})), errInScene},
	}.check(t, nil, func(s *scene) any { return BackUp(s.ctx, s.Env, s.dst, key) })
}
