package wire

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Page is the response to ListObjectsV2 in S3 and OSS
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListObjectsV2.html,
// https://www.alibabacloud.com/help/en/oss/developer-reference/listobjectsv2).
type Page struct {
	XMLName   xml.Name `xml:"ListBucketResult"`
	Encoding  string   `xml:"EncodingType"`
	Truncated string   `xml:"IsTruncated"`
	Count     string   `xml:"KeyCount"`
	Folded    string   `xml:"CommonPrefixes>Prefix"` // should be empty, because we never send a delimiter
	Token     string   `xml:"NextContinuationToken"`
	Marker    string   `xml:"NextMarker"` // only in ListObjects V1, which COS uses; encoded like a key
	// First is set if the server responded in the ListObjects V1 format, whichever version was
	// requested.
	First   bool    `xml:"-"`
	Entries []Entry `xml:"Contents"`
}

// entryArrays holds the arrays of recycled pages. Their entries are zero.
var entryArrays = sync.Pool{New: func() any { return new([usualPage]Entry) }}

// newEntries returns an empty slice for about n entries.
func newEntries(n int) []Entry {
	if n < usualPage/2 {
		return make([]Entry, 0, n)
	}
	return entryArrays.Get().(*[usualPage]Entry)[:0]
}

// recycle removes the page's entries and lets another page use their memory. Strings that were
// copied from them remain valid.
func (p *Page) recycle() {
	if cap(p.Entries) == usualPage {
		all := p.Entries[:usualPage]
		clear(all)
		entryArrays.Put((*[usualPage]Entry)(all))
	}
	p.Entries = nil
}

// NextMarker returns the marker for the next page of a V1 listing, which is the greater of the
// page's last key and the server's NextMarker. It fails if that is not past marker.
func NextMarker(page *Page, marker string) (string, error) {
	plain := func(text string) string { return text }
	if page.Encoding == "url" {
		plain = Unescaped
	}
	next := plain(page.Marker)
	if n := len(page.Entries); n > 0 {
		next = max(next, plain(page.Entries[n-1].Key))
	}
	if next <= marker {
		return "", Permanent("list", "", errors.New("the listing does not advance to the next page"))
	}
	return next, nil
}

// Entry is one object in a listing, with its fields still unparsed.
type Entry struct {
	Key      string `xml:"Key"`
	Size     string `xml:"Size"`
	ETag     string `xml:"ETag"`
	Modified string `xml:"LastModified"`
	Type     string `xml:"Type"`         // OSS only: "Normal", "Multipart", "Appendable" or "Symlink"
	Class    string `xml:"StorageClass"` // such as "STANDARD"

	// The next fields come from MinIO's listings with metadata. Only the fast scanner sets them.

	HasMetadata bool   `xml:"-"`
	IsReplica   bool   `xml:"-"` // the object has arrived by replication
	Tags        string `xml:"-"` // as a URL query
	LockHeaders string `xml:"-"` // the XML of all stored headers if they may include a lock; otherwise ""

	// Known is the object's description if the provider has already built it, and nil otherwise.
	Known *store.Object `xml:"-"`
	// Listed is the provider's reading of the metadata, or nil.
	Listed *store.Listed `xml:"-"`
}

// Bytes parses the entry's size.
func (e *Entry) Bytes() (int64, error) {
	n, err := strconv.ParseUint(e.Size, 10, 63)
	if err != nil {
		return 0, fmt.Errorf("key %q has invalid size %q", Truncate(e.Key, 200), Truncate(e.Size, 50))
	}
	return int64(n), nil
}

// Written parses the entry's modification time. It returns the zero time if that is missing or
// invalid.
func (e *Entry) Written() time.Time {
	if t, ok := parseUsualTime(e.Modified); ok {
		return t
	}
	t, err := time.Parse(time.RFC3339Nano, e.Modified)
	if err != nil {
		return time.Time{}
	}
	return t.UTC()
}

// ParseListing parses one page of an S3-style listing.
func ParseListing(data []byte) (*Page, error) {
	page, err := ParseXML(data, rootListing, (*Page).field)
	if err != nil {
		return nil, fmt.Errorf("the response is not an object listing: %w", err)
	}
	return page, nil
}

