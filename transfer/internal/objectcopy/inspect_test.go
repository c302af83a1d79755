package objectcopy

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// lossNames returns the sorted kinds and names of losses, or err if it is not nil.
func lossNames(lost []store.Loss, err error) any {
	var names []string
	for _, l := range lost {
		names = append(names, strings.TrimSpace(l.What+" "+l.Name))
	}
	slices.Sort(names)
	return valueOr(strings.Join(names, ", "), err)
}

func lossesOfCopy(s *scene) any { return lossNames(LossesOfCopy(s.ctx, s.Env, s.src, s.dst)) }

func (i sideOfScene) hasFeature(f store.Features) sceneFact {
	return i.with(func(side *sceneSide) { side.Features |= f })
}

// dstIsCopiedFile makes the copy a file with the time of its source.
var dstIsCopiedFile = given(theDst.isFile, theDst.at(-10))

func jobKeepsMD5(s *scene) { s.job.Keep.MD5 = true }

// trustingServer is a destination that stores what it accepts, or at least is not known to do otherwise.
type trustingServer struct {
	*memstore.Store
	policy store.WritePolicy
}

func (s trustingServer) WritePolicy() store.WritePolicy { return s.policy }

func dstHasPolicy(policy store.WritePolicy) sceneFact {
	return func(s *scene) { s.job.Destination = trustingServer{s.sides[theDst].mem, policy} }
}

// doubtfulServer is a destination that may ignore the headers that it accepts.
type doubtfulServer struct{ *memstore.Store }

func (doubtfulServer) MayIgnoreHeaders() bool { return true }

func (doubtfulServer) Workarounds() []string { return nil }

func dstMayIgnoreHeaders(s *scene) { s.job.Destination = doubtfulServer{s.sides[theDst].mem} }

// detailedSource is a source whose tags are read with a request that returns err.
type detailedSource struct {
	*memstore.Store
	err error
}

func (s detailedSource) Detail(context.Context, string, store.Details, *store.Metadata) ([]store.Loss, error) {
	return nil, s.err
}

func tagRequestReturns(err error) sceneFact {
	return given(jobKeepsTags, func(s *scene) { s.job.Source = detailedSource{s.sides[theSrc].mem, err} })
}

func TestOnlyTheCopiedVersionHasLosses(t *testing.T) {
	const lost = "legal hold"
	sceneRows{
		{"unchanged", nil, lost},
		{"vanished", given(afterListing, theSrc.isMissing), ""},
		{"vanished before its tags were read", tagRequestReturns(errorOfClass(store.NotFound)), ""},
		{"unreadable tags", tagRequestReturns(errInScene), errInScene},
		{"unreadable", theSrc.fails("stat"), errInScene},
		{"other ETag", given(afterListing, theSrc.differs), ""},
		{"other size", given(noCommonSum, afterListing, theSrc.isLonger), ""},
		{"empty, with two ETags", given(theSrc.holds(""), theDst.holds(""), afterListing, theSrc.etag("other")), lost},
	}.check(t, theSrc.hasFeature(store.FeatureLegalHold), lossesOfCopy)
}

func TestWhichCopiesAreStatted(t *testing.T) {
	held, notStatted := theSrc.hasFeature(store.FeatureLegalHold), theDst.gets(0, "stat")
	hasSHA1 := func(side *sceneSide) { side.Sums.SHA1 = "sum" }
	keepsSHA1 := given(jobMigrates, theSrc.isS3, theDst.isS3, theSrc.with(hasSHA1))
	sceneRows{
		{"plain", notStatted, ""},
		{"a feature", given(held, afterListing, theDst.hasFeature(store.FeatureLegalHold)), ""},
		{"statted before", given(held, theDst.isStatted, notStatted), "legal hold"},
		{"a file", given(held, dstIsCopiedFile, notStatted), "legal hold"},
		{"denied", given(held, theDst.denies("stat")), "legal hold"},
		{"denied, with a listed feature", given(held, theDst.hasFeature(store.FeatureLegalHold), theDst.denies("stat")), ""},
		{"failed", given(held, theDst.fails("stat")), errInScene},
		{"a predicted loss", given(noCommonSum, jobKeepsMD5, theDst.meta(store.MD5Key, "x")), ""},
		{"encryption", given(theSrc.usesKMS, theDst.usesKMS), ""},
		{"a checksum that the listing omits", given(keepsSHA1, afterListing, theDst.with(hasSHA1)), ""},
		{"a missing checksum", keepsSHA1, "checksum sha1"},
	}.check(t, nil, lossesOfCopy)
}

