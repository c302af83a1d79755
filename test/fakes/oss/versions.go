package oss

import (
	"net/http"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// versionDialect has the header names that the vendor's Go SDK reads. The two errors are unconfirmed:
// we assume that they are those of S3.
var versionDialect = fakehttp.VersionDialect[*fault]{
	IDHeader: "X-Oss-Version-Id", MarkerHeader: "X-Oss-Delete-Marker", ListedNull: memory.NullVersion, ListsType: true,
	NoSuchVersion: &fault{404, "NoSuchVersion", "The specified version does not exist.", "", ""},
	IsMarker:      &fault{405, "MethodNotAllowed", "The specified method is not allowed against this resource.", "", ""},
}

// versioning handles the requests that read and set a bucket's versioning state.
func (c *call) versioning() *fault {
	if c.R.Method == http.MethodGet {
		return c.answer(fakehttp.XMLVersioning{Status: c.Bucket.Versioning()})
	}
	var doc fakehttp.XMLVersioning
	if bad := c.document(&doc); bad != nil {
		return bad
	}
	if doc.Status != memory.Enabled && doc.Status != memory.Suspended {
		return malformed("unknown Status")
	}
	c.Bucket.SetVersioning(doc.Status)
	return nil
}

// listVersions handles ListObjectVersions
// (https://help.aliyun.com/zh/oss/developer-reference/listobjectversions).
func (c *call) listVersions() *fault {
	doc, bad := c.XMLVersions(usualKeys)
	if bad != nil {
		return bad
	}
	return c.answer(doc)
}
