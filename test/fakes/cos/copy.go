package cos

import (
	"encoding/xml"
	"net/http"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// copySource returns the source object of a server-side copy. The header has the form HOST/KEY,
// with the key encoded as in a URL (https://www.tencentcloud.com/document/product/436/10881).
func (c *call) copySource() (*memory.Object, *fault) {
	invalid := &fault{400, "InvalidCopySource", "The x-cos-copy-source is not valid."}
	host, path, ok := strings.Cut(c.R.Header.Get("X-Cos-Copy-Source"), "/")
	if !ok || strings.Contains(host, "accelerate") {
		return nil, invalid
	}
	u, err := url.Parse("http://" + host + "/" + path)
	if err != nil {
		return nil, invalid
	}
	t, bad := c.s.targetOf(u.Host, u)
	if bad != nil {
		return nil, bad
	}
	b, bad := c.s.find(t.bucket)
	if bad != nil {
		return nil, bad
	}
	o, bad := c.shown(b, b.Get(t.key))
	if bad != nil {
		return nil, bad
	}
	h := c.R.Header
	switch match, none := strings.Trim(h.Get("X-Cos-Copy-Source-If-Match"), `"`), strings.Trim(h.Get("X-Cos-Copy-Source-If-None-Match"), `"`); {
	case match != "" && match != o.ETag, none != "" && none == o.ETag:
		return nil, &fault{412, "PreconditionFailed", "Precondition not match."}
	case isArchived(o):
		return nil, archived()
	}
	return o, nil
}

// copiedRange returns the bytes of the source object that a part copy selects.
func (c *call) copiedRange() ([]byte, *fault) {
	o, bad := c.copySource()
	if bad != nil {
		return nil, bad
	}
	from, to, status := fakehttp.Range(c.R.Header.Get("X-Cos-Copy-Source-Range"), int64(len(o.Data)))
	if status == http.StatusRequestedRangeNotSatisfiable {
		return nil, &fault{400, "InvalidArgument", "The x-cos-copy-source-range is not valid."}
	}
	return o.Data[from:to], nil
}

// replaces reports whether the named directive header is Replaced. The default is Copy.
func (c *call) replaces(name string) (bool, *fault) {
	switch text := c.R.Header.Get(name); text {
	case "", "Copy":
		return false, nil
	case "Replaced":
		return true, nil
	}
	return false, &fault{400, "InvalidArgument", name + " must be Copy or Replaced."}
}

// copyObject copies an object. The storage class, ACL and encryption come from the request.
// Headers, metadata and tags come from the source unless the request replaces them
// (https://www.tencentcloud.com/document/product/436/10881).
func (c *call) copyObject() *fault {
	from, bad := c.copySource()
	if bad != nil {
		return bad
	}
	if len(from.Data) > 5<<30 {
		return &fault{400, "EntityTooLarge", "The source object exceeds the maximum allowed size of a copy."}
	}
	header, bad := c.kept()
	if bad != nil {
		return bad
	}
	anew, bad := c.replaces("X-Cos-Metadata-Directive")
	if bad != nil {
		return bad
	}
	retag, bad := c.replaces("X-Cos-Tagging-Directive")
	if bad != nil {
		return bad
	}
	class, bad := c.class()
	if bad != nil {
		return bad
	}
	if !anew {
		inherit(header, from.Header)
	}
	if !retag {
		header.Del(headerTags)
		if tags := from.Header.Get(headerTags); tags != "" {
			header.Set(headerTags, tags)
		}
	}
	if header.Get("Content-Type") == "" {
		header.Set("Content-Type", "application/octet-stream")
	}
	dst := &memory.Object{
		Key: c.Key, Data: from.Data, ETag: etagOf(from.Data, header), Header: header, Type: typeNormal, Class: class, Modified: c.Now(),
	}
	if bad := c.Store(dst, c.forbidsOverwrite); bad != nil {
		return bad
	}
	return c.answer(struct {
		XMLName                   xml.Name `xml:"CopyObjectResult"`
		ETag, CRC64, LastModified string
	}{ETag: `"` + dst.ETag + `"`, CRC64: fakehttp.CRC64(dst.Data), LastModified: fakehttp.XMLTime(dst.Modified)})
}

// inherit replaces the request's content headers and user metadata with those of the source.
func inherit(header, from http.Header) {
	placed := func(name string) bool { return name == headerSSE || name == headerTags || name == headerACL }
	for name := range header {
		if !placed(name) {
			delete(header, name)
		}
	}
	for name, v := range from {
		if !placed(name) && name != headerRestore {
			header[name] = v
		}
	}
}
