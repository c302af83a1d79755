// Package oss implements an in-memory Aliyun Object Storage Service (OSS) server for tests. It
// verifies the V1 or V4 signature of every request, in a header or in a presigned URL, and responds
// with the vendor's XML, headers and error codes
// (https://www.alibabacloud.com/help/en/oss/developer-reference/list-of-operations-by-function).
//
// It supports what copying needs: objects, listings, multipart uploads, server-side copies,
// versions, appendable objects and symbolic links. It rejects other requests with NotImplemented.
package oss

import (
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// ExpiredToken is a session token that the server always treats as expired.
const ExpiredToken = "expired-token"

// Options configures a server's account, region and host names.
type Options struct {
	AccessKey, SecretKey string
	Token                string // session token for the access key; "" means none
	Region               string // "" means "cn-hangzhou"
	// Domain is the parent domain of bucket hosts, such as "oss-cn-hangzhou.aliyuncs.com". Requests
	// to an IP address or localhost have the bucket in the path, as in the vendor's SDKs.
	Domain string
	// Bound maps custom domains to bucket names.
	Bound map[string]string
	// Since2025 simulates an account opened on or after 2025-03-20 with buckets in mainland China.
	// Such buckets cannot be accessed through Domain
	// (https://www.alibabacloud.com/help/en/oss/user-guide/0048-00000401).
	Since2025 bool
	Now       func() time.Time // nil means time.Now
}

// Server simulates one region. It is safe for concurrent use.
type Server struct {
	fakehttp.Front
	fakehttp.Keys
	opts    Options
	mu      sync.Mutex
	buckets fakehttp.Buckets[string]
	thawing map[string]thaw // restores, by "bucket/key"
	thaws   time.Duration   // duration of a restore
}

// bucket is a bucket and its region.
type bucket = fakehttp.Bucket[string]

// New returns a server without buckets.
func New(opts Options) *Server {
	if opts.Region == "" {
		opts.Region = "cn-hangzhou"
	}
	if opts.Now == nil {
		opts.Now = time.Now
	}
	s := &Server{opts: opts, thawing: map[string]thaw{}}
	s.SetKeys(opts.AccessKey, opts.SecretKey, opts.Token)
	return s
}

// Start starts a server with a test account on a free loopback port. The server stops when the test
// ends.
func Start(t testing.TB) (server *Server, opts Options, url string) {
	t.Helper()
	opts = Options{AccessKey: "LTAItest", SecretKey: "secret-of-the-test", Region: "cn-hangzhou"}
	server = New(opts)
	return server, opts, fakehttp.Start(t, server)
}

// NewBucket returns the named bucket, creating it in the server's region if necessary.
func (s *Server) NewBucket(name string) *memory.Bucket { return s.NewBucketIn(name, s.opts.Region) }

// NewBucketIn creates an empty bucket in a region. For a bucket in another region, the server only
// reports the correct endpoint.
func (s *Server) NewBucketIn(name, region string) *memory.Bucket {
	return s.buckets.Make(name, region)
}

// target is the bucket and key that a request addresses.
type target struct {
	bucket, key string
	public      bool // the request used one of the vendor's public domains
}

// targetOf extracts the bucket and key from a request's host and path.
func (s *Server) targetOf(r *http.Request) (target, *fault) {
	host := fakehttp.Host(r.Host)
	path := strings.TrimPrefix(r.URL.Path, "/")
	if name := s.opts.Bound[host]; name != "" {
		return target{bucket: name, key: path}, nil
	}
	// https://www.alibabacloud.com/help/en/oss/user-guide/regions-and-endpoints
	inside := strings.Replace(s.opts.Domain, vendorDomain, "-internal"+vendorDomain, 1)
	for _, domain := range []string{s.opts.Domain, inside} {
		if name, ok := strings.CutSuffix(host, "."+domain); ok && domain != "" {
			return target{name, path, domain == s.opts.Domain}, nil
		}
	}
	if net.ParseIP(host) == nil && host != "localhost" {
		return target{}, &fault{403, "SecondLevelDomainForbidden", "The bucket you are attempting to access must be addressed using OSS third level domain.", "0016-00000902", ""}
	}
	name, key, _ := strings.Cut(path, "/")
	return target{bucket: name, key: key}, nil
}

// vendorDomain is the suffix of the vendor's host names.
const vendorDomain = ".aliyuncs.com"

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Server", "AliyunOSS")
	h.Set("Date", s.opts.Now().UTC().Format(http.TimeFormat))
	h.Set("X-Oss-Request-Id", fmt.Sprintf("6720%020X", s.NextID()))
	if s.Answered(w, r) {
		return
	}
	if bad := s.serve(w, r); bad != nil {
		s.refuse(w, r, bad)
	}
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) *fault {
	t, bad := s.targetOf(r)
	if bad == nil {
		bad = s.authenticate(r, t)
	}
	if bad != nil {
		return bad
	}
	if t.bucket == "" && r.Method == http.MethodGet {
		return s.listBuckets(w, r)
	}
	if t.bucket == "" {
		return notImplemented(r)
	}
	if t.public && s.opts.Since2025 {
		// The code, status and EC come from the page cited at Options.Since2025. The message is
		// unconfirmed.
		return &fault{400, "PublicEndpointForbidden", "Data API operations are not allowed using the OSS public endpoint, please use CNAME instead.", "0048-00000401", ""}
	}
	if t.key == "" && r.Method == http.MethodPut && r.URL.RawQuery == "" {
		s.NewBucket(t.bucket)
		return nil
	}
	b, bad := s.find(t.bucket)
	if bad != nil {
		return bad
	}
	c := &call{s: s, public: t.public, Call: fakehttp.Call[*fault]{
		Dialect: dialect, W: w, R: r, Query: r.URL.Query(), Bucket: b.Bucket, BucketName: t.bucket, Key: t.key, Now: s.opts.Now,
	}}
	if t.key == "" {
		return c.onBucket()
	}
	return c.onObject()
}

