package oss

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// smallestPart is the minimum size in bytes of every part but the last
// (https://www.alibabacloud.com/help/en/oss/user-guide/multipart-upload).
const smallestPart = 100 << 10

// dialect holds the vendor's limits and errors for listings and multipart uploads.
var dialect = &fakehttp.Dialect[*fault]{
	CopySource:  "X-Oss-Copy-Source",
	MinPartSize: smallestPart,
	PartETag:    etagOf,
	Escape:      url.QueryEscape,
	Versions:    versionDialect,
	BadPageSize: func(name string) *fault {
		return &fault{400, "InvalidArgument", "Argument " + name + " must be an integer between 1 and 1000.", "0017-00000251", ""}
	},
	BadPartNumber: &fault{400, "InvalidArgument", "Part number must be an integer between 1 and 10000, inclusive.", "0042-00000302", ""},
	NoSuchUpload: &fault{404, "NoSuchUpload",
		"The specified upload does not exist. The upload ID may be invalid, or the upload may have been aborted or completed.", "0042-00000002", ""},
	BadParts: memory.Refusals{
		None: malformed("no part"),
		NotHeld: &fault{400, "InvalidPart", "One or more of the specified parts could not be found or the specified entity tag might not have matched the part's entity tag.",
			"0042-00000102", ""},
		Order:    &fault{400, "InvalidPartOrder", "The list of parts was not in ascending order.", "0042-00000103", ""},
		TooSmall: &fault{400, "EntityTooSmall", "Your proposed upload smaller than the minimum allowed size.", "0042-00000104", ""},
	},
}

// createUpload handles InitiateMultipartUpload
// (https://www.alibabacloud.com/help/en/oss/developer-reference/initiatemultipartupload).
func (c *call) createUpload() *fault {
	header, bad := keptHeader(c.R.Header)
	if bad != nil {
		return bad
	}
	class, tags, access, bad := details(c.R.Header)
	if bad == nil && access != "" {
		bad = &fault{400, "InvalidArgument", "x-oss-object-acl goes with the completion of an upload.", "0042-00000303", ""}
	}
	if bad != nil {
		return bad
	}
	id := c.Bucket.CreateUpload(memory.Upload{Key: c.Key, Header: header, Class: class, Tags: tags, Began: c.Now()})
	return c.answer(struct {
		XMLName      xml.Name `xml:"InitiateMultipartUploadResult"`
		EncodingType string   `xml:",omitempty"`
		Bucket, Key  string
		UploadId     string //nolint:revive // the name of the element
	}{EncodingType: c.Query.Get("encoding-type"), Bucket: c.BucketName, Key: c.Encoded(c.Key), UploadId: id})
}

// putPart stores a part, read from the request body or copied from another object
// (https://www.alibabacloud.com/help/en/oss/developer-reference/uploadpart, uploadpartcopy).
func (c *call) putPart() *fault {
	p, bad := c.StorePart(c.body, c.copiedRange)
	if bad != nil {
		return bad
	}
	if c.IsCopy() {
		// ali-oss 6.23.0 reads the ETag from the header (lib/common/multipart-copy.js,
		// uploadPartCopy).
		c.W.Header().Set("Etag", `"`+p.ETag+`"`)
		return c.answer(struct {
			XMLName            xml.Name `xml:"CopyPartResult"`
			LastModified, ETag string
		}{LastModified: fakehttp.XMLTime(p.Modified), ETag: `"` + p.ETag + `"`})
	}
	c.W.Header().Set("Etag", `"`+p.ETag+`"`)
	c.W.Header().Set("X-Oss-Hash-Crc64ecma", fakehttp.CRC64(p.Data))
	return nil
}

// listParts handles ListParts
// (https://www.alibabacloud.com/help/en/oss/developer-reference/listparts).
func (c *call) listParts() *fault {
	parts, bad := c.XMLParts()
	if bad != nil {
		return bad
	}
	return c.answer(struct {
		XMLName      xml.Name `xml:"ListPartsResult"`
		EncodingType string   `xml:",omitempty"`
		Bucket, Key  string
		UploadId     string //nolint:revive // the name of the element
		fakehttp.XMLParts
	}{EncodingType: c.Query.Get("encoding-type"), Bucket: c.BucketName, Key: c.Encoded(c.Key), UploadId: c.Query.Get("uploadId"), XMLParts: parts})
}

