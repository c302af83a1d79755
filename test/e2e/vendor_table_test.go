//go:build integration

package e2e_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

// vendorCase is one vendor, or one way to reach it. Every case makes the round trip. It takes part in
// each of the other tests if the field for that test is set.
type vendorCase struct {
	name       string
	open       func(*testing.T) vendor
	options    []string                 // options are added to the location of the round trip.
	smallFiles int                      // smallFiles is the number of extra files in the round trip.
	isUpload   func(*http.Request) bool // isUpload matches the requests that send content.

	fromS3          bool // fromS3 requires a pageKeeper.
	keepsAllHeaders bool // keepsAllHeaders means that an object returns to S3 with all its headers.

	serverCopies int                      // serverCopies is the number of objects that serverCopier.seed writes.
	resume       *resumeCase              // resume requires a resumer.
	completes    func(*http.Request) bool // completes matches the request that completes an upload, and requires a served.
	damage       *damageCase
}

// resumeCase describes the parts of an upload of bigFile.
type resumeCase struct {
	isPart, isLast func(*http.Request) bool
	before         int // before is the number of parts before the last.
}

// damageCase describes how to corrupt uploads.
type damageCase struct {
	streamed  int64  // streamed is the size of a file that is neither buffered nor sent in parts.
	offset    int    // offset is the position of the flipped byte in the request body.
	sumHeader string // sumHeader is removed, so that the server accepts the corrupt body.
	// name identifies a request across retries. It returns "" for requests that stay intact.
	name func(*http.Request) string
}

var vendorCases = []vendorCase{
	{
		name: "oss", open: asVendor(newOSSBucket), options: []string{"signature=v4"}, isUpload: isPut,
		fromS3: true, keepsAllHeaders: true, serverCopies: 1,
		resume:    &resumeCase{hasPart, isLastPart, 4},
		completes: isCompletion,
		damage:    &damageCase{5 << 20, 0, "Content-Md5", pathOfPut},
	},
	{name: "oss signature v1", open: asVendor(newOSSBucket), options: []string{"signature=v1"}, isUpload: isPut},
	{
		name: "cos", open: asVendor(newCOSBucket), isUpload: isPut,
		fromS3: true, keepsAllHeaders: true, serverCopies: 1,
		resume: &resumeCase{hasPart, isLastPart, 4},
	},
	{name: "bos", open: asVendor(newBOSBucket), isUpload: isPut, damage: &damageCase{5 << 20, 0, "", pathOfPut}},
	{
		name: "uss", open: asVendor(newUSSService), isUpload: isPut, serverCopies: 1,
		resume: &resumeCase{isUSSPart, func(r *http.Request) bool {
			return isPut(r) && r.Header.Get("X-Upyun-Part-Id") == "4"
		}, 4},
	},
	{
		name: "kodo", open: asVendor(newKodoBucket), isUpload: isKodoUpload, serverCopies: 2,
		resume: &resumeCase{isPut, func(r *http.Request) bool { return isPut(r) && strings.HasSuffix(r.URL.Path, "/18") }, 17},
		completes: func(r *http.Request) bool {
			return r.Method == http.MethodPost && strings.Contains(r.URL.Path, "/uploads/")
		},
		// In a form, the offset lies behind the fields.
		damage: &damageCase{5 << 20, 900, "Content-Md5", func(r *http.Request) string {
			if isKodoUpload(r) && !isPut(r) {
				return "form of " + r.Header.Get("Content-Length")
			}
			return pathOfPut(r)
		}},
	},
	{
		name: "gs", open: asVendor(newGSBucket), isUpload: isGSUpload, fromS3: true, serverCopies: 1,
		resume:    &resumeCase{hasPart, isLastPart, 4},
		completes: isCompletion,
		damage: &damageCase{20 << 20, 900, "X-Goog-Hash", func(r *http.Request) string {
			if !strings.HasPrefix(r.URL.Path, "/upload/") && !hasPart(r) {
				return ""
			}
			// Uploads in one request all go to one path; their sizes differ.
			return fmt.Sprint(r.URL.Path, r.URL.Query().Get("partNumber"), r.ContentLength)
		}},
	},
	{name: "gs emulator", open: asVendor(newGSEmulator), isUpload: isGSUpload},
	{
		name: "azblob", open: asVendor(newAzureContainer), options: []string{"api_version=2026-02-06"},
		smallFiles: 300, isUpload: isPut,
		resume:    &resumeCase{isAzurePart, func(r *http.Request) bool { return blockOf(r) == 5 }, 4},
		completes: func(r *http.Request) bool { return isPut(r) && r.URL.Query().Get("comp") == "blocklist" },
	},
	{
		// In this version a listing cannot begin at a name.
		name: "azblob 2023", open: asVendor(newAzureContainer), options: []string{"api_version=2023-11-03"},
		smallFiles: 300, isUpload: isPut,
	},
}

