package account

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/test/servers"
)

// concurrency is the number of buckets that Fill and Read work on at once.
const concurrency = 8

// Client accesses one server. It is safe for concurrent use.
type Client struct {
	S3     *s3.Client // for requests that this package has no method for
	server *servers.S3Server
	http   *http.Client
}

// New returns a client that uses the server's root account. It repeats a write only if the server
// was too busy for it, because any other repetition could add a version.
func New(server *servers.S3Server) *Client {
	transport := &http.Transport{MaxIdleConnsPerHost: 2 * concurrency, DisableKeepAlives: server.StrayChunks}
	c := &Client{server: server, http: &http.Client{Transport: retryingTransport{transport}}}
	c.S3 = s3.New(s3.Options{
		BaseEndpoint: &server.URL, Region: server.Region, UsePathStyle: true,
		HTTPClient: c.http, Retryer: aws.NopRetryer{},
		Credentials: credentials.NewStaticCredentialsProvider(server.AccessKey, server.SecretKey, ""),
	})
	return c
}

// Kind is the versioning state of a bucket.
type Kind string

// The kinds of buckets.
const (
	Unversioned Kind = "unversioned"
	Enabled     Kind = "enabled"
	Suspended   Kind = "suspended"
	Locked      Kind = "locked" // versioning and Object Lock are enabled
)

// CreateBucket creates an empty bucket.
func (c *Client) CreateBucket(ctx context.Context, name string, kind Kind) error {
	in := &s3.CreateBucketInput{Bucket: &name}
	if kind == Locked {
		in.ObjectLockEnabledForBucket = aws.Bool(true)
	}
	if _, err := c.S3.CreateBucket(ctx, in); err != nil {
		return fmt.Errorf("create bucket %s: %w", name, err)
	}
	if kind == Enabled || kind == Suspended {
		return c.SetVersioning(ctx, name, kind)
	}
	return nil
}

// SetVersioning enables or suspends versioning. kind must be Enabled or Suspended.
func (c *Client) SetVersioning(ctx context.Context, bucket string, kind Kind) error {
	config := &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}
	if kind == Suspended {
		config.Status = types.BucketVersioningStatusSuspended
	}
	_, err := c.S3.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &bucket, VersioningConfiguration: config})
	if err != nil {
		return fmt.Errorf("set versioning of %s: %w", bucket, err)
	}
	return nil
}

// ExcludeFromVersioning enables versioning at MinIO, except for the keys with a prefix.
func (c *Client) ExcludeFromVersioning(ctx context.Context, bucket, prefix string) error {
	_, err := c.send(ctx, http.MethodPut, bucket+"?versioning=", "<VersioningConfiguration><Status>Enabled</Status>"+
		"<ExcludedPrefixes><Prefix>"+prefix+"</Prefix></ExcludedPrefixes></VersioningConfiguration>")
	return err
}

// ignoreStatus returns nil if err is a response with one of the given HTTP status codes, and err
// otherwise.
func ignoreStatus(err error, codes ...int) error {
	var response interface{ HTTPStatusCode() int }
	if errors.As(err, &response) && slices.Contains(codes, response.HTTPStatusCode()) {
		return nil
	}
	return err
}
