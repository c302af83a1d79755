package s3

import (
	"net/http"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
)

// A bucket has versions once the test has called SetVersioning
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/versioning-workflows.html).

var dialect = &fakehttp.Dialect[*fault]{
	Escape: escape, CapPageSize: true,
	BadPageSize: func(parameter string) *fault { return &fault{400, "InvalidArgument", "Invalid " + parameter} },
	Versions: fakehttp.VersionDialect[*fault]{
		IDHeader: "X-Amz-Version-Id", MarkerHeader: "X-Amz-Delete-Marker", ListedNull: "null",
		NoSuchVersion: &fault{404, "NoSuchVersion", "The specified version does not exist."},
		IsMarker:      &fault{405, "MethodNotAllowed", "The specified method is not allowed against this resource."},
	},
}

// versioned returns the request in the form that the shared code for versions takes.
func (c *call) versioned() *fakehttp.Call[*fault] {
	return &fakehttp.Call[*fault]{Dialect: dialect, W: c.w, R: c.r, Query: c.q, Bucket: c.s.Bucket, Key: c.key, Now: time.Now}
}

// isAboutVersions reports whether the request reads the versioning state or the versions of a bucket that
// has them.
func (c *call) isAboutVersions() bool {
	return c.key == "" && c.r.Method == http.MethodGet && c.s.Versioning() != "" && (c.q.Has("versioning") || c.q.Has("versions"))
}

func (c *call) describeVersions() *fault {
	if c.q.Has("versioning") {
		c.write(fakehttp.XMLVersioning{Status: c.s.Versioning()})
		return nil
	}
	doc, bad := c.versioned().XMLVersions(1000)
	if bad == nil {
		c.write(doc)
	}
	return bad
}
