// Package cos implements an in-memory Tencent Cloud Object Storage (COS) server for tests. It
// verifies the signature of every request, in a header or in a presigned URL, and responds with the
// vendor's XML, headers and error codes (https://www.tencentcloud.com/document/product/436/10111).
//
// It supports what copying needs: objects, listings, multipart uploads, server-side copies, tags,
// ACLs, versions, storage classes, restores and symbolic links. It rejects other requests with
// NotImplemented. It is stricter than the real service in one respect: the signature must cover the
// host, all query parameters and all x-cos- headers, as it does in the vendor's SDKs.
package cos

import (
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// ExpiredToken is a session token that the server always treats as expired.
const ExpiredToken = "expired-token"

// Options configures a server's account, region and host names.
type Options struct {
	AccessKey, SecretKey string // SecretId and SecretKey, as the vendor calls them
	Token                string // session token for the access key; "" means none
	Region               string // "" means "ap-guangzhou"
	// Domain is the parent domain of bucket hosts. If it is empty, the vendor's domains for the
	// region are used. Requests to an IP address or localhost have the bucket in the path, unless
	// the host is in Bound.
	Domain string
	// Bound maps custom host names, without a port, to bucket names.
	Bound map[string]string
	Now   func() time.Time // nil means time.Now
}

// Server simulates one region. It is safe for concurrent use.
type Server struct {
	fakehttp.Front
	fakehttp.Keys
	opts    Options
	buckets fakehttp.Buckets[Kind]
}

// bucket is a bucket and its configuration.
type bucket = fakehttp.Bucket[Kind]

// Kind is the configuration of a bucket.
type Kind struct {
	Foreign   bool // owned by another account, which denies all access
	Versioned bool // starts with versioning enabled
	ManyZones bool // multi-zone; accepts only the MAZ_ storage classes
	// Since2024 marks a bucket created on or after 2024-01-01. Through the vendor's domains, such a
	// bucket serves every object as an attachment and refuses to serve app packages. It also
	// rejects path-style requests (https://www.tencentcloud.com/document/product/436/57456).
	Since2024 bool
}

// New returns a server without buckets.
func New(opts Options) *Server {
	if opts.Region == "" {
		opts.Region = "ap-guangzhou"
	}
	if opts.Now == nil {
		opts.Now = time.Now
	}
	s := &Server{opts: opts}
	s.SetKeys(opts.AccessKey, opts.SecretKey, opts.Token)
	return s
}

// Start starts a server with a test account on a free loopback port. The server stops when the test
// ends.
func Start(t testing.TB) (server *Server, opts Options, url string) {
	t.Helper()
	opts = Options{AccessKey: "AKIDtest", SecretKey: "secret-of-the-test", Region: "ap-guangzhou"}
	server = New(opts)
	return server, opts, fakehttp.Start(t, server)
}

// NewBucket returns the named bucket, creating it with the default configuration if necessary.
func (s *Server) NewBucket(name string) *memory.Bucket { return s.NewBucketOf(name, Kind{}) }

// NewBucketOf returns the named bucket, creating it with the given configuration if necessary.
func (s *Server) NewBucketOf(name string, kind Kind) *memory.Bucket {
	b := s.buckets.Make(name, kind)
	if kind.Versioned {
		b.SetVersioning(memory.Enabled)
	}
	return b
}

// target is the bucket and key that a request addresses.
type target struct {
	bucket, key string
	public      bool // the request used one of the vendor's public domains
	inPath      bool // the request is path-style
}

// targetOf extracts the bucket and key from a request's host and path.
func (s *Server) targetOf(host string, u *url.URL) (target, *fault) {
	path, bad := mergedPath(u)
	if bad != nil {
		return target{}, bad
	}
	host = fakehttp.Host(host)
	if name := s.opts.Bound[host]; name != "" {
		return target{bucket: name, key: path}, nil
	}
	for _, domain := range s.domains() {
		if name, ok := strings.CutSuffix(host, "."+domain); ok {
			return target{bucket: name, key: path, public: true}, nil
		}
	}
	if net.ParseIP(strings.Trim(host, "[]")) == nil && host != "localhost" {
		return target{}, noSuchBucket() // the host belongs to no bucket in this region
	}
	name, key, _ := strings.Cut(path, "/")
	return target{bucket: name, key: key, inPath: true}, nil
}

// domains returns the parent domains of bucket hosts in the server's region.
func (s *Server) domains() []string {
	if s.opts.Domain != "" {
		return []string{s.opts.Domain}
	}
	r := s.opts.Region
	return []string{
		"cos." + r + ".myqcloud.com", "cos." + r + ".tencentcos.cn", "cos-internal." + r + ".tencentcos.cn",
		"cos.accelerate.myqcloud.com", "cos-internal.accelerate.tencentcos.cn",
	}
}

// mergedPath resolves the "." and ".." segments of a path and decodes it, as the real service does.
// Encoded slashes do not separate segments.
func mergedPath(u *url.URL) (string, *fault) {
	var kept []string
	segments := strings.Split(strings.TrimPrefix(u.EscapedPath(), "/"), "/")
	for i, segment := range segments {
		plain, err := url.PathUnescape(segment)
		if err != nil {
			return "", &fault{400, "InvalidURI", "Could not parse the specified URI."}
		}
		last := i == len(segments)-1
		switch {
		case plain == ".." && len(kept) > 0:
			kept = kept[:len(kept)-1]
		case plain == "." || plain == "..":
		default:
			kept = append(kept, plain)
			continue
		}
		if last {
			kept = append(kept, "")
		}
	}
	return strings.Join(kept, "/"), nil
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Server", "tencent-cos")
	h.Set("Date", s.opts.Now().UTC().Format(http.TimeFormat))
	h.Set("X-Cos-Request-Id", base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "6720_%012d", s.NextID())))
	if s.Answered(w, r) {
		return
	}
	if bad := s.serve(w, r); bad != nil {
		s.refuse(w, r, bad)
	}
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) *fault {
	if bad := s.authenticate(r); bad != nil {
		return bad
	}
	if fakehttp.Host(r.Host) == "service.cos.myqcloud.com" && r.URL.Path == "/" && r.Method == http.MethodGet {
		return s.listBuckets(w, r)
	}
	t, bad := s.targetOf(r.Host, r.URL)
	if bad != nil {
		return bad
	}
	if t.bucket == "" && r.Method == http.MethodGet {
		return s.listBuckets(w, r)
	}
	if t.bucket == "" {
		return notImplemented(r)
	}
	// PUT Bucket, as sent by BucketService.Put in bucket.go of the vendor's Go SDK.
	if t.key == "" && r.Method == http.MethodPut && r.URL.RawQuery == "" && s.buckets.Find(t.bucket) == nil {
		s.NewBucket(t.bucket)
		return nil
	}
	b, bad := s.find(t.bucket)
	if bad != nil {
		return bad
	}
	if t.inPath && b.Kind.Since2024 {
		// https://cloud.tencent.com/document/product/436/102489
		return &fault{403, "PathStyleDomainForbidden", "The bucket you are attempting to access must be addressed using COS virtual-styled domain."}
	}
	c := &call{s: s, b: b, public: t.public, Call: fakehttp.Call[*fault]{
		Dialect: dialect, W: w, R: r, Query: queryOf(r.URL), Bucket: b.Bucket, BucketName: t.bucket, Key: t.key, Now: s.opts.Now,
	}}
	if t.key == "" {
		return c.onBucket()
	}
	return c.onObject()
}

