package wire

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// OpListVersions is the Op of errors from version listings.
const OpListVersions = "list versions"

// maxVersionID is the maximum length of a version ID in bytes
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/versioning-workflows.html).
const maxVersionID = 1024

// VersionsXML is the response to ListObjectVersions in S3, OSS and COS
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListObjectVersions.html). The SDKs return
// versions and delete markers separately, which loses their order.
type VersionsXML struct {
	XMLName   xml.Name `xml:"ListVersionsResult"`
	Encoding  string   `xml:"EncodingType"`
	Truncated string   `xml:"IsTruncated"`
	Folded    string   `xml:"CommonPrefixes>Prefix"` // should be empty, because we never send a delimiter
	NextKey   string   `xml:"NextKeyMarker"`
	NextID    string   `xml:"NextVersionIdMarker"`
	// Entries holds the Version and DeleteMarker elements in the order of the document.
	Entries []VersionEntry `xml:",any"`
}

// VersionEntry is one version or delete marker in a listing, with its fields still unparsed.
type VersionEntry struct {
	XMLName xml.Name
	Entry
	ID     string `xml:"VersionId"`
	Latest string `xml:"IsLatest"`
}

// The names of the elements that are entries.
const (
	elementVersion = "Version"
	elementMarker  = "DeleteMarker"
)

// IsMarker reports whether the entry is a delete marker.
func (e *VersionEntry) IsMarker() bool { return e.XMLName.Local == elementMarker }

// ParseVersions parses one page of a version listing.
func ParseVersions(data []byte) (*VersionsXML, error) {
	page, err := ParseXML(data, "ListVersionsResult", (*VersionsXML).field)
	if err != nil {
		return nil, fmt.Errorf("the response is not a version listing: %w", err)
	}
	entries := page.Entries[:0]
	for _, e := range page.Entries { // encoding/xml also collects unrelated elements
		if name := e.XMLName.Local; name == elementVersion || name == elementMarker {
			entries = append(entries, e)
		}
	}
	page.Entries = entries
	return page, nil
}

// field parses one child element of a page.
func (p *VersionsXML) field(x *Scanner, e Element) error {
	name := elementVersion
	switch string(e.Name) {
	case "EncodingType":
		return x.Text(e, &p.Encoding)
	case "IsTruncated":
		return x.Text(e, &p.Truncated)
	case "NextKeyMarker":
		return x.Text(e, &p.NextKey)
	case "NextVersionIdMarker":
		return x.Text(e, &p.NextID)
	case "CommonPrefixes":
		return ErrNotSimple
	case elementMarker:
		name = elementMarker
	case elementVersion:
	default:
		return x.Skip(e)
	}
	p.Entries = append(p.Entries, VersionEntry{XMLName: xml.Name{Local: name}})
	return Children(x, e, &p.Entries[len(p.Entries)-1], (*VersionEntry).field)
}

// field parses one child element of an entry.
func (e *VersionEntry) field(x *Scanner, child Element) error {
	switch string(child.Name) {
	case "VersionId":
		return x.Text(child, &e.ID)
	case "IsLatest":
		return x.Text(child, &e.Latest)
	}
	return e.Entry.field(x, child)
}

// VersionsQuery returns the sorted query of ListObjectVersions, for a store with the given prefix.
// Its last parameter is "versions", without "=".
func VersionsQuery(prefix string, q store.VersionQuery) string {
	query := "encoding-type=url"
	if marker := ValidPrefix(q.KeyMarker); marker != "" || q.IDMarker != "" {
		query += "&key-marker=" + EscapeQuery(prefix+marker)
	}
	query += "&max-keys=" + strconv.Itoa(min(cmp.Or(q.Max, usualPage), usualPage))
	if full := prefix + ValidPrefix(q.Prefix); full != "" {
		query += "&prefix=" + EscapeQuery(full)
	}
	if q.IDMarker != "" {
		query += "&version-id-marker=" + EscapeQuery(q.IDMarker)
	}
	return query + "&versions"
}

// ReadVersions parses a response to ListObjectVersions and closes its body.
func ReadVersions(resp *http.Response) (*VersionsXML, error) {
	data, err := ReadDocument(resp)
	if err != nil {
		return nil, err
	}
	return ParseVersions(data)
}

// Page converts the response for a store with the given prefix. The function object converts a
// version, given its relative key.
func (p *VersionsXML) Page(prefix string, object func(string, *Entry) (store.Object, error)) (store.VersionPage, error) {
	page, err := p.convert(prefix, object)
	if err != nil {
		return store.VersionPage{}, &store.Error{Op: OpListVersions, Class: store.Permanent, Hint: "this listing cannot be trusted", Err: err}
	}
	return page, nil
}

