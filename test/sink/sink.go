// Package sink implements an S3 server for measuring clients at a scale that no real store on the
// same machine could sustain. It hashes uploads and discards their content. It keeps each object's
// key, size, ETag, checksums and metadata, so HEAD requests and listings are accurate.
//
// It also serves read-only synthetic buckets. For example, "syn1000000-4096" holds a million
// objects of 4,096 bytes, with keys starting at "k000000000". Their ETag is the MD5 of their
// content. A third number is a part size: the objects of "syn2-1073741824-8388608" have the ETag of
// a multipart upload with parts of 8 MiB. In "synzipf2000-500000000", sizes vary; see ZipfSize.
// Any other bucket is created on first use.
//
// Requests must be signed, but the signatures are not verified. The server does verify Content-MD5,
// the CRC32, CRC32C and CRC64NVME checksums, and the preconditions of reads and writes.
package sink

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/test/s3op"
)

// Options configures a Server. With the zero value, the server discards content and responds
// without delay.
type Options struct {
	Latency time.Duration    // delay before each response
	Keep    int64            // maximum bytes of content to keep in memory for reads; 0 keeps none
	Now     func() time.Time // nil means time.Now
	Order   Order            // order of listings; nil means byte order
	// MD5Only makes the server ignore all checksums other than MD5, as many S3 dialects do.
	MD5Only bool
	// MinIO makes the server call itself MinIO, keep the tags of single uploads, and add tags and
	// metadata to the listings that ask for them.
	MinIO bool
	// Numbered is the number of results of SyntheticKey that a bucket stores compactly. Stats, Received
	// and saved states omit them, and a listing that can include them omits all other keys.
	Numbered int64
	// SyntheticLater is added to the time of the synthetic objects, so that they look like copies.
	SyntheticLater time.Duration
	// Content, if set, serves reads of objects whose content was discarded. It writes n bytes of the
	// object, starting at offset from, and returns the number of bytes written.
	Content func(w io.Writer, key string, from, n int64) int64
}

// Server handles path-style S3 requests. It is safe for concurrent use.
type Server struct {
	opts Options
	syn  synthetic
	kept atomic.Int64 // bytes of content held
	// buffers holds the buffers for reading bodies. At thousands of requests per second, allocating
	// them would dominate the server's work.
	buffers sync.Pool
	count   counters

	mu      sync.Mutex
	buckets map[string]*bucket
	uploads map[string]*upload
	lastID  uint64
}

// New returns an empty server.
func New(opts Options) *Server {
	if opts.Now == nil {
		opts.Now = time.Now
	}
	s := &Server{opts: opts, buckets: map[string]*bucket{}, uploads: map[string]*upload{}}
	s.syn.later = opts.SyntheticLater
	s.buffers.New = func() any { b := make([]byte, 128<<10); return &b }
	return s
}

// Stats holds a server's cumulative counters and its current number of objects and uploads.
type Stats struct {
	Requests map[string]int64 `json:"requests"`  // by S3 operation name
	BytesIn  int64            `json:"bytes_in"`  // content bytes received
	BytesOut int64            `json:"bytes_out"` // content bytes sent
	Refused  int64            `json:"refused"`   // error responses, except 304, 404 and 412
	Objects  int64            `json:"objects"`
	Uploads  int64            `json:"uploads"` // open multipart uploads
}

type counters struct {
	requests          [s3op.Count]atomic.Int64
	in, out, refusals atomic.Int64
}

