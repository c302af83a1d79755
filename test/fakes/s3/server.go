// Package s3 implements an in-memory S3 server for tests that can imitate the quirks of
// S3-compatible vendors. Without quirks, it behaves as Amazon documents
// (https://docs.aws.amazon.com/AmazonS3/latest/API/). It does not verify signatures; those are
// tested against the SDK's signer instead.
package s3

import (
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// Habits selects deviations from Amazon S3's default behavior. Each field's comment names the
// servers that behave that way and the evidence for it.
type Habits struct {
	// NoConditions rejects conditional writes with status 501. StorageGRID does this
	// (https://docs.netapp.com/us-en/storagegrid/release-notes/changes-to-s3-rest-api.html), and
	// users report it for Aliyun's S3 endpoint and Backblaze B2.
	NoConditions bool
	// NoSumsTold rejects x-amz-checksum-mode with status 400. Users report this for Backblaze B2.
	NoSumsTold bool
	// NoSumsTaken rejects writes that have an x-amz-checksum-* header with status 400. Backblaze B2
	// and others did this when the SDKs began to send these headers
	// (https://github.com/aws/aws-sdk-go-v2/discussions/2960).
	NoSumsTaken bool
	// Mute makes NoConditions and NoSumsTaken respond with status 400 and no explanation, as a
	// proxy in front of a server might (https://www.rfc-editor.org/rfc/rfc9110#status.400).
	Mute bool
	// Vague makes NoSumsTaken respond with the error that other servers use for preconditions,
	// without naming a header. R2 returns 501 for some checksum headers
	// (https://developers.cloudflare.com/r2/api/s3/api/). That it may omit the header's name is
	// unconfirmed.
	Vague bool
	// ForgetsSums ignores x-amz-checksum-* headers on writes and does not echo them. Servers that
	// predate these headers do this. For the vendors named in tests it is unconfirmed: their
	// documentation does not mention the headers.
	ForgetsSums bool
	// WantsSum rejects uploads that have neither Content-MD5 nor an x-amz-checksum-* header. Amazon
	// does this in buckets with Object Lock and a default retention period
	// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObject.html, Content-MD5).
	WantsSum bool
	// Encrypted produces ETags that are not MD5s, as Amazon does with SSE-KMS
	// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_Object.html, ETag).
	Encrypted bool
	// Unpacks decompresses objects with Content-Encoding gzip for clients that do not accept gzip.
	// Cloudflare R2 does this, according to
	// https://developers.cloudflare.com/r2/reference/changelog/ and user reports.
	Unpacks bool
	// ChangesEncoding rejects requests whose signature covers Accept-Encoding. Google's front end
	// modifies that header in transit (https://github.com/aws/aws-sdk-go-v2/issues/1816).
	ChangesEncoding bool
	// FirstVersion ignores list-type=2 and responds as ListObjects version 1 does. Ceph did this
	// before release 14 (https://docs.ceph.com/en/latest/releases/nautilus/). Huawei's parallel
	// file systems reject the parameter.
	FirstVersion bool
	// NoUploadList responds to ListMultipartUploads with NoSuchUpload, as "rclone serve s3" does.
	NoUploadList bool
	// KeepsChunked stores "Content-Encoding: aws-chunked" with objects, as old versions of Ceph and
	// other servers did.
	KeepsChunked bool
	// MostParts is the highest part number; 0 means 10,000. Scaleway allows 1,000
	// (https://www.scaleway.com/en/docs/object-storage/api-cli/multipart-uploads/), and so does Swift
	// (max_upload_part_num in swift/common/middleware/s3api/s3api.py of https://github.com/openstack/swift).
	MostParts int
	// FixedPart is the size in bytes that all parts but the last must have; 0 allows any. UCloud US3
	// requires 8 MiB (s3/s3_introduction.md in https://github.com/UCloudDoc-Team/ufile). Its errors are
	// not documented, so their codes and messages are unconfirmed.
	FixedPart int
	// Archives keeps every object in the Archive Access tier of Intelligent-Tiering until it is
	// restored (https://docs.aws.amazon.com/AmazonS3/latest/userguide/restoring-objects.html).
	// Restores complete immediately.
	Archives bool
	// OtherETags gives multipart objects ETags that look like Amazon's but are not derived from the
	// parts' MD5s. The S3 endpoints of Aliyun, Tencent, Qiniu and a dozen others do this
	// (https://github.com/rclone/rclone/tree/v1.75.1/backend/s3/provider, use_multipart_etag).
	OtherETags bool
	// MinIO sends that name in the Server header, and ignores the ETags in a DeleteObjects request, as
	// RELEASE.2025-01-20T14-49-07Z does.
	MinIO bool
}

// Server serves a single bucket under any name. It is safe for concurrent use.
type Server struct {
	fakehttp.Front
	*memory.Bucket
	habits Habits

	restored sync.Map // set of restored keys

	mu      sync.Mutex
	refused map[string]int // rejection counts, by error message
}

// New returns a server whose bucket is empty.
func New(habits Habits) *Server { return &Server{Bucket: memory.NewBucket(), habits: habits} }

// Start starts a server on a free loopback port. The server stops when the test ends.
func Start(t testing.TB, habits Habits) (s *Server, endpoint string) {
	t.Helper()
	s = New(habits)
	return s, fakehttp.Start(t, s)
}

// Refused returns the number of requests that the server's quirks rejected, by error message.
func (s *Server) Refused() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.refused)
}