func noSuchBucket() *fault {
	return &fault{404, "NoSuchBucket", "The specified bucket does not exist."}
}

// find returns the named bucket, or a fault if it is not accessible.
func (s *Server) find(name string) (*bucket, *fault) {
	b := s.buckets.Find(name)
	switch {
	case b == nil:
		return nil, noSuchBucket()
	case b.Kind.Foreign:
		return nil, &fault{403, "AccessDenied", "Access Denied."}
	}
	return b, nil
}

// call holds the state of one request.
type call struct {
	fakehttp.Call[*fault]
	s *Server
	b *bucket
	// public is set if the request used one of the vendor's public domains.
	public bool
}

func (c *call) onBucket() *fault {
	c.W.Header().Set("X-Cos-Bucket-Region", c.s.opts.Region)
	switch {
	case c.R.Method == http.MethodHead:
		return nil
	case c.Query.Has("versioning"):
		return c.versioning()
	case c.R.Method == http.MethodGet && c.Query.Has("versions"):
		return c.listVersions()
	case c.R.Method == http.MethodGet && c.Query.Has("uploads"):
		return c.listUploads()
	case c.R.Method == http.MethodGet && c.Query.Has("encryption"):
		return &fault{404, "NoSuchEncryptionConfiguration", "The specified bucket does not have an encryption configuration."}
	case c.R.Method == http.MethodGet && !c.Query.Has("acl") && !c.Query.Has("list-type"):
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
		Abort:   c.Abort, // https://www.tencentcloud.com/document/product/436/7740
		GetTags: c.getTags, GetACL: c.getACL, GetLink: c.getLink, PutLink: c.putLink, PutTags: c.putTags, PutACL: c.putACL,
	}.Serve(c.R, c.Query, notImplemented)
}

