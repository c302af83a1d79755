package transfer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/backlog"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Facts about the job and the task.

func jobVerifies(s *scene) { s.job.Type = TypeVerify }
func jobUpdates(s *scene)  { s.job.Update = true }
func jobMoves(s *scene)    { s.job.Move = &Move{} }
func jobHandsOff(s *scene) {
	jobMoves(s)
	s.job.Move.Handoff = true
}
func jobDeletes(s *scene)         { s.job.Deletes = &Deletes{Apply: true} }
func jobBacksUp(s *scene)         { s.job.BackupDir = "backup/" }
func jobOnlyWrites(s *scene)      { s.job.WriteOnly = true }
func jobHasList(s *scene)         { s.job.List = &keylist.List{} }
func jobHasOneKey(s *scene)       { s.job.SingleKey = new("k") }
func jobWatches(s *scene)         { s.job.Watched = true }
func jobFollows(s *scene)         { s.job.Follower = true }
func jobRefreshes(s *scene)       { s.job.Keep.Refresh = true }
func jobOwesProperties(s *scene)  { s.job.PropertiesDue = true }
func jobDropsMetadata(s *scene)   { s.job.Metadata = false }
func jobKeepsEncryption(s *scene) { s.job.Keep.Encryption = true }
func jobKeepsXattrs(s *scene)     { s.job.Keep.Xattrs = true }
func jobRecordsMD5(s *scene)      { s.job.RecordMD5 = true }
func jobMigrates(s *scene)        { s.job.Same.Wanted, s.job.Same.AllKinds = true, true }
func jobStamps(s *scene)          { s.job.Same.Stamps = true }
func jobIsChecked(s *scene)       { s.job.Checked = true }
func jobKeepsNewer(s *scene)      { s.job.KeepNewer = true }
func jobIsRetired(s *scene)       { s.job.Retired = true }
func jobWasEdited(s *scene)       { s.job.Edited = true }
func jobRequestsHeader(s *scene) {
	s.job.Requested = &Requested{Meta: store.Metadata{ContentLanguage: "en"}}
}
func inLastPass(s *scene) { s.job.LastPass = true }
func inRetry(s *scene)    { s.task.Retry = true }
func inTakeover(s *scene) { s.task.Takeover = true }

func compareBy(rule string) sceneFact    { return func(s *scene) { s.job.Compare = rule } }
func verifyBy(mode string) sceneFact     { return func(s *scene) { s.job.Verify = mode } }
func skewOf(d time.Duration) sceneFact   { return func(s *scene) { s.job.Skew = d } }
func minAgeOf(d time.Duration) sceneFact { return func(s *scene) { s.job.Filter.MinAge.Duration = d } }
func cutoverAt(n float64) sceneFact      { return func(s *scene) { s.job.ProtectSince = hour(n) } }
func failedWith(c store.Class) sceneFact { return func(s *scene) { s.failedClass = string(c) } }

func attemptAt(n float64) sceneFact {
	return func(s *scene) { s.job.Attempted, s.job.AfterAttempt = hour(n), true }
}

// inSecondPass adds a previous pass from hour -5 to hour -4.
func inSecondPass(s *scene) { s.job.Pass, s.job.PrevStart, s.job.PrevEnd = 2, hour(-5), hour(-4) }

func jobKeepsTags(s *scene) {
	s.job.Keep.Tags, s.sides[theSrc].mem.Caps.Tags, s.sides[theDst].mem.Caps.Tags = true, true, true
}

func jobCopiesServerSide(s *scene) { s.job.Destination = sceneCopier{testStore: s.sides[theDst].mem} }

type sceneCopier struct {
	testStore
	store.Copier
}

func (sceneCopier) CanCopyFrom(store.Source) bool { return true }

// Facts about the records of earlier passes.

