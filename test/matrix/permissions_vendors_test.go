//go:build integration

package matrix_test

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/s3op"
)

// unlisted is the permission of a request that no list in the manual covers.
const unlisted = "unlisted"

// vendorRules connects a vendor's permissions to its page in the manual. The mapping from requests to
// permissions is our belief: it follows the vendors' naming, and has not been tried on their services.
type vendorRules struct {
	needs  func(*http.Request) []string
	denial string // the body of a 403 response
	// These expressions find the passages that grant permissions. One with two groups has the source's
	// first, and the destination's second.
	source, destination string
	tags, acl           string // "" if the page has no such list
	deletion            string // the permission that a move adds at its source
}

// row matches a table row with columns for the source and the destination.
func row(feature string) string { return `\| .?` + feature + `[^|]*\|([^|]*)\|([^|]*)\|` }

const (
	xmlDenial = "<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>"
	jsonBlock = "```json(.*?)```"
)

var permissionRules = map[string]vendorRules{
	"s3": {
		needs: actions("amz", map[string]string{
			"ListObjects": "ListBucket", "HeadBucket": "ListBucket", "ListMultipartUploads": "ListBucketMultipartUploads",
			"HeadObject": "GetObject", "ListParts": "ListMultipartUploadParts",
			"CreateMultipartUpload": "PutObject", "UploadPart": "PutObject", "CompleteMultipartUpload": "PutObject",
		}),
		denial: xmlDenial, source: "Source policy.*?" + jsonBlock, destination: "Destination policy.*?" + jsonBlock,
		tags: row("preserve.tags"), acl: row("preserve.acl"), deletion: "DeleteObject",
	},
	"oss": {
		needs: actions("oss", map[string]string{
			"HeadObject": "GetObject", "CreateMultipartUpload": "PutObject", "UploadPart": "PutObject", "CompleteMultipartUpload": "PutObject",
		}),
		denial: xmlDenial, source: `keep only([^.]*)`, destination: jsonBlock,
		tags: row("preserve.tags"), acl: row("preserve.acl"), deletion: "DeleteObject",
	},
	"cos": {
		needs:  actions("cos", map[string]string{"ListObjects": "GetBucket", "CreateMultipartUpload": "InitiateMultipartUpload"}),
		denial: xmlDenial, source: `keep only([^.]*)`, destination: jsonBlock,
		tags: row("preserve.tags"), acl: row("preserve.acl"), deletion: "DeleteObject",
	},
	"bos": {
		needs: actions("bce", map[string]string{
			"ListObjects": "LIST", "ListMultipartUploads": "LIST", "GetObject": "READ", "HeadObject": "READ", "ListParts": "READ",
			"PutObject": "WRITE", "DeleteObject": "WRITE", "CreateMultipartUpload": "WRITE", "UploadPart": "WRITE",
			"CompleteMultipartUpload": "WRITE", "AbortMultipartUpload": "WRITE",
			"GetObjectTagging": "tags", "PutObjectTagging": "tags", "GetObjectAcl": "ACLs", "PutObjectAcl": "ACLs",
		}),
		denial: `{"code":"AccessDenied","message":"Access denied."}`,
		source: `Grant(.*?)on a source`, destination: `on a source,(.*?)on a destination`,
		tags: `object (tags) or`, acl: `or (ACLs)`, deletion: "WRITE",
	},
	"gs": {
		needs: gcsNeeds, denial: `{"error":{"code":403,"message":"Permission denied.","errors":[{"reason":"forbidden"}]}}`,
		source: row("Copying"), destination: `\| Copying[^|]*\|[^|]*\|(.*?Large objects[^\n]*)`, deletion: "storage.objects.delete",
	},
	"azblob": {
		needs: azureNeeds, denial: "<Error><Code>AuthorizationPermissionMismatch</Code><Message>Not authorized.</Message></Error>",
		source: `\| Source \|([^|]*)`, destination: `\| Destination \|([^|]*)`, tags: `preserve.tags[^|]*\|([^|]*)`, deletion: "delete",
	},
	"kodo": {
		needs: kodoNeeds, denial: `{"error":"access denied"}`,
		source: `\| Source \|([^|]*)`, destination: `\| Source \|(.*?Destination[^\n]*)`, deletion: "delete",
	},
	"uss": {
		needs: byMethod, denial: `{"code":40300011,"msg":"has no permission"}`,
		source: row("Copying"), destination: `\| Copying[^|]*\|[^|]*\|(.*?Deleting[^\n]*)`, deletion: "delete",
	},
}