func asVendor[B vendor](open func(*testing.T) B) func(*testing.T) vendor {
	return func(t *testing.T) vendor { return open(t) }
}

func pathOfPut(r *http.Request) string {
	if !isPut(r) {
		return ""
	}
	return r.URL.Path
}

// forVendors runs test in parallel, with a new bucket, for each case that applies.
func forVendors(t *testing.T, applies func(vendorCase) bool, test func(*testing.T, vendorCase, vendor)) {
	busy.Parallel(t)
	for _, v := range vendorCases {
		if applies(v) {
			t.Run(v.name, func(t *testing.T) {
				busy.Parallel(t)
				test(t, v, v.open(t))
			})
		}
	}
}

// TestVendorRoundTrip copies files to a vendor and back. The vendor's own client and diff check both copies.
func TestVendorRoundTrip(t *testing.T) {
	forVendors(t, func(vendorCase) bool { return true }, func(t *testing.T, v vendorCase, b vendor) {
		source, at, back := vendorTree(t), b.location("tree/", v.options...), filepath.Join(t.TempDir(), "back")
		for i := range v.smallFiles {
			writeFile(t, filepath.Join(source, fmt.Sprintf("many/%d", i)), 10, uint64(i))
		}
		up, fresh, down := command{env: b.env("DST")}, command{env: b.env("DST")}, command{env: b.env("SRC")}
		want := holdings(t, source)
		doc := up.run(t, "import", source, at, "--json", "--yes").want(t, 0).document(t)
		if n := int64(len(want)); doc.Objects["copied"] != n {
			t.Errorf("copied %v, want %d", doc.Objects, n)
		}
		same(t, b.holdings(t, "tree/"), want)
		b.checkLargeObject(t, "tree/big/in parts")

		// Without the first run's state, listings and one stat for each object must be enough.
		sent := counts(b, v.isUpload)
		doc = fresh.run(t, "import", source, at, "--json", "--yes").want(t, 0).document(t)
		if n := int64(len(want)); doc.Objects["skipped"] != n || sent.Load() != 0 {
			t.Errorf("second run: %v, %d requests with content", doc.Objects, sent.Load())
		}
		b.onRequest(nil)
		down.run(t, "import", at, back, "--yes").want(t, 0)
		diff(t, source, back)
		noTemporary(t, back)
	})
}

// TestS3ToVendorAndBack checks that objects keep their metadata between S3 and a vendor.
func TestS3ToVendorAndBack(t *testing.T) {
	forVendors(t, func(v vendorCase) bool { return v.fromS3 }, func(t *testing.T, v vendorCase, b vendor) {
		from, to := newBucket(t), newBucket(t)
		putWithMetadata(t, from, "page ü.html")
		from.put(t, "plain", "content")
		from.put(t, "dir/x+y", "more")
		there, back := command{env: append(from.env("SRC"), b.env("DST")...)}, command{env: append(to.env("DST"), b.env("SRC")...)}
		there.run(t, "import", from.location(""), b.location("copy/"), "--yes").want(t, 0)
		same(t, b.holdings(t, "copy/"), from.holdings(t, ""))
		b.(pageKeeper).checkPage(t, "copy/page ü.html")
		back.run(t, "import", b.location("copy/"), to.location(""), "--yes").want(t, 0)
		same(t, to.holdings(t, ""), from.holdings(t, ""))
		if v.keepsAllHeaders {
			wantMetadata(t, to, "page ü.html")
		}
	})
}

// TestVendorCopiesOnTheServer checks that no content passes through the program within one region.
func TestVendorCopiesOnTheServer(t *testing.T) {
	forVendors(t, func(v vendorCase) bool { return v.serverCopies > 0 }, func(t *testing.T, v vendorCase, b vendor) {
		copier := b.(serverCopier)
		copier.seed(t)
		var requests [serverCopy + 1]atomic.Int64
		b.onRequest(func(_ http.ResponseWriter, r *http.Request) bool {
			requests[copier.classify(r)].Add(1)
			return false
		})
		c := command{env: b.env("SRC", "DST")}
		c.run(t, "import", b.location("from/"), b.location("to/"), "--yes").want(t, 0)
		copier.checkCopy(t, "to/a b+")
		transfers, copies := requests[contentTransfer].Load(), requests[serverCopy].Load()
		if transfers != 0 || copies != int64(v.serverCopies) {
			t.Errorf("%d reads and writes and %d server-side copies, want 0 and %d", transfers, copies, v.serverCopies)
		}
		same(t, b.holdings(t, "to/"), b.holdings(t, "from/"))
	})
}