func failedEarlier(s *scene) {
	data, err := record.Encode([]record.Record{{Key: s.sides[theSrc].Key, Class: string(store.Mismatch)}})
	if err != nil {
		s.bench.t.Fatal(err)
	}
	name, _ := s.bench.n.Spool.Put(s.ctx, data)
	s.undone = append(s.undone, backlog.Entry{Segment: &Segment{Name: name}, EndLine: 1, Failed: true})
}

func rejectedByCheck(s *scene) {
	failedEarlier(s)
	s.undone[len(s.undone)-1].Verified = &backlog.Rekey{}
}

// abandonedSince adds an unfinished task whose writes from hour n on may be unverified.
func abandonedSince(n float64) sceneFact {
	return func(s *scene) { s.undone = append(s.undone, backlog.Entry{Since: hour(n)}) }
}

type sceneAuthor Author

func (a sceneAuthor) AuthorOf(*store.Object, time.Time) Author { return Author(a) }

func authorIs(a Author) sceneFact { return func(s *scene) { s.job.Authors = sceneAuthor(a) } }

type sceneProtection struct{ elsewhere, filled, reports bool }

func (p sceneProtection) Covers(string) bool                           { return !p.elsewhere }
func (p sceneProtection) Filled(context.Context, string) (bool, error) { return p.filled, nil }
func (p sceneProtection) ReportsKept() bool                            { return p.reports }

func protectionIs(p Protection) sceneFact { return func(s *scene) { s.job.Protection = p } }

var (
	keyWasFilled   = protectionIs(sceneProtection{filled: true})
	keyIsUncovered = protectionIs(sceneProtection{elsewhere: true})
)

type sceneSwitch struct {
	sceneProtection
	arrival Arrival
	fate    Fate
	tags    string // the result of TagsOf
}

func (p sceneSwitch) TagsOf(context.Context, *store.Object, string) string { return p.tags }

func (p sceneSwitch) ArrivalOf(_ context.Context, _, _ *store.Object) Arrival { return p.arrival }
func (p sceneSwitch) FateOf(context.Context, string) Fate                     { return p.fate }

var arrivedBeforeSwitch = protectionIs(sceneSwitch{arrival: Arrival{Arrived: true}})

type sceneLedger struct {
	proven, outdated, headers, incomplete bool
	change                                Change
}

func (l sceneLedger) Cursor(context.Context) LedgerCursor { return l }
func (l sceneLedger) Proof(*record.Record) (record.Proof, bool) {
	return record.Proof{By: "earlier"}, l.proven
}
func (l sceneLedger) Outdated(*record.Record) bool         { return l.outdated }
func (l sceneLedger) KnowsHeaders(*record.Record) bool     { return l.headers }
func (l sceneLedger) Join(*record.Record) ([]string, bool) { return nil, !l.incomplete }
func (sceneLedger) Advance(string)                         {}

func (sceneLedger) Attributes(*record.Record) (none record.EqualAttributes, unchanged bool) {
	return none, false
}

func (sceneLedger) Changes(*record.Record) (recorded, sameSource, sameCopy, copied bool) {
	return false, false, false, false
}

func (l sceneLedger) Recall(_, _ *store.Object, _ time.Time) Change { return l.change }

func recordShows(c Change) sceneFact { return ledgerIs(sceneLedger{change: c}) }

func ledgerIs(l sceneLedger) sceneFact { return func(s *scene) { s.job.Ledger = l } }

var ledgerHasProof = ledgerIs(sceneLedger{proven: true})

type sceneMoved struct{ left, held bool }

func (m sceneMoved) HasLeft(string, time.Time) bool             { return m.left }
func (m sceneMoved) Held(string) bool                           { return m.held }
func (m sceneMoved) Sight(*record.Record, record.Sighting) bool { return !m.held }

func movedAs(m MovedObjects) sceneFact {
	return func(s *scene) { s.job.OnlyCopy, s.job.MovedObjects = func(*store.Object) bool { return true }, m }
}

var dstWasMoved = movedAs(sceneMoved{})

