package account

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// PartSize is the smallest part that servers accept. Put uploads larger objects in parts.
const PartSize = 5 << 20

// Lock is the Object Lock state of a version. The zero value means no lock.
type Lock struct {
	Mode        string // GOVERNANCE, COMPLIANCE, or "" if the version has no retention
	RetainUntil time.Time
	LegalHold   bool
}

// Headers holds the HTTP headers of a version, other than its content type.
type Headers struct{ CacheControl, Disposition, Language string }

// Object is a version to write.
type Object struct {
	Data        []byte
	PartExtra   int // the number of bytes by which the first part is larger than PartSize
	PartGrowth  int // the number of bytes by which each part is larger than the one before
	ContentType string
	Metadata    map[string]string
	Tags        map[string]string
	Lock        Lock
	Headers     Headers
	Redirect    string // the website redirect
	Encryption  string // AES256, aws:kms, or "" for the bucket's default
}

// Put writes a version and returns its ID, which is "" if the server does not report one.
func (c *Client) Put(ctx context.Context, bucket, key string, o Object) (string, error) {
	in := &s3.PutObjectInput{
		Bucket: &bucket, Key: &key, Metadata: o.Metadata, ContentType: optional(o.ContentType),
		CacheControl: optional(o.Headers.CacheControl), ContentDisposition: optional(o.Headers.Disposition),
		ContentLanguage: optional(o.Headers.Language), WebsiteRedirectLocation: optional(o.Redirect),
		ServerSideEncryption: types.ServerSideEncryption(o.Encryption),
	}
	tags := url.Values{}
	for name, value := range o.Tags {
		tags.Set(name, value)
	}
	in.Tagging = optional(tags.Encode())
	put := c.putWhole
	if len(o.Data) > PartSize {
		put = c.putParts
	}
	id, err := put(ctx, in, o)
	if err != nil {
		return "", fmt.Errorf("write %s/%s: %w", bucket, key, err)
	}
	return id, c.SetLock(ctx, bucket, key, id, o.Lock)
}

func (c *Client) putWhole(ctx context.Context, in *s3.PutObjectInput, o Object) (string, error) {
	in.Body = bytes.NewReader(o.Data)
	out, err := c.S3.PutObject(ctx, in)
	if err != nil {
		return "", err
	}
	return aws.ToString(out.VersionId), nil
}

func (c *Client) putParts(ctx context.Context, in *s3.PutObjectInput, o Object) (string, error) {
	upload, err := c.S3.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{
		Bucket: in.Bucket, Key: in.Key, Metadata: in.Metadata, ContentType: in.ContentType, Tagging: in.Tagging,
		CacheControl: in.CacheControl, ContentDisposition: in.ContentDisposition, ContentLanguage: in.ContentLanguage,
		WebsiteRedirectLocation: in.WebsiteRedirectLocation, ServerSideEncryption: in.ServerSideEncryption,
	})
	if err != nil {
		return "", err
	}
	var parts []types.CompletedPart
	for data := o.Data; len(data) > 0; {
		part := data[:min(len(data), PartSize+o.PartExtra+len(parts)*o.PartGrowth)]
		data = data[len(part):]
		number := aws.Int32(int32(len(parts) + 1))
		out, err := c.S3.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: in.Bucket, Key: in.Key, UploadId: upload.UploadId, PartNumber: number, Body: bytes.NewReader(part),
		})
		if err != nil {
			return "", err
		}
		parts = append(parts, types.CompletedPart{ETag: out.ETag, PartNumber: number})
	}
	out, err := c.S3.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: in.Bucket, Key: in.Key, UploadId: upload.UploadId,
		MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	})
	if err != nil {
		return "", err
	}
	return aws.ToString(out.VersionId), nil
}

// SetLock adds the retention and the legal hold in lock to a version. It removes neither.
func (c *Client) SetLock(ctx context.Context, bucket, key, id string, lock Lock) error {
	if lock.Mode != "" {
		_, err := c.S3.PutObjectRetention(ctx, &s3.PutObjectRetentionInput{
			Bucket: &bucket, Key: &key, VersionId: &id,
			Retention: &types.ObjectLockRetention{
				Mode: types.ObjectLockRetentionMode(lock.Mode), RetainUntilDate: &lock.RetainUntil,
			},
		})
		if err != nil {
			return fmt.Errorf("set retention of %s/%s: %w", bucket, key, err)
		}
	}
	if lock.LegalHold {
		_, err := c.S3.PutObjectLegalHold(ctx, &s3.PutObjectLegalHoldInput{
			Bucket: &bucket, Key: &key, VersionId: &id,
			LegalHold: &types.ObjectLockLegalHold{Status: types.ObjectLockLegalHoldStatusOn},
		})
		if err != nil {
			return fmt.Errorf("set legal hold of %s/%s: %w", bucket, key, err)
		}
	}
	return nil
}

// SetTags replaces the tags of a key's current version.
func (c *Client) SetTags(ctx context.Context, bucket, key, name, value string) error {
	tagging := &types.Tagging{TagSet: []types.Tag{{Key: &name, Value: &value}}}
	_, err := c.S3.PutObjectTagging(ctx, &s3.PutObjectTaggingInput{Bucket: &bucket, Key: &key, Tagging: tagging})
	if err != nil {
		return fmt.Errorf("set tags of %s/%s: %w", bucket, key, err)
	}
	return nil
}

// Delete removes the version with the given ID. If id is "", it deletes the key, which adds a
// delete marker in a versioned bucket.
func (c *Client) Delete(ctx context.Context, bucket, key, id string) error {
	_, err := c.S3.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: &key, VersionId: optional(id)})
	if err != nil {
		return fmt.Errorf("delete %s/%s: %w", bucket, key, err)
	}
	return nil
}

func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
