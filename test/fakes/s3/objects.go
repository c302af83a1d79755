package s3

import (
	"bytes"
	"compress/gzip"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/minio/crc64nvme"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// body reads the request body and verifies any checksums sent with it.
func (c *call) body() ([]byte, *fault) {
	data, ok := fakehttp.Body(c.r)
	if !ok {
		return nil, &fault{400, "IncompleteBody", "You did not provide the number of bytes specified by the Content-Length HTTP header."}
	}
	sum := md5.Sum(data)
	if want := c.r.Header.Get("Content-Md5"); want != "" && want != base64.StdEncoding.EncodeToString(sum[:]) {
		return nil, &fault{400, "BadDigest", "The Content-MD5 you specified did not match what we received."}
	}
	if want := c.r.Header.Get("X-Amz-Checksum-Crc64nvme"); want != "" && want != crc64Of(data) {
		return nil, &fault{400, "BadDigest", "The CRC64NVME you specified did not match what we received."}
	}
	return data, nil
}

func crc64Of(data []byte) string {
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint64(nil, crc64nvme.Checksum(data)))
}

// ETag returns the ETag for data. It is the MD5, unless the server simulates encryption, in which
// case it differs from server to server.
func (s *Server) ETag(data []byte) string {
	if s.habits.Encrypted {
		data = append(fmt.Appendf(nil, "encrypted by %p ", s), data...)
	}
	sum := md5.Sum(data)
	return hex.EncodeToString(sum[:])
}

// kept returns the request headers to store with the object.
func (c *call) kept() http.Header {
	kept := fakehttp.ContentHeaders(c.r.Header)
	for name, values := range c.r.Header {
		if strings.HasPrefix(name, "X-Amz-Meta-") {
			kept[name] = values
		}
	}
	if c.s.habits.KeepsChunked {
		kept.Set("Content-Encoding", strings.Trim(kept.Get("Content-Encoding")+",aws-chunked", ","))
	}
	return kept
}

// allow checks a write's preconditions against the current object.
func (c *call) allow(now *memory.Object) error {
	match := strings.Trim(c.r.Header.Get("If-Match"), `"`)
	if c.r.Header.Get("If-None-Match") == "*" && now != nil || match != "" && (now == nil || now.ETag != match) {
		return &fault{412, "PreconditionFailed", "At least one of the pre-conditions you specified did not hold"}
	}
	return nil
}

func (c *call) put() *fault {
	data, bad := c.body()
	if bad != nil {
		return bad
	}
	o := &memory.Object{Key: c.key, Data: data, ETag: c.s.ETag(data), Header: c.kept(), Modified: time.Now()}
	if bad := c.versioned().Store(o, c.allow); bad != nil {
		return bad
	}
	c.acknowledge(o.ETag, data)
	return nil
}

// acknowledge sets the response headers for a successful write.
func (c *call) acknowledge(etag string, data []byte) {
	h := c.w.Header()
	h.Set("Etag", `"`+etag+`"`)
	c.encryption()
	if c.r.Header.Get("X-Amz-Checksum-Crc64nvme") != "" && !c.s.habits.ForgetsSums {
		h.Set("X-Amz-Checksum-Crc64nvme", crc64Of(data))
	}
}

func (c *call) encryption() {
	if c.s.habits.Encrypted {
		c.w.Header().Set("X-Amz-Server-Side-Encryption", "aws:kms")
	}
}

