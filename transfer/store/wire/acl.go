package wire

import (
	"bytes"
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// publicGrant matches the ways in which the ACL of a bucket names everybody, or everybody who has an
// account with the vendor.
var publicGrant = lazyre.New(
	// S3 and COS: https://docs.aws.amazon.com/AmazonS3/latest/userguide/acl-overview.html
	`/groups/global/(All|Authenticated)Users|:anyone:anyone` +
		// OSS: https://www.alibabacloud.com/help/en/oss/developer-reference/getbucketacl
		`|<Grant>\s*public-read` +
		// BOS, as in the ACL of an object: https://cloud.baidu.com/doc/BOS/s/ekc5ua7o6
		`|"id"\s*:\s*"\*"` +
		// Cloud Storage: https://cloud.google.com/storage/docs/access-control/making-data-public
		`|"all(Authenticated)?Users"`)

// IsPublicACL reports whether the ACL of a bucket, in any vendor's format, has a grant for everybody. A
// server that ignores the subresource responds with a listing, whose keys mean nothing.
func IsPublicACL(document []byte) bool {
	return publicGrant.Match(document) && !bytes.Contains(document, []byte("<ListBucketResult"))
}

// ReadPublicACL sends a GET request for the ACL of a bucket, and calls IsPublicACL.
func (c *Caller) ReadPublicACL(ctx context.Context, r Request) (bool, error) {
	r.Op, r.Method = "get bucket ACL", http.MethodGet
	resp, err := c.Do(ctx, r)
	if err != nil {
		return false, err
	}
	document, err := ReadDocument(resp)
	return IsPublicACL(document), Wrap(ctx, r.Op, "", err)
}