const (
	rootListing = "ListBucketResult"
	usualPage   = 1000 // the maximum number of entries to preallocate
	usualEntry  = 200  // a low estimate of one entry's size in a page, in bytes
)

// field parses one child element of a page.
func (p *Page) field(x *Scanner, e Element) error {
	switch string(e.Name) {
	case "EncodingType":
		return x.Text(e, &p.Encoding)
	case "IsTruncated":
		return x.Text(e, &p.Truncated)
	case "KeyCount":
		return x.Text(e, &p.Count)
	case "CommonPrefixes":
		return Children(x, e, p, (*Page).commonPrefix)
	case "NextContinuationToken":
		return x.Text(e, &p.Token)
	case "Marker":
		p.First = true
		return x.Skip(e)
	case "NextMarker":
		return x.Text(e, &p.Marker)
	case "Contents":
		if p.Entries == nil {
			p.Entries = newEntries(x.Left()/usualEntry + 1)
		}
		p.Entries = append(p.Entries, Entry{})
		entry := &p.Entries[len(p.Entries)-1]
		for !e.empty && entry.usualField(x) {
		}
		return Children(x, e, entry, (*Entry).field)
	}
	return x.Skip(e)
}

// commonPrefix parses one child of a CommonPrefixes element.
func (p *Page) commonPrefix(x *Scanner, e Element) error {
	if string(e.Name) == "Prefix" {
		return x.Text(e, &p.Folded)
	}
	return x.Skip(e)
}

// complete returns an error if the page's own fields show that keys are missing from it.
func (p *Page) complete() error {
	if p.Folded != "" {
		return fmt.Errorf("the server grouped the keys under %q into a common prefix, although no delimiter was requested", Truncate(p.Folded, 200))
	}
	if n, err := strconv.Atoi(p.Count); err == nil && n > len(p.Entries) {
		return fmt.Errorf("a page has KeyCount %d but contains only %d", n, len(p.Entries))
	}
	return nil
}

// usualField is a fast path that parses the entry's next element if it has the exact form that all
// known servers use, and reports whether it did. This halves the cost of parsing a page. field
// handles all other elements.
func (e *Entry) usualField(x *Scanner) bool {
	if len(x.rest) < 2 {
		return false
	}
	switch x.rest[1] {
	case 'K':
		return x.leaf("<Key>", "</Key>", &e.Key)
	case 'L':
		return x.leaf("<LastModified>", "</LastModified>", &e.Modified)
	case 'E':
		return x.leaf("<ETag>", "</ETag>", &e.ETag)
	case 'T':
		return x.leaf("<Type>", "</Type>", &e.Type)
	case 'S':
		return x.leaf("<Size>", "</Size>", &e.Size) || x.leaf("<StorageClass>", "</StorageClass>", &e.Class)
	}
	return false
}

// field parses one child element of an entry.
func (e *Entry) field(x *Scanner, child Element) error {
	switch string(child.Name) {
	case "Key":
		return x.Text(child, &e.Key)
	case "Size":
		return x.Text(child, &e.Size)
	case "ETag":
		return x.Text(child, &e.ETag)
	case "LastModified":
		return x.Text(child, &e.Modified)
	case "Type":
		return x.Text(child, &e.Type)
	case "StorageClass":
		return x.Text(child, &e.Class)
	case "UserTags":
		return x.Text(child, &e.Tags)
	case "UserMetadata": // Its children have the names that users chose, which may not be valid XML.
		headers, err := x.raw(child, "</UserMetadata>")
		if bytes.Contains(headers, []byte("ock-")) {
			e.LockHeaders = string(headers)
		}
		e.IsReplica = bytes.Contains(headers, []byte("<X-Amz-Replication-Status>REPLICA<"))
		return err
	case "Internal":
		e.HasMetadata = true
	}
	return x.Skip(child)
}

// ListV1Query returns the query of ListObjects, sorted as signatures require.
func ListV1Query(prefix, marker string, keys int) string {
	query := "encoding-type=url"
	if marker != "" {
		query += "&marker=" + EscapeQuery(marker)
	}
	return query + "&max-keys=" + strconv.Itoa(keys) + "&prefix=" + EscapeQuery(prefix)
}