// checkKey rejects the keys that the real service rejects
// (https://www.tencentcloud.com/document/product/436/13324).
func checkKey(key string) *fault {
	switch {
	case len(key) > 850:
		return &fault{400, "KeyTooLong", "The specified key is too long."}
	case strings.HasPrefix(key, "/"), strings.HasPrefix(key, `\`), strings.ContainsAny(key, "\x18\x19\x1a\x1b"):
		return &fault{400, "InvalidObjectName", "The specified object name is invalid."}
	}
	return nil
}

// fault is an error response.
type fault struct {
	status        int
	code, message string
}

// Error implements the error interface, so that a precondition check can return a fault.
func (f *fault) Error() string { return f.code }

func notImplemented(r *http.Request) *fault {
	return &fault{501, "NotImplemented", "This test server does not know " + r.Method + " " + r.URL.RequestURI()}
}

func malformed(why string) *fault {
	return &fault{400, "MalformedXML", "The XML you provided was not well-formed: " + why}
}

// refuse writes an error response in the COS format
// (https://www.tencentcloud.com/document/product/436/7730). A response to HEAD has no body.
func (s *Server) refuse(w http.ResponseWriter, r *http.Request, f *fault) {
	type doc struct {
		XMLName                 xml.Name `xml:"Error"`
		Code, Message, Resource string
		RequestId, TraceId      string //nolint:revive // names of elements
	}
	id := w.Header().Get("X-Cos-Request-Id")
	trace := base64.StdEncoding.EncodeToString([]byte("trace of " + id))
	body, err := xml.Marshal(doc{Code: f.code, Message: f.message, Resource: r.Host + r.URL.Path, RequestId: id, TraceId: trace})
	if err != nil {
		panic(err) // these values always encode
	}
	w.Header().Set("X-Cos-Trace-Id", trace)
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(f.status)
	if r.Method != http.MethodHead && f.status != http.StatusNotModified {
		// the client may have disconnected
		_, _ = w.Write(append([]byte("<?xml version='1.0' encoding='utf-8' ?>\n"), body...))
	}
}

// answer writes doc as an XML response.
func (c *call) answer(doc any) *fault {
	body, err := xml.Marshal(doc)
	if err != nil {
		return &fault{500, "InternalError", err.Error()}
	}
	c.W.Header().Set("Content-Type", "application/xml")
	_, _ = c.W.Write(append([]byte(xml.Header), body...)) // the client may have disconnected
	return nil
}