// find returns the named bucket, or a fault if it is not accessible. The error for a bucket in
// another region is from https://www.alibabacloud.com/help/en/oss/support/http-status-code-403.
func (s *Server) find(name string) (*bucket, *fault) {
	b := s.buckets.Find(name)
	switch {
	case b == nil:
		return nil, &fault{404, "NoSuchBucket", "The specified bucket does not exist.", "0015-00000101", ""}
	case b.Kind != s.opts.Region:
		return nil, &fault{403, "AccessDenied", "The bucket you are attempting to access must be addressed using the specified endpoint. " +
			"Please send all future requests to this endpoint.", "0003-00001403", "oss-" + b.Kind + ".aliyuncs.com"}
	}
	return b, nil
}

// call holds the state of one request.
type call struct {
	fakehttp.Call[*fault]
	s *Server
	// public is set if the request used one of the vendor's public domains.
	public bool
}

func (c *call) onBucket() *fault {
	switch {
	case c.Query.Has("versioning"):
		return c.versioning()
	case c.R.Method == http.MethodGet && c.Query.Has("versions"):
		return c.listVersions()
	case c.R.Method == http.MethodGet && c.Query.Has("uploads"):
		return c.listUploads()
	case c.R.Method == http.MethodGet && (c.Query.Get("list-type") == "2" || !c.Query.Has("list-type")):
		return c.listObjects()
	case c.R.Method == http.MethodPost && c.Query.Has("delete"):
		return c.deleteMany()
	}
	return notImplemented(c.R)
}

func (c *call) onObject() *fault {
	if bad := checkKey(c.Key); bad != nil {
		return bad
	}
	if bad := c.CheckVersion(); bad != nil {
		return bad
	}
	return fakehttp.ObjectRoutes[*fault]{
		CopySource: dialect.CopySource, Get: c.get, Put: c.put, Copy: c.copyObject, Delete: c.delete, Restore: c.restore,
		CreateUpload: c.createUpload, PutPart: c.putPart, ListParts: c.listParts, Complete: c.complete,
		Abort:   c.Abort, // https://www.alibabacloud.com/help/en/oss/developer-reference/abortmultipartupload
		GetTags: c.getTags, GetACL: c.getACL, PutACL: c.putACL, GetLink: c.getLink, PutLink: c.putLink, Append: c.append,
	}.Serve(c.R, c.Query, notImplemented)
}

// checkKey rejects the keys that the real service rejects
// (https://www.alibabacloud.com/help/en/oss/user-guide/object-naming-conventions).
func checkKey(key string) *fault {
	if len(key) > 1023 || strings.HasPrefix(key, "/") || strings.HasPrefix(key, `\`) {
		return &fault{400, "InvalidObjectName", "The specified object is not valid.", "0003-00000301", ""}
	}
	return nil
}

// fault is an error response.
type fault struct {
	status                      int
	code, message, ec, endpoint string
}

// Error implements the error interface, so that a precondition check can return a fault.
func (f *fault) Error() string { return f.code }

func notImplemented(r *http.Request) *fault {
	return &fault{501, "NotImplemented", "This test server does not know " + r.Method + " " + r.URL.RequestURI(), "0001-00000001", ""}
}

func malformed(why string) *fault {
	return &fault{400, "MalformedXML", "The XML you provided was not well-formed: " + why, "0001-00000002", ""}
}

// refuse writes an error response in the OSS format. A response to HEAD has no body, so it carries
// the error in a header.
func (s *Server) refuse(w http.ResponseWriter, r *http.Request, f *fault) {
	type doc struct {
		XMLName   xml.Name `xml:"Error"`
		Code      string
		Message   string
		RequestId string //nolint:revive // the name of the element
		HostId    string //nolint:revive // the name of the element
		Endpoint  string `xml:",omitempty"`
		EC        string
	}
	id := w.Header().Get("X-Oss-Request-Id")
	body, err := xml.Marshal(doc{Code: f.code, Message: f.message, RequestId: id, HostId: r.Host, Endpoint: f.endpoint, EC: f.ec})
	if err != nil {
		panic(err) // these values always encode
	}
	body = append([]byte(xml.Header), body...)
	w.Header().Set("X-Oss-Ec", f.ec)
	w.Header().Set("Content-Type", "application/xml")
	if r.Method == http.MethodHead {
		w.Header().Set("X-Oss-Err", base64.StdEncoding.EncodeToString(body))
		w.WriteHeader(f.status)
		return
	}
	w.WriteHeader(f.status)
	_, _ = w.Write(body) // the client may have disconnected
}

// answer writes doc as an XML response.
func (c *call) answer(doc any) *fault {
	body, err := xml.Marshal(doc)
	if err != nil {
		return &fault{500, "InternalError", err.Error(), "0001-00000003", ""}
	}
	c.W.Header().Set("Content-Type", "application/xml")
	_, _ = c.W.Write(append([]byte(xml.Header), body...)) // the client may have disconnected
	return nil
}