// complete handles CompleteMultipartUpload
// (https://www.alibabacloud.com/help/en/oss/developer-reference/completemultipartupload).
func (c *call) complete() *fault {
	var doc struct {
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Part    []memory.Chosen
	}
	if bad := c.document(&doc); bad != nil {
		return bad
	}
	access := c.R.Header.Get("X-Oss-Object-Acl")
	whole, bad := c.JoinParts(doc.Part, func(o *memory.Object) {
		o.Type, o.ACL = typeMultipart, access
		// documented not to be the content's MD5
		o.ETag = fmt.Sprintf("%s-%d", etagOf([]byte(o.ETag)), len(doc.Part))
	}, c.forbidsOverwrite)
	if bad != nil {
		return bad
	}
	c.W.Header().Set("X-Oss-Hash-Crc64ecma", fakehttp.CRC64(whole.Data))
	return c.answer(struct {
		XMLName           xml.Name `xml:"CompleteMultipartUploadResult"`
		EncodingType      string   `xml:",omitempty"`
		Bucket, Key, ETag string
	}{EncodingType: c.Query.Get("encoding-type"), Bucket: c.BucketName, Key: c.Encoded(c.Key), ETag: `"` + whole.ETag + `"`})
}

// copySource returns the source object of a server-side copy.
func (c *call) copySource() (*memory.Object, *fault) {
	// The vendor's SDK encodes a space as "+".
	text, err := url.QueryUnescape(c.R.Header.Get("X-Oss-Copy-Source"))
	name, key, ok := strings.Cut(strings.TrimPrefix(text, "/"), "/")
	if err != nil || !ok {
		return nil, &fault{400, "InvalidArgument", "Copy Source must mention the source bucket and key: /sourcebucket/sourcekey.", "0003-00000601", ""}
	}
	b, bad := c.s.find(name)
	if bad != nil {
		return nil, bad
	}
	o, bad := followed(b.Bucket, b.Get(key))
	if bad != nil {
		return nil, bad
	}
	switch match := strings.Trim(c.R.Header.Get("X-Oss-Copy-Source-If-Match"), `"`); {
	case match != "" && match != o.ETag:
		return nil, &fault{412, "PreconditionFailed", "At least one of the pre-conditions you specified did not hold.", "0003-00000308", ""}
	case c.s.frozen(name, o):
		return nil, archived()
	case o.Type == typeAppendable:
		return nil, &fault{400, "OperationNotSupported", "The operation is not supported for this resource.", "0003-00000602", ""}
	}
	return o, nil
}

// copiedRange returns the bytes of the source object that a part copy selects.
func (c *call) copiedRange() ([]byte, *fault) {
	o, bad := c.copySource()
	if bad != nil {
		return nil, bad
	}
	text := c.R.Header.Get("X-Oss-Copy-Source-Range")
	from, to, status := rangeOf(text, int64(len(o.Data)), true)
	if status == http.StatusRequestedRangeNotSatisfiable {
		return nil, &fault{400, "InvalidArgument", "The copy source range is not valid.", "0003-00000603", ""}
	}
	return o.Data[from:to], nil
}

// copyObject handles CopyObject
// (https://www.alibabacloud.com/help/en/oss/developer-reference/copyobject).
func (c *call) copyObject() *fault {
	o, bad := c.copySource()
	if bad != nil {
		return bad
	}
	class, tags, access, bad := details(c.R.Header)
	if bad != nil {
		return bad
	}
	dst := *o
	dst.Class, dst.ACL = class, access // a copy does not inherit the source's ACL
	switch c.R.Header.Get("X-Oss-Tagging-Directive") {
	case "", "Copy":
	case "Replace":
		dst.Tags = tags
	default:
		return &fault{400, "InvalidArgument", "Unknown tagging directive.", "0003-00000605", ""}
	}
	if how := c.R.Header.Get(headerEncryption); how != "" && c.R.Header.Get("X-Oss-Metadata-Directive") != "REPLACE" {
		dst.Header = dst.Header.Clone()
		dst.Header.Set(headerEncryption, how)
	}
	switch c.R.Header.Get("X-Oss-Metadata-Directive") {
	case "", "COPY":
	case "REPLACE":
		if dst.Header, bad = keptHeader(c.R.Header); bad != nil {
			return bad
		}
	default:
		return &fault{400, "InvalidArgument", "Unknown metadata directive.", "0003-00000604", ""}
	}
	if dst.Type == typeSymlink {
		dst.Type = typeNormal
	}
	if bad := c.keep(&dst); bad != nil {
		return bad
	}
	c.W.Header().Set("X-Oss-Hash-Crc64ecma", fakehttp.CRC64(dst.Data))
	return c.answer(struct {
		XMLName            xml.Name `xml:"CopyObjectResult"`
		LastModified, ETag string
	}{LastModified: fakehttp.XMLTime(dst.Modified), ETag: `"` + dst.ETag + `"`})
}
