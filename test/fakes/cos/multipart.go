package cos

import (
	"encoding/xml"
	"fmt"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// smallestPart is the minimum size in bytes of every part but the last
// (https://www.tencentcloud.com/document/product/436/7750).
const smallestPart = 1 << 20

// dialect holds the vendor's limits and errors for listings and multipart uploads.
var dialect = &fakehttp.Dialect[*fault]{
	CopySource:  "X-Cos-Copy-Source",
	MinPartSize: smallestPart,
	PartETag:    md5Of,
	Escape:      encode,
	Versions:    versionDialect,
	BadPageSize: func(name string) *fault {
		return &fault{400, "InvalidArgument", name + " must be an integer between 1 and 1000."}
	},
	BadPartNumber: &fault{400, "InvalidArgument", "partNumber must be an integer between 1 and 10000."},
	NoSuchUpload: &fault{404, "NoSuchUpload",
		"The specified multipart upload does not exist. The upload ID might be invalid, or the multipart upload might have been aborted or completed."},
	BadParts: memory.Refusals{
		None:     malformed("no part"),
		NotHeld:  &fault{400, "InvalidPart", "One or more of the specified parts could not be found."},
		Order:    &fault{400, "InvalidPartOrder", "The list of parts was not in ascending order."},
		TooSmall: &fault{400, "EntityTooSmall", "Your proposed upload is smaller than the minimum allowed object size."},
	},
}

// createUpload handles Initiate Multipart Upload
// (https://www.tencentcloud.com/document/product/436/7746).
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
	if bad := fakehttp.As[*fault](c.forbidsOverwrite(c.Bucket.Get(c.Key))); bad != nil {
		return bad
	}
	id := c.Bucket.CreateUpload(memory.Upload{Key: c.Key, Header: header, Class: class, Began: c.Now()})
	return c.answer(struct {
		XMLName     xml.Name `xml:"InitiateMultipartUploadResult"`
		Bucket, Key string
		UploadId    string //nolint:revive // the name of the element
	}{Bucket: c.BucketName, Key: c.Key, UploadId: id})
}

// putPart stores a part, read from the request body or copied from another object
// (https://www.tencentcloud.com/document/product/436/7750,
// https://www.tencentcloud.com/document/product/436/8287).
func (c *call) putPart() *fault {
	p, bad := c.StorePart(c.body, c.copiedRange)
	if bad != nil {
		return bad
	}
	if c.IsCopy() {
		return c.answer(struct {
			XMLName             xml.Name `xml:"CopyPartResult"`
			ETag, CRC64         string
			LastModified, Range string `xml:",omitempty"`
		}{ETag: `"` + p.ETag + `"`, CRC64: fakehttp.CRC64(p.Data), LastModified: fakehttp.XMLTime(p.Modified)})
	}
	c.acknowledge(p.ETag, p.Data, nil)
	return nil
}

// listParts handles List Parts (https://www.tencentcloud.com/document/product/436/7747).
func (c *call) listParts() *fault {
	parts, bad := c.XMLParts()
	if bad != nil {
		return bad
	}
	return c.answer(struct {
		XMLName      xml.Name `xml:"ListPartsResult"`
		Bucket       string
		EncodingType string `xml:"Encoding-type,omitempty"`
		Key          string
		UploadId     string //nolint:revive // the name of the element
		fakehttp.XMLParts
	}{EncodingType: c.Query.Get("encoding-type"), Bucket: c.BucketName, Key: c.Encoded(c.Key), UploadId: c.Query.Get("uploadId"), XMLParts: parts})
}

// complete handles Complete Multipart Upload
// (https://www.tencentcloud.com/document/product/436/7742).
func (c *call) complete() *fault {
	var doc struct {
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Part    []memory.Chosen
	}
	if bad := c.document(&doc); bad != nil {
		return bad
	}
	whole, bad := c.JoinParts(doc.Part, func(o *memory.Object) {
		o.Type = typeNormal
		// not the MD5 of the content
		o.ETag = fmt.Sprintf("%s-%d", md5Of([]byte(o.ETag)), len(doc.Part))
	}, c.forbidsOverwrite)
	if bad != nil {
		return bad
	}
	c.acknowledge(whole.ETag, whole.Data, whole.Header)
	return c.answer(struct {
		XMLName                     xml.Name `xml:"CompleteMultipartUploadResult"`
		Location, Bucket, Key, ETag string
	}{Location: "http://" + c.R.Host + c.R.URL.EscapedPath(), Bucket: c.BucketName, Key: c.Key, ETag: `"` + whole.ETag + `"`})
}
