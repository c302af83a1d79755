package wire

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxPages is the maximum number of pages to read when listing one key's uploads or parts.
const maxPages = 10000

// UploadsPage is one page of a listing of multipart uploads, sorted by key.
type UploadsPage struct {
	Uploads   []KeyedUpload
	Truncated bool
	NextKey   string // the key marker for the next page
	NextID    string
}

// KeyedUpload is an open upload together with its full key.
type KeyedUpload struct {
	Key string
	store.Upload
}

// ListUploads returns the open uploads for key. The argument full is the key including the store's
// prefix. Servers list by prefix, so ListUploads filters out the uploads of longer keys.
func ListUploads(key, full string, page func(keyMarker, idMarker string) (*UploadsPage, error)) ([]store.Upload, error) {
	const op = "list uploads"
	var uploads []store.Upload
	var marker, idMarker string
	for range maxPages {
		p, err := page(marker, idMarker)
		if err != nil {
			return nil, err
		}
		for _, u := range p.Uploads {
			if IsEchoOf(u.Key, full) {
				uploads = append(uploads, store.Upload{ID: u.ID, Began: u.Began.UTC()})
			}
		}
		if IsEchoOf(p.NextKey, full) {
			p.NextKey = full
		}
		// Uploads are sorted by key, so we can stop once the listing is past ours.
		if !p.Truncated || p.NextKey > full {
			return uploads, nil
		}
		if p.NextKey == marker && p.NextID == idMarker {
			return nil, Permanent(op, key, errors.New("the listing of uploads returned the same marker twice"))
		}
		marker, idMarker = p.NextKey, p.NextID
	}
	return nil, Permanent(op, key, errors.New("the listing of uploads exceeded the maximum number of pages"))
}

// XMLUploads is an S3-style response to ListMultipartUploads.
type XMLUploads struct {
	XMLName     xml.Name `xml:"ListMultipartUploadsResult"`
	Encoding    string   `xml:"EncodingType"`
	EncodingToo string   `xml:"Encoding-Type"` // the spelling that COS documents for this response
	Truncated   bool     `xml:"IsTruncated"`
	NextKey     string   `xml:"NextKeyMarker"`
	NextID      string   `xml:"NextUploadIdMarker"`
	Uploads     []struct {
		Key   string    `xml:"Key"`
		ID    string    `xml:"UploadId"`
		Began time.Time `xml:"Initiated"`
	} `xml:"Upload"`
}

// Page converts x to an UploadsPage, decoding its keys.
func (x *XMLUploads) Page() *UploadsPage {
	plain := func(text string) string { return text }
	if x.Encoding == "url" || x.EncodingToo == "url" {
		plain = Unescaped
	}
	p := &UploadsPage{Truncated: x.Truncated, NextKey: plain(x.NextKey), NextID: x.NextID}
	for _, u := range x.Uploads {
		p.Uploads = append(p.Uploads, KeyedUpload{plain(u.Key), store.Upload{ID: u.ID, Began: u.Began}})
	}
	return p
}

// UploadsQuery returns the sorted query string of an S3-style ListMultipartUploads request.
func UploadsQuery(pageSize int, prefix, keyMarker, idMarker string) string {
	query := "encoding-type=url"
	if keyMarker != "" {
		query += "&key-marker=" + EscapeQuery(keyMarker)
	}
	query += "&max-uploads=" + strconv.Itoa(pageSize) + "&prefix=" + EscapeQuery(prefix)
	if idMarker != "" {
		query += "&upload-id-marker=" + EscapeQuery(idMarker)
	}
	return query + "&uploads"
}

// Unescaped decodes URL-encoded text. It returns the text unchanged if the encoding is invalid.
func Unescaped(text string) string {
	if plain, err := url.QueryUnescape(text); err == nil {
		return plain
	}
	return text
}

// PartsPage is a page of a listing of parts.
type PartsPage struct {
	Parts     []store.Part
	Truncated bool
	Next      int // the marker for the next page, which is this page's last part number
}

