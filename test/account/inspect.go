package account

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// Inspect is like Read, but also reads the notification and lifecycle rules, and tries to read each
// current version without credentials. It requests the tags of every version, because some servers
// omit their number from a GET.
func (c *Client) Inspect(ctx context.Context, prefix string) (State, error) {
	state, err := c.Read(ctx, prefix)
	if err != nil {
		return nil, err
	}
	for name, b := range state {
		if err := c.inspectBucket(ctx, name, b); err != nil {
			return nil, fmt.Errorf("inspect %s: %w", name, err)
		}
	}
	return state, nil
}

func (c *Client) inspectBucket(ctx context.Context, name string, b *Bucket) error {
	notifications, err := c.ReadSetting(ctx, name, Notifications)
	if ignoreAbsent(err) != nil {
		return err
	}
	b.Settings[Notifications] = notifications
	if b.Settings[Lifecycle] != "" {
		out, err := c.S3.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: &name})
		if err != nil {
			return err
		}
		b.Rules = out.Rules
	}
	anonymous := s3.New(c.S3.Options(), func(o *s3.Options) { o.Credentials = aws.AnonymousCredentials{} })
	for key, history := range b.Keys {
		for i := range history {
			v, current := &history[i], i == len(history)-1
			if v.Marker {
				continue
			}
			id := &v.ID
			if current {
				id = nil
				_, err := anonymous.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &name, Key: &key})
				if ignoreStatus(err, http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound) != nil {
					return err
				}
				v.Public = err == nil
			}
			// rclone ignores the query, and responds with the object, which the SDK cannot parse.
			if err := c.readTags(ctx, &name, &key, id, v); ignoreStatus(ignoreAbsent(err), http.StatusOK) != nil {
				return err
			}
		}
	}
	return nil
}

// Expiry holds the numbers of days after which lifecycle rules act on a version. 0 means never.
type Expiry struct {
	Current    int32 // the key is deleted, which adds a marker if the bucket has versioning
	Noncurrent int32 // the version is removed once it is no longer current
}

// ExpiryOf applies the bucket's rules to a version of a key. It ignores locks and sizes.
func (b *Bucket) ExpiryOf(key string, v Version) (e Expiry) {
	lower := func(days, to *int32) {
		if to != nil && (*days == 0 || *to < *days) {
			*days = *to
		}
	}
	for _, rule := range b.Rules {
		if rule.Status != types.ExpirationStatusEnabled || !selects(rule, key, v.Tags) {
			continue
		}
		if rule.Expiration != nil {
			lower(&e.Current, rule.Expiration.Days)
		}
		if rule.NoncurrentVersionExpiration != nil {
			lower(&e.Noncurrent, rule.NoncurrentVersionExpiration.NoncurrentDays)
		}
	}
	return e
}

func selects(rule types.LifecycleRule, key string, tags map[string]string) bool {
	prefix := aws.ToString(rule.Prefix) //nolint:staticcheck // Some servers return the old form.
	var required []types.Tag
	if f := rule.Filter; f != nil {
		prefix += aws.ToString(f.Prefix)
		if f.Tag != nil {
			required = append(required, *f.Tag)
		}
		if f.And != nil {
			prefix, required = prefix+aws.ToString(f.And.Prefix), append(required, f.And.Tags...)
		}
	}
	lacks := func(tag types.Tag) bool { return tags[aws.ToString(tag.Key)] != aws.ToString(tag.Value) }
	return strings.HasPrefix(key, prefix) && !slices.ContainsFunc(required, lacks)
}
