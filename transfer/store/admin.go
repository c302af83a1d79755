package store

import (
	"context"
	"net/url"
)

// AdminRequest is a request to MinIO's admin API.
type AdminRequest struct {
	Method string // "" means GET
	Path   string // relative to /minio/admin/v3/, such as "get-bucket-quota"
	Query  url.Values
	Body   []byte
	// Action is the permission that the error of a denied request names, such as "admin:ListTier".
	Action string
	// As signs the request instead of the store's credentials, unless it is zero.
	As Credentials
}

// AdminCaller is implemented by stores whose server may have MinIO's admin API.
type AdminCaller interface {
	// CallAdmin sends a request to the store's server and returns the response body. The error matches
	// errors.ErrUnsupported if the server lacks the API or the call, and IsDenied if a permission is
	// missing. Other servers take the path for an object in the bucket "minio", so write only after
	// a read has succeeded.
	CallAdmin(ctx context.Context, r AdminRequest) ([]byte, error)
}