// Stats returns the counters.
func (s *Server) Stats() Stats {
	st := Stats{
		Requests: map[string]int64{}, BytesIn: s.count.in.Load(), BytesOut: s.count.out.Load(),
		Refused: s.count.refusals.Load(),
	}
	for o := range s3op.Count {
		if n := s.count.requests[o].Load(); n > 0 {
			st.Requests[o.String()] = n
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	st.Uploads = int64(len(s.uploads))
	for _, b := range s.buckets {
		st.Objects += int64(len(b.objects))
	}
	return st
}

// Part describes the content of one upload request.
type Part struct {
	Size int64
	MD5  string // in hex
}

// Received returns the parts of every object in a bucket, by key, so that a caller can check content
// that was discarded. An object that was uploaded in one request has one part.
func (s *Server) Received(bucket string) map[string][]Part {
	s.mu.Lock()
	defer s.mu.Unlock()
	received := map[string][]Part{}
	for key, o := range s.bucketOf(bucket).objects {
		received[key] = o.layout()
	}
	return received
}

// request is a parsed S3 request.
type request struct {
	*http.Request
	op          s3op.Operation
	bucket, key string
	query       url.Values
}

// ServeHTTP handles an S3 request. GET /-/stats returns the counters as JSON.
func (s *Server) ServeHTTP(w http.ResponseWriter, hr *http.Request) {
	if hr.URL.Path == "/-/stats" {
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(s.Stats())
		return
	}
	if s.opts.Latency > 0 {
		time.Sleep(s.opts.Latency)
	}
	if s.opts.MinIO {
		w.Header().Set("Server", "MinIO")
	}
	q := s3op.Parse(hr)
	r := &request{Request: hr, op: q.Op, bucket: q.Bucket, key: q.Key, query: q.Query}
	s.count.requests[r.op].Add(1)
	if !strings.HasPrefix(hr.Header.Get("Authorization"), "AWS4-HMAC-SHA256 ") && !r.query.Has("X-Amz-Signature") {
		s.refuse(w, errAccessDenied)
		return
	}
	if err := s.serve(w, r); err != nil {
		s.refuse(w, err)
	}
}

func (s *Server) serve(w http.ResponseWriter, r *request) *apiError {
	switch r.op {
	case s3op.PutObject:
		return s.putObject(w, r)
	case s3op.GetObject, s3op.HeadObject:
		return s.getObject(w, r)
	case s3op.DeleteObject:
		return s.deleteObject(w, r)
	case s3op.CopyObject:
		return s.copyObject(w, r)
	case s3op.ListObjects:
		return s.listObjects(w, r)
	case s3op.HeadBucket:
		return nil
	case s3op.CreateMultipartUpload:
		return s.createUpload(w, r)
	case s3op.UploadPart:
		return s.uploadPart(w, r)
	case s3op.ListParts:
		return s.listParts(w, r)
	case s3op.ListMultipartUploads:
		return s.listUploads(w, r)
	case s3op.CompleteMultipartUpload:
		return s.completeUpload(w, r)
	case s3op.AbortMultipartUpload:
		return s.abortUpload(w, r)
	}
	return s.other(w, r)
}

// other handles the few bucket-level requests that clients make incidentally.
func (s *Server) other(w http.ResponseWriter, r *request) *apiError {
	switch {
	case r.Method == http.MethodGet && r.bucket == "":
		s.answer(w, "<ListAllMyBucketsResult><Owner><ID>sink</ID></Owner><Buckets></Buckets></ListAllMyBucketsResult>")
	case r.Method == http.MethodGet && r.key == "" && r.query.Has("location"):
		s.answer(w, "<LocationConstraint></LocationConstraint>")
	case r.Method == http.MethodGet && r.key == "" && r.query.Has("versioning"):
		s.answer(w, "<VersioningConfiguration></VersioningConfiguration>")
	case r.Method == http.MethodGet && r.key != "" && r.query.Has("tagging") && s.opts.MinIO:
		return s.getTags(w, r)
	case r.Method == http.MethodPut && r.key == "":
		return nil
	default:
		return errNotImplemented
	}
	return nil
}

// apiError is an S3 error response.
type apiError struct {
	status        int
	code, message string
}

var (
	errAccessDenied       = &apiError{http.StatusForbidden, "AccessDenied", "The request is not signed."}
	errNotImplemented     = &apiError{http.StatusNotImplemented, "NotImplemented", "This server does not know the request."}
	errNoSuchKey          = &apiError{http.StatusNotFound, "NoSuchKey", "The key does not exist."}
	errNoSuchUpload       = &apiError{http.StatusNotFound, "NoSuchUpload", "The upload does not exist."}
	errPrecondition       = &apiError{http.StatusPreconditionFailed, "PreconditionFailed", "A condition does not hold."}
	errNotModified        = &apiError{http.StatusNotModified, "NotModified", ""}
	errInvalidRange       = &apiError{http.StatusRequestedRangeNotSatisfiable, "InvalidRange", "The range is not satisfiable."}
	errIncompleteBody     = &apiError{http.StatusBadRequest, "IncompleteBody", "The body ended early."}
	errBadDigest          = &apiError{http.StatusBadRequest, "BadDigest", "The content does not match the checksum sent."}
	errInvalidDigest      = &apiError{http.StatusBadRequest, "InvalidDigest", "The checksum is malformed."}
	errEntityTooLarge     = &apiError{http.StatusBadRequest, "EntityTooLarge", "The object is too large."}
	errEntityTooSmall     = &apiError{http.StatusBadRequest, "EntityTooSmall", "A part but the last is too small."}
	errInvalidPart        = &apiError{http.StatusBadRequest, "InvalidPart", "A part was not found or its ETag differs."}
	errInvalidPartOrder   = &apiError{http.StatusBadRequest, "InvalidPartOrder", "The parts are not in ascending order."}
	errInvalidArgument    = &apiError{http.StatusBadRequest, "InvalidArgument", "An argument is out of its range."}
	errMalformedXML       = &apiError{http.StatusBadRequest, "MalformedXML", "The XML is malformed."}
	errMethodNotAllowed   = &apiError{http.StatusMethodNotAllowed, "MethodNotAllowed", "A synthetic bucket is for reading."}
	errNotKept            = &apiError{http.StatusNotImplemented, "NotImplemented", "The content was not kept."}
	errInsufficientMemory = &apiError{http.StatusInsufficientStorage, "InsufficientStorage", "No more content can be kept."}
)

func (s *Server) refuse(w http.ResponseWriter, e *apiError) {
	switch e.status {
	case http.StatusNotFound, http.StatusPreconditionFailed, http.StatusNotModified:
	default:
		s.count.refusals.Add(1)
	}
	if e.status == http.StatusNotModified {
		w.WriteHeader(e.status)
		return
	}
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(e.status)
	fmt.Fprintf(w, "%s<Error><Code>%s</Code><Message>%s</Message></Error>", xmlHeader, e.code, e.message)
}

const xmlHeader = `<?xml version="1.0" encoding="UTF-8"?>` + "\n"

// answer writes an XML document with status 200.
func (s *Server) answer(w http.ResponseWriter, document string) {
	var b bytes.Buffer
	b.WriteString(xmlHeader)
	b.WriteString(document)
	w.Header().Set("Content-Type", "application/xml")
	w.Header().Set("Content-Length", strconv.Itoa(b.Len()))
	w.Write(b.Bytes())
}