// Facts about the two objects and their stores.

type sideOfScene int

const theSrc, theDst sideOfScene = 0, 1

func (i sideOfScene) with(change func(*sceneSide)) sceneFact {
	return func(s *scene) { change(&s.sides[i]) }
}

func (i sideOfScene) isMissing(s *scene)     { s.sides[i].missing = true }
func (i sideOfScene) isStatted(s *scene)     { s.sides[i].statted = true }
func (i sideOfScene) hasNoTime(s *scene)     { s.sides[i].ModTime = time.Time{} }
func (i sideOfScene) hasNoMetadata(s *scene) { s.sides[i].Meta = nil }
func (i sideOfScene) hasHeader(s *scene)     { s.sides[i].Meta.ContentLanguage = "en" }
func (i sideOfScene) hasXattr(s *scene)      { i.meta(store.XattrsKey, "user.a=MQ")(s) }
func (i sideOfScene) hasRedirect(s *scene)   { s.sides[i].Meta.Redirect = "/other" }
func (i sideOfScene) usesKMS(s *scene)       { s.sides[i].Meta.Encryption = store.EncryptionKMS }
func (i sideOfScene) isDir(s *scene)         { s.sides[i].Kind = store.KindDir }
func (i sideOfScene) isLink(s *scene)        { s.sides[i].Kind, s.sides[i].Target = store.KindSymlink, "data" }
func (i sideOfScene) standsForLink(s *scene) { i.meta(store.KindKey, store.KindValueSymlink)(s) }
func (i sideOfScene) hasListedMD5(s *scene)  { s.sides[i].Sums.Provisional = true }
func (i sideOfScene) isURL(s *scene)         { s.sides[i].mem.Caps.Scheme = store.ListScheme }
func (i sideOfScene) isS3(s *scene)          { s.sides[i].mem.Caps.Scheme = "s3" }

// differs changes the content, but not the size.
func (i sideOfScene) differs(s *scene)  { i.holds("DATA")(s) }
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
func (i sideOfScene) size(n int64) sceneFact     { return func(s *scene) { s.sides[i].Size = n } }
func (i sideOfScene) at(n float64) sceneFact     { return func(s *scene) { s.sides[i].ModTime = hour(n) } }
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

func (i sideOfScene) fails(op string) sceneFact  { return i.returns(op, errInScene) }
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
	bothFiles     = given(theSrc.isFile, theDst.isFile)
	bothFolders   = given(keyIs("k/"), theSrc.holds(""), theDst.holds(""), theSrc.isDir, theDst.isDir)
	noCommonSum   = given(theSrc.hasNoSums, theDst.hasNoSums)
	nothingIsRead = given(theSrc.gets(0, "open"), theDst.gets(0, "open"))
	// exactStamp gives the copy the upload time of its source, with a fraction of a second.
	exactStamp = given(jobStamps, theSrc.later(time.Millisecond), theDst.at(-10), theDst.later(time.Millisecond))
)

// sceneServer adds optional abilities to a store.
type sceneServer struct {
	*memstore.Store
	store.VersionStamper
	policy       store.WritePolicy
	honorsStamps bool
	stampErr     error
}

func (s sceneServer) WritePolicy() store.WritePolicy         { return s.policy }
func (s sceneServer) CanStamp(context.Context) (bool, error) { return s.honorsStamps, s.stampErr }
func (sceneServer) MayIgnoreHeaders() bool                   { return true }
func (sceneServer) Workarounds() []string                    { return nil }
func (sceneServer) HasOpaqueETags() bool                     { return true }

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

// concealsHeader means that the server does not reveal the header that hasHeader sets.
func (i sideOfScene) concealsHeader(s *scene) {
	s.sides[i].Meta.Unknown = map[string]string{"Content-Language": ""}
}

func dstIgnoresConditions(s *scene) { s.sides[theDst].mem.Caps.Conditional = false }
