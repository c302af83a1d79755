package fakehttp

import (
	"net/url"
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// XMLTime formats a time as S3-style documents do.
func XMLTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// XMLParts is one page of an S3-style listing of parts. A fake embeds it in its own document.
type XMLParts struct {
	PartNumberMarker     int
	NextPartNumberMarker int
	MaxParts             int
	IsTruncated          bool
	Part                 []xmlPart
}

type xmlPart struct {
	PartNumber         int
	LastModified, ETag string
	Size               int
}

// PartsPage returns up to n parts after the marker in the query.
func PartsPage(parts []*memory.Part, query url.Values, n int) XMLParts {
	marker, _ := strconv.Atoi(query.Get("part-number-marker"))
	page, more := memory.PageOf(parts, marker, n)
	doc := XMLParts{PartNumberMarker: marker, MaxParts: n, IsTruncated: more}
	for _, p := range page {
		doc.Part = append(doc.Part, xmlPart{p.Number, XMLTime(p.Modified), `"` + p.ETag + `"`, len(p.Data)})
		doc.NextPartNumberMarker = p.Number
	}
	return doc
}
