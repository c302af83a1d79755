package objectcopy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func jobUpdates(s *scene) { s.job.RecordsTime, s.job.KeepsConditions = true, true }

func jobMoves(s *scene) { s.job.Move, s.job.KeepsConditions = &move.Options{}, true }

func jobOnlyWrites(s *scene) { s.job.WriteOnly = true }

func jobHasList(s *scene) { s.job.KeyList = true }

func jobHasOneKey(s *scene) { s.job.SingleKey = true }

func jobKeepsEncryption(s *scene) { s.job.Keep.Encryption = true }

func jobKeepsXattrs(s *scene) { s.job.Keep.Xattrs = true }

func jobMigrates(s *scene) { s.job.Same.Wanted, s.job.Same.AllKinds = true, true }

func wasDamaged(s *scene) { s.damaged = true }

func wasFound(s *scene) { s.found = true }

func jobKeepsExisting(s *scene) { s.job.KeepsExisting = true }

func verifyBy(mode string) sceneFact { return func(s *scene) { s.job.Verify = mode } }

func jobKeepsTags(s *scene) {
	s.job.Keep.Tags, s.sides[theSrc].mem.Caps.Tags, s.sides[theDst].mem.Caps.Tags = true, true, true
}

func jobCopiesServerSide(s *scene) { s.job.Destination = sceneCopier{testStore: s.sides[theDst].mem} }

type sceneCopier struct {
	testStore
	store.Copier
}

func (sceneCopier) CanCopyFrom(store.Source) bool { return true }

type sideOfScene int

const theSrc, theDst sideOfScene = 0, 1

func (i sideOfScene) with(change func(*sceneSide)) sceneFact {
	return func(s *scene) { change(&s.sides[i]) }
}

func (i sideOfScene) isMissing(s *scene) { s.sides[i].missing = true }

func (i sideOfScene) isStatted(s *scene) { s.sides[i].statted = true }

func (i sideOfScene) hasNoTime(s *scene) { s.sides[i].ModTime = time.Time{} }

func (i sideOfScene) hasNoMetadata(s *scene) { s.sides[i].Meta = nil }

func (i sideOfScene) hasHeader(s *scene) { s.sides[i].Meta.ContentLanguage = "en" }

func (i sideOfScene) hasXattr(s *scene) { i.meta(store.XattrsKey, "user.a=MQ")(s) }

func (i sideOfScene) usesKMS(s *scene) { s.sides[i].Meta.Encryption = store.EncryptionKMS }

func (i sideOfScene) isDir(s *scene) { s.sides[i].Kind = store.KindDir }

func (i sideOfScene) isLink(s *scene) { s.sides[i].Kind, s.sides[i].Target = store.KindSymlink, "data" }

func (i sideOfScene) hasListedMD5(s *scene) { s.sides[i].Sums.Provisional = true }

func (i sideOfScene) isURL(s *scene) { s.sides[i].mem.Caps.Scheme = store.ListScheme }

func (i sideOfScene) isS3(s *scene) { s.sides[i].mem.Caps.Scheme = "s3" }

// differs changes the content, but not the size.
func (i sideOfScene) differs(s *scene) { i.holds("DATA")(s) }

func (i sideOfScene) isLonger(s *scene) { i.holds("data and more")(s) }

// isCorrupt changes the content, but not the checksums.
func (i sideOfScene) isCorrupt(s *scene) { s.sides[i].data = "DATA" }

func (i sideOfScene) hasNoSums(s *scene) {
	side := &s.sides[i]
	side.mem.Reports, side.Sums, side.ETag = false, store.Checksums{}, fmt.Sprint("opaque", i)
}

func (i sideOfScene) isFile(s *scene) {
	i.hasNoSums(s)
	side := &s.sides[i]
	side.mem.Caps, side.mem.ETags, side.ETag = memstore.NewDisk().Caps, false, ""
}

func (i sideOfScene) holds(data string) sceneFact {
	return i.with(func(side *sceneSide) {
		side.data, side.Size = data, int64(len(data))
		if side.mem.Reports {
			side.Sums = store.Checksums{MD5: memstore.Sums([]byte(data)).MD5}
			side.ETag = fmt.Sprintf("%x", side.Sums.MD5)
		}
	})
}

