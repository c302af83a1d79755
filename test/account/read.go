package account

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/errgroup"
)

// State is the content of a server, by bucket name.
type State map[string]*Bucket

// Bucket is the content of a bucket.
type Bucket struct {
	Settings map[string]string     // as ReadSettings returns them
	Keys     map[string][]Version  // the history of each key, oldest first
	Rules    []types.LifecycleRule // set only by Inspect
}

// Version is one entry of a key's history.
type Version struct {
	ID          string
	Modified    time.Time
	Marker      bool // a delete marker, which has only an ID and a time
	Size        int64
	SHA256      string // of the content, in hexadecimal
	ContentType string
	Metadata    map[string]string
	Tags        map[string]string
	Lock        Lock
	Headers     Headers
	Redirect    string // the website redirect
	Encryption  string // AES256, aws:kms, or "" if the version is not encrypted
	Public      bool   // anyone can read the version; set only by Inspect, for current versions
}

// String returns "marker", or the start of the version's hash.
func (v Version) String() string {
	if v.Marker {
		return "marker"
	}
	return fmt.Sprintf("%.6s", v.SHA256)
}

// Count returns the numbers of versions and of delete markers.
func (s State) Count() (versions, markers int) {
	for _, b := range s {
		for _, history := range b.Keys {
			for _, v := range history {
				if v.Marker {
					markers++
				} else {
					versions++
				}
			}
		}
	}
	return versions, markers
}

// At returns the bucket as it was at time t: each key has only its newest version that is not later
// than t, and is absent if that is a delete marker. The zero time selects the current versions.
func (b *Bucket) At(t time.Time) *Bucket {
	then := &Bucket{Settings: b.Settings, Keys: map[string][]Version{}}
	for key, history := range b.Keys {
		for _, v := range slices.Backward(history) {
			if !t.IsZero() && v.Written().After(t) {
				continue
			}
			if !v.Marker {
				then.Keys[key] = []Version{v}
			}
			break
		}
	}
	return then
}

// Read returns the buckets whose names start with prefix, and downloads each of their versions.
func (c *Client) Read(ctx context.Context, prefix string) (State, error) {
	list, err := c.S3.ListBuckets(ctx, &s3.ListBucketsInput{})
	if err != nil {
		return nil, fmt.Errorf("list buckets: %w", err)
	}
	var mu sync.Mutex
	state := State{}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrency)
	for _, listed := range list.Buckets {
		if !strings.HasPrefix(*listed.Name, prefix) {
			continue
		}
		group.Go(func() error {
			b, err := c.ReadBucket(ctx, *listed.Name)
			mu.Lock()
			defer mu.Unlock()
			state[*listed.Name] = b
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return state, nil
}

// ReadBucket returns one bucket, and downloads each of its versions.
func (c *Client) ReadBucket(ctx context.Context, name string) (*Bucket, error) {
	settings, err := c.ReadSettings(ctx, name)
	if err != nil {
		return nil, err
	}
	list := c.List
	if c.server.VersionsOmitFolders && settings[Versioning] == "" {
		list = c.listCurrent
	}
	keys, err := list(ctx, name)
	if err != nil {
		return nil, err
	}
	for key, history := range keys {
		for i := range history {
			v := &history[i]
			if v.Marker {
				continue
			}
			id := &v.ID
			// versitygw does not find the tags of a current null version by its ID.
			if v.ID == NullID && i == len(history)-1 && settings[ObjectLock] == "" {
				id = nil
			}
			err := c.readVersion(ctx, &name, &key, id, v)
			if err == nil && settings[ObjectLock] != "" {
				v.Lock, err = c.readLock(ctx, &name, &key, id)
			}
			if err != nil {
				return nil, fmt.Errorf("read version %s of %s/%s: %w", v.ID, name, key, err)
			}
		}
	}
	return &Bucket{Settings: settings, Keys: keys}, nil
}

func (c *Client) readVersion(ctx context.Context, bucket, key, id *string, v *Version) error {
	out, err := c.S3.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: key, VersionId: id})
	if err != nil {
		return err
	}
	defer out.Body.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, out.Body); err != nil {
		return err
	}
	v.SHA256, v.ContentType, v.Metadata = fmt.Sprintf("%x", hash.Sum(nil)), aws.ToString(out.ContentType), out.Metadata
	v.Headers = Headers{aws.ToString(out.CacheControl), aws.ToString(out.ContentDisposition), aws.ToString(out.ContentLanguage)}
	v.Redirect, v.Encryption = aws.ToString(out.WebsiteRedirectLocation), string(out.ServerSideEncryption)
	if aws.ToInt32(out.TagCount) == 0 {
		return nil
	}
	return c.readTags(ctx, bucket, key, id, v)
}

func (c *Client) readTags(ctx context.Context, bucket, key, id *string, v *Version) error {
	tags, err := c.S3.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: bucket, Key: key, VersionId: id})
	if err != nil {
		return err
	}
	v.Tags = tagMap(tags.TagSet)
	return nil
}

// readLock uses the dedicated requests, because a server may omit the lock headers from a GET.
// Servers report a missing lock with status 400 or 404.
func (c *Client) readLock(ctx context.Context, bucket, key, id *string) (lock Lock, err error) {
	retention, err := c.S3.GetObjectRetention(ctx, &s3.GetObjectRetentionInput{Bucket: bucket, Key: key, VersionId: id})
	if ignoreStatus(err, http.StatusBadRequest, http.StatusNotFound) != nil {
		return lock, err
	}
	if err == nil && retention.Retention != nil {
		lock.Mode = string(retention.Retention.Mode)
		lock.RetainUntil = aws.ToTime(retention.Retention.RetainUntilDate).UTC()
	}
	hold, err := c.S3.GetObjectLegalHold(ctx, &s3.GetObjectLegalHoldInput{Bucket: bucket, Key: key, VersionId: id})
	lock.LegalHold = err == nil && hold.LegalHold != nil && hold.LegalHold.Status == types.ObjectLockLegalHoldStatusOn
	return lock, ignoreStatus(err, http.StatusBadRequest, http.StatusNotFound)
}
