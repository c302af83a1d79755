//go:build integration && linux

package gate

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// This file has the routines that applications follow beside the writers.

const (
	// tagsSuffix turns a key into the name under which the history holds its tag.
	tagsSuffix = "?tagging"
	// erasedPrefix begins the keys that lose a version.
	erasedPrefix = "erased/"
)

// putText writes an object, and returns its version ID and whether that succeeded.
func (c *client) putText(ctx context.Context, key string) (value string, version *string, ok bool) {
	text := fmt.Sprintf("%016x", c.random.Uint64())
	value = hash([]byte(text))
	ok = c.record(ctx, "put", key, func(ctx context.Context) (string, error) {
		out, err := c.s3.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(bucket), Key: &key, Body: strings.NewReader(text)})
		if err == nil {
			version = out.VersionId
		}
		return value, err
	})
	return value, version, ok
}

// rewriteHotKey replaces one object, as a lease or a counter does.
func (c *client) rewriteHotKey(ctx context.Context) { c.putText(ctx, "hot") }

// retag changes the tag of an object, and now and then begins with a new one.
func (c *client) retag(ctx context.Context) {
	key := fmt.Sprint("tagged/", c.keys)
	if !c.exists[key] || c.random.IntN(8) == 0 {
		c.keys++
		key = fmt.Sprint("tagged/", c.keys)
		if _, _, c.exists[key] = c.putText(ctx, key); !c.exists[key] {
			return
		}
	}
	value := fmt.Sprintf("%016x", c.random.Uint64())
	c.record(ctx, "tag", key+tagsSuffix, func(ctx context.Context) (string, error) {
		tags := &types.Tagging{TagSet: []types.Tag{{Key: aws.String("state"), Value: &value}}}
		_, err := c.s3.PutObjectTagging(ctx, &s3.PutObjectTaggingInput{Bucket: aws.String(bucket), Key: &key, Tagging: tags})
		return value, err
	})
}

// readTag returns the value of an object's tag, or absent.
func (c *clients) readTag(ctx context.Context, key string) (string, error) {
	out, err := c.s3.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: aws.String(bucket), Key: &key})
	if err != nil || len(out.TagSet) == 0 {
		return absent, err
	}
	return aws.ToString(out.TagSet[0].Value), nil
}

// eraseVersion writes two versions of a new key, and deletes either one for good.
func (c *client) eraseVersion(ctx context.Context) {
	c.keys++
	key := fmt.Sprint(erasedPrefix, c.keys)
	var values [2]string
	var versions [2]*string
	for i := range values {
		var ok bool
		if values[i], versions[i], ok = c.putText(ctx, key); !ok {
			return
		}
		c.pause()
	}
	erased := c.random.IntN(2)
	c.record(ctx, "erase", key, func(ctx context.Context) (string, error) {
		_, err := c.s3.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: aws.String(bucket), Key: &key, VersionId: versions[erased]})
		return values[1-erased], err
	})
}

// abandonUpload begins a multipart upload, and neither completes nor aborts it.
func (c *client) abandonUpload(ctx context.Context) {
	c.keys++
	input := &s3.CreateMultipartUploadInput{Bucket: aws.String(bucket), Key: aws.String(fmt.Sprint("abandoned/", c.keys))}
	_, _ = c.s3.CreateMultipartUpload(unrecorded(ctx), input) // Nobody waits for its result.
	for range slowPace / fastPace {
		if c.fast.Load() {
			c.pause()
		}
	}
}

// unrecorded returns the context for a request that is not part of the history.
func unrecorded(ctx context.Context) context.Context {
	return context.WithValue(ctx, operationKey{}, new(operation))
}

// createScratchBucket creates a bucket with one object.
func (c *clients) createScratchBucket(t *testing.T, name string) {
	t.Helper()
	ctx := unrecorded(t.Context())
	_, err := c.s3.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &name})
	must(t, err)
	_, err = c.s3.PutObject(ctx, &s3.PutObjectInput{Bucket: &name, Key: aws.String("result"), Body: strings.NewReader(name)})
	must(t, err)
}

// deleteScratchBucket empties and deletes a bucket of createScratchBucket.
func (c *clients) deleteScratchBucket(t *testing.T, name string) {
	t.Helper()
	ctx := unrecorded(t.Context())
	_, err := c.s3.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &name, Key: aws.String("result")})
	must(t, err)
	_, err = c.s3.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: &name})
	must(t, err)
}

// hasBucket reports whether the server behind the gate has a bucket.
func (c *clients) hasBucket(t *testing.T, name string) bool {
	t.Helper()
	out, err := c.s3.ListBuckets(unrecorded(t.Context()), &s3.ListBucketsInput{})
	must(t, err)
	for _, b := range out.Buckets {
		if aws.ToString(b.Name) == name {
			return true
		}
	}
	return false
}