// ListParts returns all parts of an upload, and checks that they are in order and that no part
// number exceeds limit. The function page must fetch the parts after the given part number, which
// is 0 for the first page.
func ListParts(key string, limit int, page func(last int) (*PartsPage, error)) ([]store.Part, error) {
	const op = "list parts"
	var parts []store.Part
	last := 0
	for range maxPages {
		p, err := page(last)
		if err != nil {
			return nil, err
		}
		for _, part := range p.Parts {
			if part.Number <= last || part.Number > limit || part.Size < 0 {
				return nil, Permanent(op, key, fmt.Errorf("listing out of order: part %d (size %d) after part %d", part.Number, part.Size, last))
			}
			last = part.Number
			parts = append(parts, part)
		}
		switch {
		case !p.Truncated:
			return parts, nil
		case p.Next != last || len(p.Parts) == 0:
			return nil, Permanent(op, key, errors.New("the listing of parts does not advance to the next page"))
		}
	}
	return nil, Permanent(op, key, errors.New("the listing of parts exceeded the maximum number of pages"))
}

// XMLParts is an S3-style response to ListParts.
type XMLParts struct {
	XMLName   xml.Name `xml:"ListPartsResult"`
	Truncated bool     `xml:"IsTruncated"`
	Next      int      `xml:"NextPartNumberMarker"`
	Parts     []struct {
		Number int    `xml:"PartNumber"`
		ETag   string `xml:"ETag"`
		Size   int64  `xml:"Size"`
	} `xml:"Part"`
}

// Page converts x to a PartsPage. sums derives a part's checksums from its ETag.
func (x *XMLParts) Page(sums func(etag string) store.Checksums) *PartsPage {
	p := &PartsPage{Truncated: x.Truncated, Next: x.Next}
	for _, part := range x.Parts {
		etag := Unquote(part.ETag)
		p.Parts = append(p.Parts, store.Part{Number: part.Number, Size: part.Size, ETag: etag, Sums: sums(etag)})
	}
	return p
}

// PartsQuery returns the sorted query string of an S3-style ListParts request.
func PartsQuery(pageSize, last int, id string) string {
	query := "max-parts=" + strconv.Itoa(pageSize)
	if last > 0 {
		query += "&part-number-marker=" + strconv.Itoa(last)
	}
	return query + "&uploadId=" + EscapeQuery(id)
}

// XMLUploadID is an S3-style response to CreateMultipartUpload.
type XMLUploadID struct {
	XMLName xml.Name `xml:"InitiateMultipartUploadResult"`
	ID      string   `xml:"UploadId"`
}

// XMLCompleted is an S3-style response to CompleteMultipartUpload.
type XMLCompleted struct {
	XMLName xml.Name `xml:"CompleteMultipartUploadResult"`
	ETag    string   `xml:"ETag"`
}

// CompletionXML returns the body of an S3-style CompleteMultipartUpload request.
func CompletionXML(parts []store.Part) ([]byte, error) {
	type part struct {
		Number int    `xml:"PartNumber"`
		ETag   string `xml:"ETag"`
	}
	doc := struct {
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Parts   []part   `xml:"Part"`
	}{Parts: make([]part, 0, len(parts))}
	for _, p := range parts {
		doc.Parts = append(doc.Parts, part{p.Number, Quote(p.ETag)})
	}
	return xml.Marshal(doc)
}

// SizeOf returns the total size of parts, in bytes.
func SizeOf(parts []store.Part) int64 {
	var size int64
	for _, p := range parts {
		size += p.Size
	}
	return size
}

// BeforeCommit calls opts.BeforeCommit, if it is set, and wraps its error with class Canceled.
func BeforeCommit(op, key string, opts *store.PutOptions) error {
	if opts.BeforeCommit == nil {
		return nil
	}
	if err := opts.BeforeCommit(); err != nil {
		return &store.Error{Op: op, Key: key, Class: store.Canceled, Err: err}
	}
	return nil
}

// PartQuery returns the query string that identifies part n of an upload.
func PartQuery(n int, id string) string {
	return "partNumber=" + strconv.Itoa(n) + "&uploadId=" + EscapeQuery(id)
}

// PartOf returns the Part for a successful upload. It fails if the server returned no ETag.
func PartOf(op, key string, n int, size int64, etag string, sums store.Checksums) (store.Part, error) {
	if etag = Unquote(etag); etag == "" {
		return store.Part{}, MissingField(op, key, "ETag")
	}
	return store.Part{Number: n, Size: size, ETag: etag, Sums: sums}, nil
}
