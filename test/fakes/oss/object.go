package oss

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// OSS object types.
const (
	typeNormal     = "Normal"
	typeMultipart  = "Multipart"
	typeAppendable = "Appendable"
	typeSymlink    = "Symlink"
)

const (
	metaPrefix       = "X-Oss-Meta-"
	headerEncryption = "X-Oss-Server-Side-Encryption"
)

func etagOf(data []byte) string {
	sum := md5.Sum(data)
	return strings.ToUpper(hex.EncodeToString(sum[:]))
}

// body reads the request body and verifies the Content-MD5 header, if there is one.
func (c *call) body() ([]byte, *fault) {
	data, ok := fakehttp.Body(c.R)
	if !ok {
		return nil, &fault{400, "IncompleteBody", "The request body terminated unexpectedly.", "0002-00000711", ""}
	}
	if want := c.R.Header.Get("Content-Md5"); want != "" {
		if sum := md5.Sum(data); base64.StdEncoding.EncodeToString(sum[:]) != want {
			return nil, &fault{400, "InvalidDigest", "The Content-MD5 you specified was invalid.", "0017-00000702", ""}
		}
	}
	return data, nil
}

// keptHeader returns the headers of a write that are stored and returned with the object
// (https://www.alibabacloud.com/help/en/oss/developer-reference/putobject).
func keptHeader(h http.Header) (http.Header, *fault) {
	kept, user := fakehttp.ContentHeaders(h), 0
	if kept.Get("Content-Type") == "" {
		kept.Set("Content-Type", "application/octet-stream")
	}
	if how := h.Get(headerEncryption); how != "" {
		kept.Set(headerEncryption, how)
	}
	for name, v := range h {
		if short, ok := strings.CutPrefix(name, metaPrefix); ok {
			// https://help.aliyun.com/en/oss/user-guide/0011-00000004
			if strings.Trim(strings.ToLower(short), "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
				return nil, &fault{400, "InvalidArgument", "The key of user meta contains invalid characters.", "0011-00000004", ""}
			}
			kept[name] = v
			user += len(name) - len(metaPrefix) + len(v[0])
		}
	}
	if user > 8<<10 {
		return nil, &fault{400, "InvalidArgument", "The size of user meta should be less than or equal to 8192 bytes.", "0011-00000002", ""}
	}
	return kept, nil
}

func classOf(h http.Header) string {
	if class := h.Get("X-Oss-Storage-Class"); class != "" {
		return class
	}
	return "Standard"
}

// forbidsOverwrite enforces x-oss-forbid-overwrite, the only write precondition that OSS supports.
// Versioned buckets ignore it
// (https://www.alibabacloud.com/help/en/oss/developer-reference/putobject).
func (c *call) forbidsOverwrite(now *memory.Object) error {
	if now != nil && now.Version == "" && c.R.Header.Get("X-Oss-Forbid-Overwrite") == "true" {
		return &fault{409, "FileAlreadyExists", "The object you specified already exists and can not be overwritten.", "0026-00000001", ""}
	}
	return nil
}

// keep stores an object. It returns a fault if a precondition fails.
func (c *call) keep(o *memory.Object) *fault {
	o.Key, o.Modified = c.Key, c.Now()
	return c.Store(o, c.forbidsOverwrite)
}

// put handles PutObject (https://www.alibabacloud.com/help/en/oss/developer-reference/putobject).
func (c *call) put() *fault {
	data, bad := c.body()
	if bad != nil {
		return bad
	}
	header, bad := keptHeader(c.R.Header)
	if bad != nil {
		return bad
	}
	class, tags, access, bad := details(c.R.Header)
	if bad != nil {
		return bad
	}
	o := &memory.Object{Data: data, ETag: etagOf(data), Header: header, Type: typeNormal, Class: class, Tags: tags, ACL: access}
	if bad := c.keep(o); bad != nil {
		return bad
	}
	c.W.Header().Set("Etag", `"`+o.ETag+`"`)
	c.W.Header().Set("X-Oss-Hash-Crc64ecma", fakehttp.CRC64(data))
	return nil
}

// append handles AppendObject
// (https://www.alibabacloud.com/help/en/oss/developer-reference/appendobject).
func (c *call) append() *fault {
	data, bad := c.body()
	if bad != nil {
		return bad
	}
	header, bad := keptHeader(c.R.Header)
	if bad != nil {
		return bad
	}
	old := c.Bucket.Get(c.Key)
	if old != nil {
		if old.Type != typeAppendable {
			return &fault{409, "ObjectNotAppendable", "The object is not appendable.", "0026-00000008", ""}
		}
		data, header = append(append([]byte(nil), old.Data...), data...), old.Header
	}
	if at := int64(len(data)) - c.R.ContentLength; c.Query.Get("position") != strconv.FormatInt(at, 10) {
		return &fault{409, "PositionNotEqualToLength", "Position is not equal to file length", "0026-00000016", ""}
	}
	// The ETag of an appendable object is not the MD5 of its content.
	o := &memory.Object{Data: data, ETag: etagOf(append([]byte("appended"), data...)), Header: header, Type: typeAppendable, Class: classOf(c.R.Header)}
	if bad := c.keep(o); bad != nil {
		return bad
	}
	c.W.Header().Set("X-Oss-Next-Append-Position", strconv.Itoa(len(data)))
	c.W.Header().Set("X-Oss-Hash-Crc64ecma", fakehttp.CRC64(data))
	return nil
}

