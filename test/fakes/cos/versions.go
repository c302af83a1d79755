package cos

import (
	"net/http"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// versionDialect lists the null version with an empty ID. We infer that from the page cited at
// listVersions, which allows for an empty NextVersionIdMarker. The two errors, and that delete
// markers accumulate, are unconfirmed: we assume that COS behaves like S3.
var versionDialect = fakehttp.VersionDialect[*fault]{
	IDHeader: "X-Cos-Version-Id", MarkerHeader: "X-Cos-Delete-Marker",
	NoSuchVersion: &fault{404, "NoSuchVersion", "The specified version does not exist."},
	IsMarker:      &fault{405, "MethodNotAllowed", "The specified method is not allowed against this resource."},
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

// listVersions handles GET Bucket Object versions
// (https://www.tencentcloud.com/document/product/436/31551).
func (c *call) listVersions() *fault {
	doc, bad := c.XMLVersions(fakehttp.MaxPageSize)
	if bad != nil {
		return bad
	}
	return c.answer(doc)
}
