package store

import (
	"context"
	"errors"
)

// OpCreateBucket is the Op of errors from creating a bucket.
const OpCreateBucket = "create bucket"

// BucketCreator is implemented by stores that can create their own bucket.
type BucketCreator interface {
	// BucketExists returns false only if the server states that the bucket does not exist. A bucket
	// of another account usually results in an error.
	BucketExists(ctx context.Context) (bool, error)
	// CreateBucket creates a private bucket in the location's region. Its error has the status 409
	// if the name is in use. Call BucketExists before each attempt: in us-east-1, Amazon S3 accepts
	// the request for an existing bucket and resets its ACL.
	CreateBucket(ctx context.Context, opts BucketOptions) error
}

// BucketOptions holds the properties that must be chosen when a bucket is created.
type BucketOptions struct {
	ObjectLock bool // ignored by stores that do not implement VersionLocker
}

// BucketNameChecker is implemented by stores that can open buckets whose names they could not give
// to a new one.
type BucketNameChecker interface {
	// CheckBucketName returns an error if a new bucket cannot have the store's bucket name.
	CheckBucketName() error
}

// BucketConfig names a configuration document of a bucket by its subresource in the S3 API.
type BucketConfig string

// The configuration documents. The policy is JSON, and the others are XML.
const (
	ConfigVersioning BucketConfig = "versioning"
	ConfigObjectLock BucketConfig = "object-lock"
	ConfigEncryption BucketConfig = "encryption"
	ConfigCORS       BucketConfig = "cors"
	ConfigTags       BucketConfig = "tagging"
	ConfigLifecycle  BucketConfig = "lifecycle"
	ConfigPolicy     BucketConfig = "policy"
	ConfigWebsite    BucketConfig = "website"

	ConfigNotification BucketConfig = "notification"
	ConfigReplication  BucketConfig = "replication"
)

// LifecycleMinSize is the element of a lifecycle document that holds the default minimum object size
// for transitions. Amazon S3 transfers it in a header, and most other servers do not have it
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketLifecycleConfiguration.html).
const (
	LifecycleMinSize        = "TransitionDefaultMinimumObjectSize"
	DefaultLifecycleMinSize = "all_storage_classes_128K"
)

// BucketConfigurer is implemented by stores that can read and write configuration documents in the
// format of Amazon S3.
type BucketConfigurer interface {
	// HandlesConfig reports whether the other methods may be called for a document. It sends no
	// request, so the server may still lack the feature.
	HandlesConfig(name BucketConfig) bool
	// ReadConfig returns a document. The result is empty if the bucket has none. The error
	// matches errors.ErrUnsupported if the server does not implement the document. A server that
	// ignores the subresource may return any other document.
	ReadConfig(ctx context.Context, name BucketConfig) ([]byte, error)
	// WriteConfig replaces a document, or deletes it if document is nil. Some servers accept a
	// document without storing it. Delete only a document that ReadConfig has returned, because a
	// server that ignores the subresource would delete an empty bucket.
	WriteConfig(ctx context.Context, name BucketConfig, document []byte) error
}

// PublicInspector is implemented by stores whose buckets can be public without a policy in the format
// of Amazon S3.
type PublicInspector interface {
	// PublicByACL reports whether the bucket's ACL, or the vendor's equivalent, gives anyone access.
	PublicByACL(ctx context.Context) (bool, error)
}

// StatusOf returns the HTTP status of the error response in err, or 0 if there is none.
func StatusOf(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Status
	}
	return 0
}