// putLink handles PutSymlink
// (https://www.alibabacloud.com/help/en/oss/developer-reference/putsymlink).
func (c *call) putLink() *fault {
	to, err := url.PathUnescape(c.R.Header.Get("X-Oss-Symlink-Target"))
	if err != nil || to == "" {
		return &fault{400, "InvalidArgument", "Symlink target is invalid.", "0003-00000501", ""}
	}
	header, bad := keptHeader(c.R.Header)
	if bad != nil {
		return bad
	}
	return c.keep(&memory.Object{Data: []byte(to), ETag: etagOf([]byte(to)), Header: header, Type: typeSymlink, Class: "Standard", Target: to})
}

// getLink handles GetSymlink
// (https://www.alibabacloud.com/help/en/oss/developer-reference/getsymlink).
func (c *call) getLink() *fault {
	o := c.Object()
	switch {
	case o == nil:
		return noSuchKey()
	case o.Type != typeSymlink:
		return &fault{400, "NotSymlink", "The object is not a symlink.", "0026-00000017", ""}
	}
	c.W.Header().Set("X-Oss-Symlink-Target", url.PathEscape(o.Target))
	c.W.Header().Set("Etag", `"`+o.ETag+`"`)
	return nil
}

func noSuchKey() *fault {
	return &fault{404, "NoSuchKey", "The specified key does not exist.", "0026-00000001", ""}
}

// followed returns the object that a read of o sees. For a symlink, that is the target's content
// with the link's type and headers.
func followed(b *memory.Bucket, o *memory.Object) (*memory.Object, *fault) {
	if o == nil {
		return nil, noSuchKey()
	}
	if o.Type != typeSymlink {
		return o, nil
	}
	to := b.Get(o.Target)
	switch {
	case to == nil:
		return nil, &fault{404, "SymlinkTargetNotExist", "The symlink target object does not exist", "0026-00000011", ""}
	case to.Type == typeSymlink:
		return nil, &fault{400, "InvalidTargetType", "The symlink's target object type is invalid", "0026-00000012", ""}
	}
	shown := *to
	shown.Type, shown.Header, shown.Version = typeSymlink, o.Header, o.Version
	return &shown, nil
}

// isArchived reports whether objects of a storage class must be restored before they can be read.
func isArchived(class string) bool {
	return class == "Archive" || class == "ColdArchive" || class == "DeepColdArchive"
}

func archived() *fault {
	return &fault{403, "InvalidObjectState", "The operation is not valid for the object's state", "0016-00000801", ""}
}

// get handles GetObject and HeadObject
// (https://www.alibabacloud.com/help/en/oss/developer-reference/getobject, headobject).
func (c *call) get() *fault {
	o, bad := followed(c.Bucket, c.Object())
	if bad != nil {
		return bad
	}
	if bad := readCondition(c.R.Header, o); bad != nil {
		return bad
	}
	if c.R.Method == http.MethodGet && c.s.frozen(c.BucketName, o) {
		return archived()
	}
	h := c.W.Header()
	for name, v := range o.Header {
		h[name] = v
	}
	if c.public && strings.HasPrefix(h.Get("Content-Type"), "image/") {
		// https://www.alibabacloud.com/help/en/oss/user-guide/0048-00000101
		h.Set("X-Oss-Force-Download", "true")
		h.Set("Content-Disposition", "attachment")
	}
	h.Set("Etag", `"`+o.ETag+`"`)
	h.Set("Last-Modified", o.Modified.UTC().Format(http.TimeFormat))
	c.ReportVersion(o)
	h.Set("Accept-Ranges", "bytes")
	h.Set("X-Oss-Object-Type", o.Type)
	h.Set("X-Oss-Storage-Class", o.Class)
	c.restoreHeader(o)
	h.Set("X-Oss-Hash-Crc64ecma", fakehttp.CRC64(o.Data)) // covers the whole object, even for a range
	if o.Type == typeNormal {
		sum := md5.Sum(o.Data)
		h.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	from, to, status := rangeOf(c.R.Header.Get("Range"), int64(len(o.Data)), c.R.Header.Get("X-Oss-Range-Behavior") == "standard")
	if status == http.StatusRequestedRangeNotSatisfiable {
		return &fault{status, "InvalidRange", "The requested range cannot be satisfied", "0016-00000001", ""}
	}
	fakehttp.Give(c.W, c.R, o.Data, from, to, status)
	return nil
}

// readCondition checks a read's If-Match and If-None-Match headers against an object.
func readCondition(h http.Header, o *memory.Object) *fault {
	switch fakehttp.ReadStatus(h, o) {
	case http.StatusPreconditionFailed:
		return &fault{412, "PreconditionFailed", "At least one of the pre-conditions you specified did not hold.", "0003-00000308", ""}
	case http.StatusNotModified:
		return &fault{304, "NotModified", "Not modified.", "0003-00000309", ""}
	}
	return nil
}

// rangeOf parses "bytes=FROM-TO". By default, a range that extends past the object selects the
// whole object. If standard is set, such a range is truncated or rejected as HTTP specifies
// (https://www.alibabacloud.com/help/en/oss/developer-reference/getobject, x-oss-range-behavior).
func rangeOf(text string, size int64, standard bool) (from, to int64, status int) {
	from, to, status = fakehttp.Range(text, size)
	if standard || strings.HasPrefix(text, "bytes=-") {
		return from, to, status
	}
	_, last, _ := strings.Cut(text, "-")
	end, err := strconv.ParseInt(last, 10, 64)
	if status == http.StatusRequestedRangeNotSatisfiable || err == nil && end >= size {
		return 0, size, http.StatusOK
	}
	return from, to, status
}

func (c *call) delete() *fault {
	c.DeleteObject()
	return nil
}
