package fakehttp

import (
	"encoding/xml"
	"net/http"

	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// VersionDialect holds the rules in which vendors of S3-like versioning differ.
type VersionDialect[F Fault] struct {
	IDHeader, MarkerHeader string
	ListedNull             string // the ID of the null version in a listing
	ListsType              bool   // a listing has the type of each version
	NoSuchVersion          F
	IsMarker               F // the response to a read of a delete marker by its ID
}

// Object returns the version that the request names, or else the current object. It returns nil if
// that does not exist.
func (c *Call[F]) Object() *memory.Object {
	if c.Query.Has("versionId") {
		return c.Bucket.Version(c.Key, c.Query.Get("versionId"))
	}
	return c.Bucket.Get(c.Key)
}

// CheckVersion rejects a request other than DELETE for a missing version or a delete marker.
func (c *Call[F]) CheckVersion() (fault F) {
	if !c.Query.Has("versionId") || c.R.Method == http.MethodDelete {
		return fault
	}
	switch o := c.Object(); {
	case o == nil:
		return c.Dialect.Versions.NoSuchVersion
	case o.Marker:
		c.ReportVersion(o)
		return c.Dialect.Versions.IsMarker
	}
	return fault
}

// ReportVersion adds the version ID of o to the response, if it has one.
func (c *Call[F]) ReportVersion(o *memory.Object) {
	if o.Version != "" {
		c.W.Header().Set(c.Dialect.Versions.IDHeader, o.Version)
	}
	if o.Marker {
		c.W.Header().Set(c.Dialect.Versions.MarkerHeader, "true")
	}
}

// Store calls Bucket.Put and reports the new version.
func (c *Call[F]) Store(o *memory.Object, allow func(*memory.Object) error) F {
	err := c.Bucket.Put(o, allow)
	if err == nil {
		c.ReportVersion(o)
	}
	return As[F](err)
}

// DeleteObject responds to a DELETE. With versioning, a request without a version ID adds a delete
// marker, even on top of another (https://alibabacloud.com/help/zh/oss/user-guide/delete-marker).
func (c *Call[F]) DeleteObject() {
	switch o := c.Object(); {
	case c.Bucket.Versioning() == "":
		c.Bucket.Delete(c.Key)
	case !c.Query.Has("versionId"):
		c.ReportVersion(c.Bucket.AddMarker(c.Key, c.Now()))
	case o != nil:
		c.Bucket.DeleteVersion(c.Key, o.Version)
		c.ReportVersion(o)
	}
	c.W.WriteHeader(http.StatusNoContent)
}

// XMLVersioning is a bucket's versioning state.
type XMLVersioning struct {
	XMLName xml.Name `xml:"VersioningConfiguration"`
	Status  string   `xml:",omitempty"`
}

// XMLVersions is one page of an S3-style version listing.
type XMLVersions struct {
	XMLName       xml.Name `xml:"ListVersionsResult"`
	Name, Prefix  string
	EncodingType  string `xml:",omitempty"`
	MaxKeys       int
	IsTruncated   bool
	NextKeyMarker string `xml:",omitempty"`
	NextID        string `xml:"NextVersionIdMarker,omitempty"`
	Entries       []xmlVersion
}

type xmlVersion struct {
	XMLName                  xml.Name // Version or DeleteMarker
	Key                      string
	ID                       string `xml:"VersionId"`
	IsLatest                 bool
	LastModified             string
	ETag, Type, StorageClass string `xml:",omitempty"`
	Size                     *int
}

// XMLVersions returns the page of versions that an S3-style request selects. usual is the default
// page size.
func (c *Call[F]) XMLVersions(usual int) (doc XMLVersions, fault F) {
	var none F
	n, fault := c.PageSize("max-keys", usual)
	if fault != none {
		return doc, fault
	}
	prefix := c.Query.Get("prefix")
	page, more := c.Bucket.ListVersions(prefix, c.Query.Get("key-marker"), c.Query.Get("version-id-marker"), n)
	doc = XMLVersions{
		Name: c.BucketName, Prefix: c.Encoded(prefix), EncodingType: c.Query.Get("encoding-type"), MaxKeys: n, IsTruncated: more,
	}
	for _, v := range page {
		e := xmlVersion{Key: c.Encoded(v.Key), ID: v.Version, IsLatest: v.Latest, LastModified: XMLTime(v.Modified)}
		e.XMLName.Local = "DeleteMarker"
		if !v.Marker {
			e.XMLName.Local, e.ETag, e.StorageClass, e.Size = "Version", `"`+v.ETag+`"`, v.Class, new(len(v.Data))
		}
		if c.Dialect.Versions.ListsType {
			e.Type = v.Type
		}
		if e.ID == memory.NullVersion {
			e.ID = c.Dialect.Versions.ListedNull
		}
		if more {
			doc.NextKeyMarker, doc.NextID = e.Key, e.ID
		}
		doc.Entries = append(doc.Entries, e)
	}
	return doc, none
}