// passages returns the text that an expression finds under "Permissions", for each side of a job.
func passages(t *testing.T, scheme, expression string) (source, destination string) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "stores", scheme+".md"))
	if err != nil {
		t.Fatal(err)
	}
	if expression == "" {
		return "", ""
	}
	found := regexp.MustCompile(`(?s)## Permissions\n.*?` + expression).FindStringSubmatch(string(page))
	if found == nil {
		t.Fatalf("the permissions in %s.md do not match %s", scheme, expression)
	}
	return found[1] + "\n", found[len(found)-1] + "\n"
}

// actions maps the requests of an API like S3 to permissions, which have the name of the operation
// unless renamed has another. vendor is the part of a header's name that follows "x-".
func actions(vendor string, renamed map[string]string) func(*http.Request) []string {
	return func(r *http.Request) []string {
		q := s3op.Parse(r)
		verb, names := "Put", []string{q.Op.String()}
		if r.Method == http.MethodGet {
			verb = "Get"
		}
		switch {
		case q.Op == s3op.DeleteObjects:
			names[0] = "DeleteObject"
		case q.Key == "" && (q.Op == s3op.Other || q.Op == s3op.ListObjects && !q.Query.Has("prefix")),
			q.Key != "" && !strings.HasPrefix(q.Key, allowedFolder+"/"), q.Query.Has("versionId"):
			names[0] = unlisted
		case q.Query.Has("tagging"):
			names[0] = verb + "ObjectTagging"
		case q.Query.Has("acl"):
			names[0] = verb + "ObjectAcl"
		}
		if r.Header.Get("X-"+vendor+"-Tagging") != "" {
			names = append(names, "PutObjectTagging")
		}
		if r.Header.Get("X-"+vendor+"-Acl")+r.Header.Get("X-"+vendor+"-Object-Acl") != "" {
			names = append(names, "PutObjectAcl")
		}
		for i, name := range names {
			if other, ok := renamed[name]; ok {
				names[i] = other
			}
		}
		return names
	}
}

func byMethod(r *http.Request) []string {
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		return []string{"read"}
	case http.MethodDelete:
		return []string{"delete"}
	}
	return []string{"write"}
}

func gcsNeeds(r *http.Request) []string {
	q, path, method := r.URL.Query(), r.URL.EscapedPath(), byMethod(r)[0]
	name := "objects." + map[string]string{"read": "get", "write": "create", "delete": "delete"}[method]
	switch {
	case q.Has("uploads") && method == "read":
		name = "multipartUploads.list"
	case q.Has("uploads"), q.Has("uploadId"):
		name = "multipartUploads." + map[string]string{"read": "listParts", "write": "create", "delete": "abort"}[method]
	case !strings.HasPrefix(path, "/storage/v1/b"):
	case strings.HasSuffix(path, "/o"):
		name = "objects.list"
	case !strings.Contains(path, "/o/"), strings.HasSuffix(path, "/acl"):
		name = unlisted
	}
	return []string{"storage." + name}
}

// azureNeeds returns the permissions of a container SAS.
func azureNeeds(r *http.Request) []string {
	switch q := r.URL.Query(); {
	case q.Get("restype") == "container" && q.Get("comp") == "list":
		return []string{"list"}
	case q.Has("restype"), q.Get("comp") == "list":
		return []string{unlisted}
	case q.Get("comp") == "tags":
		return []string{"tags"}
	case r.Header.Get("X-Ms-Tags") != "":
		return []string{"write", "tags"}
	}
	return byMethod(r)
}

// kodoNeeds returns the name of an API call. Downloads go to another host.
func kodoNeeds(r *http.Request) []string {
	call, _, _ := strings.Cut(r.URL.Path[1:], "/")
	switch {
	case call == "", strings.HasPrefix(r.URL.Path, "/buckets/"):
		call = "upload"
	case call == "v2", call == "v4":
		call = r.URL.Path[1:]
	}
	return []string{call}
}