func (i sideOfScene) etag(etag string) sceneFact { return func(s *scene) { s.sides[i].ETag = etag } }

func (i sideOfScene) size(n int64) sceneFact { return func(s *scene) { s.sides[i].Size = n } }

func (i sideOfScene) at(n float64) sceneFact { return func(s *scene) { s.sides[i].ModTime = hour(n) } }

func (i sideOfScene) ctime(n float64) sceneFact {
	return func(s *scene) { s.sides[i].Written = hour(n) }
}

func (i sideOfScene) later(d time.Duration) sceneFact {
	return i.with(func(side *sceneSide) { side.ModTime = side.ModTime.Add(d) })
}

func (i sideOfScene) meta(name, value string) sceneFact {
	return func(s *scene) { s.sides[i].Meta.User[name] = value }
}

// mtime records hour n as the modification time in the metadata.
func (i sideOfScene) mtime(n float64) sceneFact {
	return i.meta(store.MTimeKey, fmt.Sprint(hour(n).Unix()))
}

func (i sideOfScene) alsoHas(key string) sceneFact {
	return func(s *scene) { s.sides[i].mem.Set(key, []byte("other")) }
}

func (i sideOfScene) returns(op string, err error) sceneFact {
	return func(s *scene) { s.sides[i].mem.Fail(memstore.Fault{Op: op, Times: -1, Err: err}) }
}

// errInScene is a failure of one request that is not retried.
var errInScene = errorOfClass(store.Permanent)

var errDeniedInScene error = store.Block(&store.Error{Class: store.Auth, Err: errors.New("denied")}, "policy", "allow it")

func errorOfClass(class store.Class) error { return memstore.Error("request", "k", class, "injected") }

func (i sideOfScene) fails(op string) sceneFact { return i.returns(op, errInScene) }

func (i sideOfScene) denies(op string) sceneFact { return i.returns(op, errDeniedInScene) }

// gets expects that the store receives n requests of one kind.
func (i sideOfScene) gets(n int, op string) sceneFact {
	return func(s *scene) {
		s.checks = append(s.checks, func() {
			if got := s.sides[i].mem.Count(op); got != n {
				s.bench.t.Errorf("the %s got %d %s requests, want %d", []string{"source", "destination"}[i], got, op, n)
			}
		})
	}
}

func keyIs(key string) sceneFact {
	return func(s *scene) { s.sides[theSrc].Key, s.sides[theDst].Key = key, key }
}

var (
	bothStatted   = given(theSrc.isStatted, theDst.isStatted)
	bothFolders   = given(keyIs("k/"), theSrc.holds(""), theDst.holds(""), theSrc.isDir, theDst.isDir)
	noCommonSum   = given(theSrc.hasNoSums, theDst.hasNoSums)
	nothingIsRead = given(theSrc.gets(0, "open"), theDst.gets(0, "open"))
)

// sceneServer adds optional abilities to a store.
type sceneServer struct {
	*memstore.Store
	store.VersionStamper
	policy       store.WritePolicy
	honorsStamps bool
	stampErr     error
}

func (s sceneServer) WritePolicy() store.WritePolicy { return s.policy }

func (s sceneServer) CanStamp(context.Context) (bool, error) { return s.honorsStamps, s.stampErr }

func (sceneServer) MayIgnoreHeaders() bool { return true }

func (sceneServer) Workarounds() []string { return nil }

func (sceneServer) HasOpaqueETags() bool { return true }

// Fit drops the header that hasHeader sets.
func (sceneServer) Fit(m store.Metadata) (store.Metadata, []store.Loss) {
	m.ContentLanguage = ""
	return m, nil
}

func dstServerIs(server sceneServer) sceneFact {
	return func(s *scene) {
		server.Store = s.sides[theDst].mem
		s.job.Destination = server
	}
}

var dstIsLimited = dstServerIs(sceneServer{})

func dstHasOptionSSE(s *scene) {
	var server sceneServer
	server.policy.Options.SSE = "AES256"
	dstServerIs(server)(s)
}