func (c *call) get() *fault {
	v := c.versioned()
	if bad := v.CheckVersion(); bad != nil {
		return bad
	}
	o := v.Object()
	if o == nil {
		return &fault{404, "NoSuchKey", "The specified key does not exist."}
	}
	v.ReportVersion(o)
	if status := fakehttp.ReadStatus(c.r.Header, o); status != http.StatusOK {
		return &fault{status, "PreconditionFailed", "At least one of the pre-conditions you specified did not hold"}
	}
	h := c.w.Header()
	for name, values := range o.Header {
		h[name] = values
	}
	h.Set("Etag", `"`+o.ETag+`"`)
	h.Set("Last-Modified", o.Modified.UTC().Format(http.TimeFormat))
	c.encryption()
	if _, restored := c.s.restored.Load(c.key); c.s.habits.Archives && !restored {
		h.Set("X-Amz-Storage-Class", "INTELLIGENT_TIERING")
		h.Set("X-Amz-Archive-Status", "ARCHIVE_ACCESS")
		if c.r.Method == http.MethodGet {
			return &fault{403, "InvalidObjectState", "The operation is not valid for the object's access tier"}
		}
	}
	if c.s.habits.Unpacks && o.Header.Get("Content-Encoding") == "gzip" && !strings.Contains(c.r.Header.Get("Accept-Encoding"), "gzip") {
		return c.unpacked(o)
	}
	from, to, status := fakehttp.Range(c.r.Header.Get("Range"), int64(len(o.Data)))
	if status == http.StatusRequestedRangeNotSatisfiable {
		return &fault{status, "InvalidRange", "The requested range is not satisfiable"}
	}
	fakehttp.Give(c.w, c.r, o.Data, from, to, status)
	return nil
}

// restore restores an object from the Archive Access tier.
func (c *call) restore() *fault {
	data, bad := c.body()
	switch {
	case bad != nil:
		return bad
	case c.s.Get(c.key) == nil:
		return &fault{404, "NoSuchKey", "The specified key does not exist."}
	case !c.s.habits.Archives:
		return notImplemented()
	case bytes.Contains(data, []byte("<Days>")):
		bad := &fault{400, "InvalidArgument", "INTELLIGENT_TIERING objects are not subject to restore expiry. Do not specify Days when restoring this object"}
		c.s.count(bad)
		return bad
	}
	c.s.restored.Store(c.key, true)
	c.w.WriteHeader(http.StatusAccepted)
	return nil
}

// unpacked responds with the object's decompressed content, without a Content-Length.
func (c *call) unpacked(o *memory.Object) *fault {
	z, err := gzip.NewReader(bytes.NewReader(o.Data))
	if err != nil {
		return &fault{500, "InternalError", err.Error()}
	}
	c.w.Header().Del("Content-Encoding")
	c.w.Header().Set("Etag", `W/"`+o.ETag+`"`)
	c.w.WriteHeader(http.StatusOK)
	_ = http.NewResponseController(c.w).Flush() // prevents a Content-Length header
	if c.r.Method == http.MethodGet {
		_, _ = io.Copy(c.w, z)
	}
	return nil
}

// entry is an object in a listing.
type entry struct {
	Key, LastModified, ETag, Size, StorageClass string
}

func (c *call) listObjects() *fault {
	most := 1000
	if n, err := strconv.Atoi(c.q.Get("max-keys")); err == nil {
		most = min(n, most)
	}
	second := c.q.Get("list-type") == "2" && !c.s.habits.FirstVersion
	after := c.q.Get("marker")
	if second {
		after = c.q.Get("start-after")
		if token := c.q.Get("continuation-token"); token != "" {
			after = strings.TrimPrefix(token, "token-")
		}
	}
	objects, more := c.s.List(c.q.Get("prefix"), after, most)
	var answer struct {
		XMLName               struct{} `xml:"ListBucketResult"`
		EncodingType          string
		Marker                *string
		KeyCount              *int
		IsTruncated           bool
		NextContinuationToken string `xml:",omitempty"`
		Contents              []entry
	}
	answer.EncodingType, answer.IsTruncated = "url", more
	for _, o := range objects {
		answer.Contents = append(answer.Contents, entry{
			escape(o.Key), o.Modified.UTC().Format("2006-01-02T15:04:05.000Z"), `"` + o.ETag + `"`, strconv.Itoa(len(o.Data)), "STANDARD",
		})
	}
	if second {
		n := len(objects)
		answer.KeyCount = &n
		if more {
			answer.NextContinuationToken = "token-" + objects[n-1].Key
		}
	} else {
		answer.Marker = &after
	}
	c.write(answer)
	return nil
}
