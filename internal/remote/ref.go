package remote

import (
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Ref is a location of the form NAME:bucket/prefix.
type Ref struct {
	Name   string
	Bucket string // "" for NAME: alone
	Path   string // literal: it has no escapes and no options
}

// ParseRef splits text that has the form NAME:bucket/prefix. It does not check that the remote
// exists. ok is false for URLs, for Windows paths, and for paths with a slash before the colon.
func ParseRef(text string) (ref Ref, ok bool) {
	name, rest, found := strings.Cut(text, ":")
	if !found || strings.HasPrefix(rest, "//") || CheckName(name) != nil {
		return Ref{}, false
	}
	bucket, path, _ := strings.Cut(strings.TrimPrefix(rest, "/"), "/")
	return Ref{Name: name, Bucket: bucket, Path: path}, true
}

// String returns the text that ParseRef parses as r.
func (r Ref) String() string {
	if r.Bucket == "" {
		return r.Name + ":"
	}
	return r.Name + ":" + r.Bucket + "/" + r.Path
}

// Place is like at.Plain, but also handles a location without a bucket, such as that of NAME: alone.
func Place(at store.Location) string {
	if at.Bucket == "" && at.Path == "" {
		return strings.Replace(at.Plain(), ":///", "://", 1)
	}
	return at.Plain()
}

var (
	// bucketPattern excludes every character that could end a host name, because the bucket may
	// become part of one. It allows Azure's $web and Ceph's TENANT:BUCKET.
	bucketPattern = lazyre.New(`^(?:\$?[\w.-]+|\w*:[a-z0-9][a-z0-9.-]+)$`)
	// queryPattern matches a URL option that selects a server or credentials.
	queryPattern = lazyre.New(`[?？&](?:endpoint|region|profile|account|domain|path_style|anonymous|access_key|secret_key)=`)
)

// Check rejects a reference that has an invalid bucket name, or that tries to set URL options. It
// accepts an empty bucket name. Its errors do not quote the reference, which may contain a secret.
func (r Ref) Check() error {
	switch {
	case strings.Contains(r.Bucket, "?") || queryPattern.MatchString(r.Path):
		return fmt.Errorf("a location in remote %s cannot have options; change the remote, or add another one", r.Name)
	case r.Bucket != "" && (!bucketPattern.MatchString(r.Bucket) || strings.Trim(r.Bucket, ".") == ""):
		return fmt.Errorf("invalid bucket name after %s:; write %s:BUCKET/PREFIX/", r.Name, r.Name)
	}
	return nil
}
