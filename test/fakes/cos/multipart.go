package cos

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"strconv"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// Limits of parts, https://www.tencentcloud.com/document/product/436/7750.
const (
	smallestPart = 1 << 20 // bytes, but for the last one
	mostParts    = 10000
)

func noSuchUpload() *fault {
	return &fault{404, "NoSuchUpload", "The specified multipart upload does not exist. The upload ID might be invalid, or the multipart upload might have been aborted or completed."}
}

// createUpload answers Initiate Multipart Upload (https://www.tencentcloud.com/document/product/436/7746).
func (c *call) createUpload() *fault {
	header, bad := c.kept()
	if bad != nil {
		return bad
	}
	class, bad := c.class()
	if bad != nil {
		return bad
	}
	if header.Get("Content-Type") == "" {
		header.Set("Content-Type", "application/octet-stream")
	}
	if bad := fakehttp.As[*fault](c.forbidsOverwrite(c.b.Get(c.key))); bad != nil {
		return bad
	}
	id := c.b.CreateUpload(memory.Upload{Key: c.key, Header: header, Class: class, Began: c.s.opts.Now()})
	return c.answer(struct {
		XMLName     xml.Name `xml:"InitiateMultipartUploadResult"`
		Bucket, Key string
		UploadId    string //nolint:revive // the name of the element
	}{Bucket: c.name, Key: c.key, UploadId: id})
}

// putPart takes a part, from the request or from another object (https://www.tencentcloud.com/document/product/436/7750,
// https://www.tencentcloud.com/document/product/436/8287).
func (c *call) putPart() *fault {
	n, err := strconv.Atoi(c.q.Get("partNumber"))
	if err != nil || n < 1 || n > mostParts {
		return &fault{400, "InvalidArgument", "partNumber must be an integer between 1 and 10000."}
	}
	copied := c.r.Header.Get("X-Cos-Copy-Source") != ""
	var data []byte
	var bad *fault
	if copied {
		data, bad = c.copiedRange()
	} else {
		data, bad = c.body()
	}
	if bad != nil {
		return bad
	}
	p := &memory.Part{Number: n, Data: data, ETag: md5Of(data), Modified: c.s.opts.Now()}
	if !c.b.PutPart(c.key, c.q.Get("uploadId"), p) {
		return noSuchUpload()
	}
	if copied {
		return c.answer(struct {
			XMLName             xml.Name `xml:"CopyPartResult"`
			ETag, CRC64         string
			LastModified, Range string `xml:",omitempty"`
		}{ETag: `"` + p.ETag + `"`, CRC64: fakehttp.CRC64(data), LastModified: fakehttp.XMLTime(p.Modified)})
	}
	c.acknowledge(p.ETag, data, nil)
	return nil
}

// listParts answers List Parts (https://www.tencentcloud.com/document/product/436/7747).
func (c *call) listParts() *fault {
	n, bad := c.most("max-parts")
	if bad != nil {
		return bad
	}
	parts, ok := c.b.Parts(c.key, c.q.Get("uploadId"))
	if !ok {
		return noSuchUpload()
	}
	return c.answer(struct {
		XMLName      xml.Name `xml:"ListPartsResult"`
		Bucket       string
		EncodingType string `xml:"Encoding-type,omitempty"`
		Key          string
		UploadId     string //nolint:revive // the name of the element
		fakehttp.XMLParts
	}{EncodingType: c.q.Get("encoding-type"), Bucket: c.name, Key: c.encoded(c.key), UploadId: c.q.Get("uploadId"), XMLParts: fakehttp.PartsPage(parts, c.q, n)})
}

// complete answers Complete Multipart Upload (https://www.tencentcloud.com/document/product/436/7742).
func (c *call) complete() *fault {
	var doc struct {
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Part    []memory.Chosen
	}
	if bad := c.document(&doc); bad != nil {
		return bad
	}
	var whole *memory.Object
	open, err := c.b.Complete(c.key, c.q.Get("uploadId"), func(u *memory.Upload) (*memory.Object, error) {
		data, tags, err := u.Join(doc.Part, smallestPart, badParts())
		if err != nil {
			return nil, err
		}
		whole = &memory.Object{
			Key: c.key, Data: data, Header: u.Header, Type: typeNormal, Class: u.Class, Modified: c.s.opts.Now(),
			ETag: fmt.Sprintf("%s-%d", md5Of([]byte(tags)), len(doc.Part)), // no MD5 of the content
		}
		return whole, nil
	}, c.forbidsOverwrite)
	switch bad := fakehttp.As[*fault](err); {
	case !open:
		return noSuchUpload()
	case bad != nil:
		return bad
	}
	c.acknowledge(whole.ETag, whole.Data, whole.Header)
	return c.answer(struct {
		XMLName                     xml.Name `xml:"CompleteMultipartUploadResult"`
		Location, Bucket, Key, ETag string
	}{Location: "http://" + c.r.Host + c.r.URL.EscapedPath(), Bucket: c.name, Key: c.key, ETag: `"` + whole.ETag + `"`})
}

// badParts are the errors for parts that cannot be put together.
func badParts() memory.Refusals {
	return memory.Refusals{
		None:     malformed("no part"),
		NotHeld:  &fault{400, "InvalidPart", "One or more of the specified parts could not be found."},
		Order:    &fault{400, "InvalidPartOrder", "The list of parts was not in ascending order."},
		TooSmall: &fault{400, "EntityTooSmall", "Your proposed upload is smaller than the minimum allowed object size."},
	}
}

// abort answers Abort Multipart Upload (https://www.tencentcloud.com/document/product/436/7740).
func (c *call) abort() *fault {
	if !c.b.Abort(c.key, c.q.Get("uploadId")) {
		return noSuchUpload()
	}
	c.w.WriteHeader(http.StatusNoContent)
	return nil
}
