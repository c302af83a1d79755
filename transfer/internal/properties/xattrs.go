package properties

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// HasOwnXattrs reports whether key is a file with extended attributes that were not added by its
// system.
func HasOwnXattrs(s store.Source, key string) bool {
	if files, ok := s.(store.XattrStore); ok {
		attrs, _, _ := files.Xattrs(key) // Not every file system has attributes.
		for name := range attrs {
			if !xattr.IsLocal(name) {
				return true
			}
		}
	}
	return false
}

// ComparesXattrs reports whether the job preserves the attributes of src, and a copy can show them.
func (r *Rules) ComparesXattrs(src *store.Object) bool {
	if !r.Keep.Xattrs {
		return false
	}
	return xattr.Comparable(r.Source, r.Destination, src.Kind, r.Metadata) && !r.IsFilledMarker(src)
}

// XattrDifference describes how the attributes of src differ from those of dst, which comes from a
// Stat, or returns "" if they do not. If lenient is set, only those that a write could set count.
func (r *Rules) XattrDifference(
	ctx context.Context, requests request.Client, src, dst *store.Object, lenient bool,
) (reason string, err error) {
	if !r.ComparesXattrs(src) {
		return "", nil
	}
	if src.Meta == nil && r.Source.Abilities().Metadata {
		full, err := proof.StatSource(ctx, requests, src)
		if err != nil {
			return "", err
		}
		src = &full
	}
	how := xattr.Comparison{Source: r.Source, Destination: r.Destination, Repairable: lenient}
	return how.Difference(src, dst)
}