func (s *Server) count(bad *fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refused == nil {
		s.refused = map[string]int{}
	}
	s.refused[bad.message]++
}

// fault is an error response.
type fault struct {
	status        int
	code, message string
}

// Error implements the error interface.
func (f *fault) Error() string { return f.code + ": " + f.message }

// call holds the state of one request.
type call struct {
	s   *Server
	w   http.ResponseWriter
	r   *http.Request
	q   url.Values
	key string
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Amz-Request-Id", fmt.Sprintf("%016X", s.NextID()))
	w.Header().Set("Date", time.Now().UTC().Format(http.TimeFormat))
	if s.habits.MinIO {
		w.Header().Set("Server", "MinIO")
	}
	if s.Answered(w, r) {
		return
	}
	_, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	c := &call{s: s, w: w, r: r, q: r.URL.Query(), key: key}
	bad := c.habits()
	switch {
	case bad != nil:
		s.count(bad)
	case c.hasExpired():
		bad = &fault{403, "AccessDenied", "Request has expired"}
	default:
		bad = c.serve()
	}
	if bad != nil {
		c.refuse(bad)
	}
}

// hasExpired reports whether the request is presigned, and past its expiry
// (https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-query-string-auth.html).
func (c *call) hasExpired() bool {
	signed, errDate := time.Parse("20060102T150405Z", c.q.Get("X-Amz-Date"))
	lifetime, errExpires := time.ParseDuration(c.q.Get("X-Amz-Expires") + "s")
	return errDate == nil && errExpires == nil && time.Since(signed) > lifetime
}

func (c *call) refuse(f *fault) {
	c.w.Header().Set("Content-Type", "application/xml")
	c.w.WriteHeader(f.status)
	if c.r.Method != http.MethodHead {
		c.write(struct {
			XMLName       xml.Name `xml:"Error"`
			Code, Message string
		}{Code: f.code, Message: f.message})
	}
}

func (c *call) write(doc any) {
	data, err := xml.Marshal(doc)
	if err != nil {
		panic(err) // this package's documents always encode
	}
	_, _ = c.w.Write(append([]byte(xml.Header), data...)) // the client may have disconnected
}

// habits returns a fault if one of the server's quirks rejects the request.
func (c *call) habits() *fault {
	h, own := c.r.Header, c.s.habits
	writes := c.r.Method == http.MethodPut || c.r.Method == http.MethodPost
	signed := h.Get("Authorization")
	mute := own.Mute && writes
	switch {
	case mute && (own.NoConditions && (h.Get("If-None-Match") != "" || h.Get("If-Match") != "") || own.NoSumsTaken && hasSum(h)):
		return &fault{status: 400}
	case own.ChangesEncoding && strings.Contains(signed, "accept-encoding"):
		return &fault{403, "SignatureDoesNotMatch", "Access denied."}
	case own.NoConditions && writes && (h.Get("If-None-Match") != "" || h.Get("If-Match") != ""):
		return &fault{501, "NotImplemented", "A header you provided implies functionality that is not implemented"}
	case own.NoSumsTold && h.Get("X-Amz-Checksum-Mode") != "":
		return &fault{400, "InvalidArgument", "Unsupported header 'x-amz-checksum-mode' received for this API call."}
	case own.Vague && own.NoSumsTaken && writes && hasSum(h):
		return notImplemented()
	case own.NoSumsTaken && writes && hasSum(h):
		return &fault{400, "InvalidArgument", "Unsupported header 'x-amz-checksum-crc64nvme' received for this API call."}
	case own.WantsSum && c.r.Method == http.MethodPut && h.Get("X-Amz-Copy-Source") == "" && h.Get("Content-Md5") == "" && !hasSum(h):
		return &fault{400, "InvalidRequest", "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock parameters"}
	case own.NoUploadList && c.key == "" && c.q.Has("uploads"):
		return &fault{404, "NoSuchUpload", "The specified multipart upload does not exist."}
	}
	return nil
}