func TestLossesOfACopy(t *testing.T) {
	unknownMD5 := given(noCommonSum, jobKeepsMD5)
	hidesHeader := theSrc.with(func(side *sceneSide) { side.Meta.Unknown = map[string]string{"Cache-Control": "no-cache"} })
	sceneRows{
		{"unknown MD5", unknownMD5, "metadata " + store.MD5Key},
		{"unknown MD5, beside other metadata", given(unknownMD5, theDst.meta("a", "1")), "metadata " + store.MD5Key},
		{"header in a file", given(theSrc.hasHeader, dstIsCopiedFile), "header Content-Language"},
		{"header at a trusted server", given(theSrc.hasHeader, theDst.gets(0, "stat")), ""},
		{"dropped header", given(theSrc.hasHeader, dstMayIgnoreHeaders), "header Content-Language"},
		{"kept header", given(theSrc.hasHeader, theDst.hasHeader, dstMayIgnoreHeaders), ""},
		{"hidden header", hidesHeader, store.LossUnknownHeader + " Cache-Control"},
		{"hidden header, copied by the server", given(hidesHeader, jobCopiesServerSide), ""},
		{"marker with content", given(keyIs("k/"), theDst.isFile, theDst.isDir), "marker content"},
	}.check(t, nil, lossesOfCopy)
}

func TestEncryptionOfACopy(t *testing.T) {
	const lostKMS = "encryption " + string(store.EncryptionKMS)
	var sse store.WritePolicy
	sse.Options.SSE = "AES256"
	sceneRows{
		{"weaker", theSrc.usesKMS, lostKMS},
		{"requested, but ignored", given(theSrc.usesKMS, jobKeepsEncryption), lostKMS},
		{"requested for a file", given(theSrc.usesKMS, jobKeepsEncryption, dstIsCopiedFile), lostKMS},
		{"a customer key", given(theSrc.usesKMS, dstHasPolicy(store.WritePolicy{CustomerKey: true})), ""},
		{"the option sse is ignored", dstHasOptionSSE, "encryption AES256"},
		{"the option sse is honored", given(dstHasOptionSSE, theDst.usesKMS), ""},
		{"the option sse cannot be checked", given(dstHasOptionSSE, theDst.denies("stat")), ""},
		{"the option sse at a trusted server", given(theSrc.usesKMS, dstHasPolicy(sse)), ""},
	}.check(t, nil, lossesOfCopy)
}

func TestHasNamedProperty(t *testing.T) {
	m := &store.Metadata{CacheControl: "no-store", User: map[string]string{"a": "1"}, Tags: map[string]string{"t": "1"}}
	for loss, want := range map[store.Loss]bool{
		{What: "header", Name: "Cache-Control"}:   true,
		{What: "metadata", Name: "a"}:             true,
		{What: "metadata", Name: "b"}:             false,
		{What: "metadata", Name: "Cache-Control"}: false,
		{What: "tag", Name: "t"}:                  false,
	} {
		if got := hasNamedProperty(m, loss); got != want {
			t.Errorf("hasNamedProperty(%v) = %t, want %t", loss, got, want)
		}
		if hasNamedProperty(nil, loss) {
			t.Errorf("hasNamedProperty(%v) = true without metadata", loss)
		}
	}
}
