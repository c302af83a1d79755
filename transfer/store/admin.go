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

// KeyTrial asks whether a key other than the store's own can use a bucket of the store's server.
type KeyTrial struct {
	As     Credentials
	Bucket string
	Write  bool // test the permission to write instead of that to list
}

// KeyResult is the outcome of a KeyTrial.
type KeyResult int

// The values of KeyResult. Zero means that the trial was inconclusive.
const (
	KeyAllowed  KeyResult = iota + 1
	KeyDenied             // the key lacks the permission
	KeyRejected           // the server does not know the key, or has another secret for it
	KeyNoBucket           // the key does not see the bucket
)

// AccessTester is implemented by stores that can test the access of other clients. Its requests change
// nothing.
type AccessTester interface {
	TryKey(ctx context.Context, trial KeyTrial) (KeyResult, error)
	// HasLocalName reports whether only the store's own key can find the bucket by its name. For a missing
	// bucket, it reports whether that would be so if the store created it.
	HasLocalName(ctx context.Context) (bool, error)
}