func hasSum(h http.Header) bool {
	for name := range h {
		if strings.HasPrefix(name, "X-Amz-Checksum-") && name != "X-Amz-Checksum-Mode" {
			return true
		}
	}
	return false
}

func (c *call) serve() *fault {
	switch method := c.r.Method; {
	case c.isAboutVersions():
		return c.describeVersions()
	case c.key == "" && method == http.MethodGet && c.q.Has("uploads"):
		return c.listUploads()
	case c.key == "" && method == http.MethodGet:
		return c.listObjects()
	case c.key == "" && method == http.MethodPost && c.q.Has("delete"):
		return c.deleteMany()
	case c.key == "":
		return nil
	case method == http.MethodGet && c.q.Has("uploadId"):
		return c.listParts()
	case method == http.MethodGet && (c.q.Has("tagging") || c.q.Has("acl")):
		return notImplemented()
	case method == http.MethodGet, method == http.MethodHead:
		return c.get()
	case method == http.MethodPut && c.q.Has("uploadId"):
		return c.putPart()
	case method == http.MethodPut && c.r.Header.Get("X-Amz-Copy-Source") != "":
		return notImplemented()
	case method == http.MethodPut:
		return c.put()
	case method == http.MethodPost && c.q.Has("restore"):
		return c.restore()
	case method == http.MethodPost && c.q.Has("uploads"):
		return c.createUpload()
	case method == http.MethodPost && c.q.Has("uploadId"):
		return c.completeUpload()
	case method == http.MethodDelete && c.q.Has("uploadId"):
		c.s.Abort(c.key, c.q.Get("uploadId"))
	case method == http.MethodDelete:
		return c.delete()
	default:
		return notImplemented()
	}
	c.w.WriteHeader(http.StatusNoContent)
	return nil
}

// delete deletes an object, subject to the request's If-Match header
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-deletes.html).
func (c *call) delete() *fault {
	if want := c.r.Header.Get("If-Match"); want != "" {
		switch o := c.s.Get(c.key); {
		case o == nil:
			return &fault{404, "NoSuchKey", "The specified key does not exist."}
		case want != "*" && strings.Trim(want, `"`) != o.ETag:
			return &fault{412, "PreconditionFailed", "At least one of the pre-conditions you specified did not hold"}
		}
	}
	c.versioned().DeleteObject()
	return nil
}

// deleteMany deletes up to 1,000 objects, each subject to its ETag
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_DeleteObjects.html).
func (c *call) deleteMany() *fault {
	var doc struct{ Object []struct{ Key, ETag string } }
	body, complete := fakehttp.Body(c.r)
	if !complete || xml.Unmarshal(body, &doc) != nil || len(doc.Object) == 0 || len(doc.Object) > 1000 {
		return &fault{400, "MalformedXML", "The XML you provided was not well-formed or did not validate against our published schema"}
	}
	type failure struct{ Key, Code string }
	var result struct {
		XMLName xml.Name `xml:"DeleteResult"`
		Deleted []fakehttp.XMLKey
		Error   []failure
	}
	for _, named := range doc.Object {
		o := c.s.Get(named.Key)
		if o != nil && named.ETag != "" && !c.s.habits.MinIO && strings.Trim(named.ETag, `"`) != o.ETag {
			result.Error = append(result.Error, failure{named.Key, "PreconditionFailed"})
			continue
		}
		c.s.Delete(named.Key)
		result.Deleted = append(result.Deleted, fakehttp.XMLKey{Key: named.Key})
	}
	c.write(result)
	return nil
}

func notImplemented() *fault {
	return &fault{501, "NotImplemented", "A header you provided implies functionality that is not implemented"}
}
