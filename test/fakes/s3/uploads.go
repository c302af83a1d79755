package s3

import (
	"crypto/md5"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// escape encodes a key for a listing with encoding-type=url.
func escape(key string) string { return strings.ReplaceAll(url.QueryEscape(key), "%2F", "/") }

func noSuchUpload() *fault {
	return &fault{404, "NoSuchUpload", "The specified multipart upload does not exist."}
}

func (c *call) createUpload() *fault {
	id := c.s.CreateUpload(memory.Upload{Key: c.key, Header: c.kept(), Began: time.Now()})
	c.write(struct {
		XMLName  struct{} `xml:"InitiateMultipartUploadResult"`
		Key      string
		UploadId string //nolint:revive // the protocol's name
	}{Key: c.key, UploadId: id})
	return nil
}

func (c *call) putPart() *fault {
	n, err := strconv.Atoi(c.q.Get("partNumber"))
	most := c.s.habits.MostParts
	if most == 0 {
		most = 10000
	}
	if err != nil || n < 1 || n > most {
		return &fault{400, "InvalidArgument", fmt.Sprintf("Part number must be an integer between 1 and %d, inclusive", most)}
	}
	data, bad := c.body()
	if bad != nil {
		return bad
	}
	if fixed := c.s.habits.FixedPart; fixed > 0 && len(data) > fixed {
		return &fault{400, "InvalidArgument", "invalid part size"}
	}
	etag := c.s.ETag(data)
	if !c.s.PutPart(c.key, c.q.Get("uploadId"), &memory.Part{Number: n, Data: data, ETag: etag, Modified: time.Now()}) {
		return noSuchUpload()
	}
	c.acknowledge(etag, data)
	return nil
}

func (c *call) listParts() *fault {
	parts, ok := c.s.Parts(c.key, c.q.Get("uploadId"))
	if !ok {
		return noSuchUpload()
	}
	type part struct {
		PartNumber, Size int
		ETag             string
	}
	var answer struct {
		XMLName     struct{} `xml:"ListPartsResult"`
		IsTruncated bool
		Part        []part
	}
	for _, p := range parts {
		answer.Part = append(answer.Part, part{p.Number, len(p.Data), `"` + p.ETag + `"`})
	}
	c.write(answer)
	return nil
}

func (c *call) listUploads() *fault {
	type upload struct {
		Key       string
		UploadId  string //nolint:revive // the protocol's name
		Initiated string
	}
	var answer struct {
		XMLName      struct{} `xml:"ListMultipartUploadsResult"`
		EncodingType string
		IsTruncated  bool
		Upload       []upload
	}
	answer.EncodingType = "url"
	for _, u := range c.s.Uploads() {
		if strings.HasPrefix(u.Key, c.q.Get("prefix")) {
			answer.Upload = append(answer.Upload, upload{escape(u.Key), u.ID, u.Began.UTC().Format(time.RFC3339)})
		}
	}
	c.write(answer)
	return nil
}

func (c *call) completeUpload() *fault {
	data, ok := fakehttp.Body(c.r)
	var order struct {
		Part []struct {
			PartNumber int
			ETag       string
		}
	}
	if !ok || xml.Unmarshal(data, &order) != nil || len(order.Part) == 0 {
		return &fault{400, "MalformedXML", "The XML you provided was not well-formed"}
	}
	var etag string
	join := func(u *memory.Upload) (*memory.Object, error) {
		held := map[int]*memory.Part{}
		for _, p := range u.Parts() {
			held[p.Number] = p
		}
		o := &memory.Object{Key: u.Key, Header: u.Header, Modified: time.Now()}
		sums := md5.New()
		for i, p := range order.Part {
			part := held[p.PartNumber]
			if part == nil || part.ETag != strings.Trim(p.ETag, `"`) {
				return nil, &fault{400, "InvalidPart", "One or more of the specified parts could not be found."}
			}
			isLast := i == len(order.Part)-1
			if !isLast && len(part.Data) < c.s.habits.FixedPart {
				return nil, &fault{400, "InvalidPart", "invalid part size"}
			}
			o.Data = append(o.Data, part.Data...)
			raw, err := hex.DecodeString(part.ETag)
			if err != nil {
				return nil, &fault{500, "InternalError", err.Error()}
			}
			sums.Write(raw)
		}
		if c.s.habits.OtherETags {
			sums.Write([]byte(u.ID))
		}
		etag = fmt.Sprintf("%s-%d", hex.EncodeToString(sums.Sum(nil)), len(order.Part))
		o.ETag = etag
		return o, nil
	}
	open, err := c.s.Complete(c.key, c.q.Get("uploadId"), join, c.allow)
	switch {
	case !open:
		return noSuchUpload()
	case err != nil:
		return fakehttp.As[*fault](err)
	}
	c.encryption()
	c.write(struct {
		XMLName struct{} `xml:"CompleteMultipartUploadResult"`
		Key     string
		ETag    string
	}{Key: c.key, ETag: `"` + etag + `"`})
	return nil
}
