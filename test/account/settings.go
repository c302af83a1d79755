package account

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// The bucket settings, named as in the job key buckets.settings.
const (
	Versioning = "versioning"
	ObjectLock = "object_lock"
	Encryption = "encryption"
	CORS       = "cors"
	Tags       = "tags"
	Lifecycle  = "lifecycle"
	Retention  = "retention"
	Policy     = "policy"
	Website    = "website"
)

// Notifications names a bucket's notification rules, which no job copies.
const Notifications = "notifications"

// DefaultSettings returns the settings that a job with --all-buckets copies by default.
func DefaultSettings() []string { return []string{Versioning, ObjectLock, Encryption, CORS, Tags} }

// AllSettings returns DefaultSettings and those that a job copies only on request.
func AllSettings() []string { return append(DefaultSettings(), Lifecycle, Retention, Policy, Website) }

// SetSetting gives a setting a value that depends on n. It does nothing if the server does not
// support the setting, or for Versioning and ObjectLock, which follow from the bucket's Kind. The
// policy only denies access, and lifecycle rules expire no object that this package writes.
func (c *Client) SetSetting(ctx context.Context, bucket, setting string, n int) (err error) {
	text, days := aws.String(fmt.Sprint("v", n)), aws.Int32(int32(1+n))
	unsupported := []int{http.StatusNotImplemented}
	switch setting {
	case Tags:
		_, err = c.S3.PutBucketTagging(ctx, &s3.PutBucketTaggingInput{Bucket: &bucket, Tagging: &types.Tagging{
			TagSet: []types.Tag{{Key: aws.String("team"), Value: text}, {Key: aws.String("cost"), Value: text}},
		}})
	case CORS:
		rule := types.CORSRule{AllowedMethods: []string{"GET"}, AllowedOrigins: []string{"https://" + *text + ".example"}}
		_, err = c.S3.PutBucketCors(ctx, &s3.PutBucketCorsInput{
			Bucket: &bucket, CORSConfiguration: &types.CORSConfiguration{CORSRules: []types.CORSRule{rule}},
		})
	case Encryption:
		rule := types.ServerSideEncryptionRule{ApplyServerSideEncryptionByDefault: &types.ServerSideEncryptionByDefault{
			SSEAlgorithm: types.ServerSideEncryptionAes256,
		}}
		config := &types.ServerSideEncryptionConfiguration{Rules: []types.ServerSideEncryptionRule{rule}}
		_, err = c.S3.PutBucketEncryption(ctx, &s3.PutBucketEncryptionInput{
			Bucket: &bucket, ServerSideEncryptionConfiguration: config,
		})
	case Lifecycle:
		rule := types.LifecycleRule{
			ID: text, Status: types.ExpirationStatusEnabled, Expiration: &types.LifecycleExpiration{Days: days},
			Filter: &types.LifecycleRuleFilter{Prefix: aws.String("scratch/")},
		}
		_, err = c.S3.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{
			Bucket: &bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{rule}},
		})
	case Retention:
		retention := &types.DefaultRetention{Mode: types.ObjectLockRetentionModeGovernance, Days: days}
		_, err = c.S3.PutObjectLockConfiguration(ctx, &s3.PutObjectLockConfigurationInput{
			Bucket: &bucket, ObjectLockConfiguration: &types.ObjectLockConfiguration{
				ObjectLockEnabled: types.ObjectLockEnabledEnabled, Rule: &types.ObjectLockRule{DefaultRetention: retention},
			},
		})
	case Policy:
		policy := fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Principal": {"AWS": ["*"]},
			"Action": ["s3:PutObject"], "Resource": ["arn:aws:s3:::%s/%s/*"]}]}`, bucket, *text)
		_, err = c.S3.PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: &bucket, Policy: &policy})
	case Website:
		unsupported = append(unsupported, http.StatusBadRequest) // MinIO
		_, err = c.S3.PutBucketWebsite(ctx, &s3.PutBucketWebsiteInput{
			Bucket: &bucket, WebsiteConfiguration: &types.WebsiteConfiguration{IndexDocument: &types.IndexDocument{Suffix: text}},
		})
	}
	if ignoreStatus(err, unsupported...) != nil {
		return fmt.Errorf("set %s of %s: %w", setting, bucket, err)
	}
	return nil
}

// ReadSettings returns a bucket's settings in a form in which equal text means equal settings.
// Settings that are unset or unsupported are absent.
func (c *Client) ReadSettings(ctx context.Context, bucket string) (map[string]string, error) {
	settings := map[string]string{}
	for _, setting := range AllSettings() {
		value, err := c.ReadSetting(ctx, bucket, setting)
		if ignoreAbsent(err) != nil {
			return nil, fmt.Errorf("read %s of %s: %w", setting, bucket, err)
		}
		if value != "" {
			settings[setting] = value
		}
	}
	return settings, nil
}

// ignoreAbsent returns nil if err says that a property is unset or unsupported, and err otherwise.
// Ceph responds with status 405 for a feature that is turned off.
func ignoreAbsent(err error) error {
	return ignoreStatus(err, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented)
}

// ReadSetting returns one setting in the form of ReadSettings. An unset one may be an error.
func (c *Client) ReadSetting(ctx context.Context, name, setting string) (string, error) {
	bucket := &name
	switch setting {
	case Versioning:
		out, err := c.S3.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: bucket})
		return describe(err, func() any { return out.Status })
	case ObjectLock:
		out, err := c.S3.GetObjectLockConfiguration(ctx, &s3.GetObjectLockConfigurationInput{Bucket: bucket})
		return describe(err, func() any { return out.ObjectLockConfiguration.ObjectLockEnabled })
	case Retention:
		out, err := c.S3.GetObjectLockConfiguration(ctx, &s3.GetObjectLockConfigurationInput{Bucket: bucket})
		return describe(err, func() any { return out.ObjectLockConfiguration.Rule })
	case Encryption:
		out, err := c.S3.GetBucketEncryption(ctx, &s3.GetBucketEncryptionInput{Bucket: bucket})
		return describe(err, func() any {
			var defaults []*types.ServerSideEncryptionByDefault // Only some servers add BucketKeyEnabled.
			for _, rule := range cmp.Or(out.ServerSideEncryptionConfiguration, &types.ServerSideEncryptionConfiguration{}).Rules {
				defaults = append(defaults, rule.ApplyServerSideEncryptionByDefault)
			}
			return defaults
		})
	case CORS:
		out, err := c.S3.GetBucketCors(ctx, &s3.GetBucketCorsInput{Bucket: bucket})
		return describe(err, func() any { return out.CORSRules })
	case Tags:
		out, err := c.S3.GetBucketTagging(ctx, &s3.GetBucketTaggingInput{Bucket: bucket})
		return describe(err, func() any { return tagMap(out.TagSet) })
	case Lifecycle:
		out, err := c.S3.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: bucket})
		return describe(err, func() any {
			for _, rule := range out.Rules { // Ceph omits And around a prefix and one tag.
				if f := rule.Filter; f != nil && f.And != nil && len(f.And.Tags) == 1 {
					f.Prefix, f.Tag, f.And.Prefix, f.And.Tags = f.And.Prefix, &f.And.Tags[0], nil, nil
				}
			}
			return out.Rules
		})
	case Notifications:
		out, err := c.S3.GetBucketNotificationConfiguration(ctx, &s3.GetBucketNotificationConfigurationInput{Bucket: bucket})
		return describe(err, func() any {
			return map[string]any{"queues": out.QueueConfigurations, "topics": out.TopicConfigurations}
		})
	case Website:
		out, err := c.S3.GetBucketWebsite(ctx, &s3.GetBucketWebsiteInput{Bucket: bucket})
		return describe(err, func() any { return out.IndexDocument })
	}
	out, err := c.S3.GetBucketPolicy(ctx, &s3.GetBucketPolicyInput{Bucket: bucket})
	if err == nil && strings.HasPrefix(aws.ToString(out.Policy), "<") {
		return "", nil // rclone ignores the query, and lists the bucket.
	}
	return describe(err, func() any { // Leave out the bucket's name, so that renamed buckets compare equal.
		return json.RawMessage(strings.ReplaceAll(aws.ToString(out.Policy), ":::"+*bucket, ":::BUCKET"))
	})
}

// describe returns the canonical text of a response's value, or err if the request failed.
func describe(err error, value func() any) (string, error) {
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(value())
	if err != nil {
		return "", err
	}
	var decoded any
	if err := json.Unmarshal(text, &decoded); err != nil {
		return "", err
	}
	return canonical(decoded), nil
}

// canonical formats decoded JSON. It omits empty values and sorts lists, and treats a list of one
// element as that element, because servers differ in these respects.
func canonical(value any) string {
	var parts []string
	switch value := value.(type) {
	case nil:
	case map[string]any:
		for name, field := range value {
			text := canonical(field)
			if name == "Principal" && text == "AWS:*" { // Both spellings mean everyone.
				text = "*"
			}
			if text != "" {
				parts = append(parts, name+":"+text)
			}
		}
	case []any:
		for _, element := range value {
			parts = append(parts, canonical(element))
		}
	default:
		return fmt.Sprint(value)
	}
	if len(parts) <= 1 {
		return strings.Join(parts, "")
	}
	slices.Sort(parts)
	return "{" + strings.Join(parts, " ") + "}"
}

func tagMap(tags []types.Tag) map[string]string {
	m := map[string]string{}
	for _, tag := range tags {
		m[aws.ToString(tag.Key)] = aws.ToString(tag.Value)
	}
	return m
}
