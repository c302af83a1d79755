package keylist

import (
	"slices"
	"strings"
)

// bucketSchemes are the schemes with which Brigade and the vendors' tools name buckets.
var bucketSchemes = []string{"s3", "oss", "cos", "kodo", "bos", "azblob", "gs", "uss", "obs", "ks3", "jss", "tos", "us3"}

// ObjectURL is a key in a list that has the form SCHEME://BUCKET/KEY, as "s5cmd ls --show-fullpath" and
// "ossutil ls -s" print. These tools do not percent-encode the key.
type ObjectURL struct {
	Scheme, Bucket, Key string
}

// ParseObjectURL returns the URL in the first column of a line, if it has one.
func ParseObjectURL(line string) (u ObjectURL, ok bool) {
	scheme, rest, found := strings.Cut(line, "://")
	if !found || !slices.Contains(bucketSchemes, scheme) {
		return ObjectURL{}, false
	}
	rest, _, _ = strings.Cut(rest, "\t")
	bucket, key, _ := strings.Cut(rest, "/")
	return ObjectURL{scheme, bucket, key}, true
}