func (p *VersionsXML) convert(prefix string, object func(string, *Entry) (store.Object, error)) (page store.VersionPage, err error) {
	if p.Folded != "" {
		return page, errors.New("the server grouped keys into a common prefix, although no delimiter was requested")
	}
	page.Entries = make([]store.Version, len(p.Entries))
	for i := range p.Entries {
		e, v := &p.Entries[i], &page.Entries[i]
		if v.Key, err = p.relative(prefix, e.Key); err != nil {
			return page, err
		}
		if len(e.ID) > maxVersionID {
			return page, fmt.Errorf("key %q has a version ID of %d bytes", Truncate(v.Key, 200), len(e.ID))
		}
		// COS leaves the ID of a null version empty.
		v.ID, v.Marker, v.Latest = cmp.Or(e.ID, store.NullVersion), e.IsMarker(), e.Latest == "true"
		v.ModTime = e.Written()
		if v.Marker {
			continue
		}
		if v.Object, err = object(v.Key, &e.Entry); err != nil {
			return page, err
		}
	}
	page.Truncated = p.Truncated == "true"
	if !page.Truncated {
		return page, nil
	}
	if p.NextKey == "" {
		return page, errors.New("the page is truncated but has no NextKeyMarker")
	}
	page.NextID = p.NextID
	page.NextKey, err = p.relative(prefix, p.NextKey)
	return page, err
}

// relative decodes a key and removes the store's prefix.
func (p *VersionsXML) relative(prefix, text string) (string, error) {
	key := text
	if p.Encoding == "url" {
		var err error
		if key, err = url.QueryUnescape(text); err != nil {
			return "", fmt.Errorf("key %q: %w", Truncate(text, 200), err)
		}
	}
	rel, ok := strings.CutPrefix(key, prefix)
	if !ok {
		return "", fmt.Errorf("key %q is outside the prefix %q", Truncate(key, 200), Truncate(prefix, 200))
	}
	return rel, nil
}

// ReadVersionState parses a response to GetBucketVersioning and closes its body.
func ReadVersionState(resp *http.Response) (store.VersionState, error) {
	var doc struct {
		XMLName xml.Name `xml:"VersioningConfiguration"`
		Status  string   `xml:"Status"`
	}
	data, err := ReadDocument(resp)
	if err != nil || len(data) == 0 {
		return store.VersionState{}, err
	}
	if err := xml.Unmarshal(data, &doc); err != nil {
		return store.VersionState{}, Permanent(OpGetVersioning, "", fmt.Errorf("the response is not a versioning state: %w", err))
	}
	return store.VersionState{
		Enabled: strings.EqualFold(doc.Status, "Enabled"), Suspended: strings.EqualFold(doc.Status, "Suspended"),
	}, nil
}

// OpGetVersioning is the Op of errors from reading the versioning state.
const OpGetVersioning = "get versioning"

// ReadVersioning implements store.VersionSource.VersionState for S3-style APIs.
func (b *Base) ReadVersioning(ctx context.Context) (store.VersionState, error) {
	resp, err := b.Calls.Do(ctx, Request{Op: OpGetVersioning, Method: http.MethodGet, Bucket: true, Query: "versioning"})
	if err != nil {
		return store.VersionState{}, err
	}
	state, err := ReadVersionState(resp)
	return state, Wrap(ctx, OpGetVersioning, "", err)
}

// VersionsInXML implements store.VersionSource.ListVersions for S3-style APIs.
func (b *Base) VersionsInXML(ctx context.Context, q store.VersionQuery) (store.VersionPage, error) {
	resp, err := b.Calls.Do(ctx, Request{Op: OpListVersions, Method: http.MethodGet, Bucket: true, Query: VersionsQuery(b.Prefix, q)})
	if err != nil {
		return store.VersionPage{}, err
	}
	doc, err := ReadVersions(resp)
	if err != nil {
		return store.VersionPage{}, Wrap(ctx, OpListVersions, "", err)
	}
	return doc.Page(b.Prefix, b.Pages.Object)
}

// MarkerHeaders names a vendor's response headers for a delete marker, in canonical form.
type MarkerHeaders struct{ IsMarker, VersionID string }

// ID returns the ID of the marker that a response to DELETE reports, or "" if it reports none.
func (m MarkerHeaders) ID(h http.Header) string {
	if h.Get(m.IsMarker) != "true" {
		return ""
	}
	return cmp.Or(h.Get(m.VersionID), store.NullVersion)
}

// DeleteToMarker implements store.VersionDestination.PutMarker for a vendor without stamps.
func (b *Base) DeleteToMarker(ctx context.Context, key string, stamp store.VersionStamp, names MarkerHeaders) (string, error) {
	const op = "delete"
	if stamp != (store.VersionStamp{}) {
		return "", Permanent(op, key, ErrNoStamps)
	}
	h, err := b.Calls.Discard(ctx, Request{Op: op, Method: http.MethodDelete, Key: key})
	if err != nil {
		return "", IgnoreNotFound(err)
	}
	return names.ID(h), nil
}
