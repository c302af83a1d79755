package account

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/test/servers"
)

// The object tag that some rules of VarySettings depend on, and the value that they select.
const (
	RuleTag   = "class"
	RuleValue = "open"
)

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// vary gives an object the random properties of Writer.Varied.
func vary(o *Object, r *rand.Rand) {
	o.Headers = pick(r, Headers{}, Headers{CacheControl: "max-age=60"}, Headers{"no-cache", `attachment; filename="a b"`, "de"})
	o.Redirect = pick(r, "", "", "", "/moved.html")
	o.Encryption = pick(r, "", "", "", "", "AES256", "aws:kms")
	if r.IntN(3) == 0 {
		o.Tags = map[string]string{RuleTag: pick(r, RuleValue, "closed")}
	}
}

// VarySettings gives about half of a bucket's settings a random value. Unlike those of SetSetting,
// the rules publish, expire and lock the objects that this package writes, but none expires within
// 30 days. A setting that the server rejects stays as it was.
func (c *Client) VarySettings(ctx context.Context, bucket string, kind Kind, r *rand.Rand) error {
	for _, setting := range []string{Tags, CORS, Encryption, Notifications, Lifecycle, Retention, Policy} {
		if r.IntN(2) == 0 || setting == Retention && kind != Locked {
			continue
		}
		var err error
		switch setting {
		case Encryption:
			err = c.setEncryption(ctx, bucket, r)
		case Notifications:
			queue := types.QueueConfiguration{QueueArn: aws.String(servers.MinIOTarget), Events: []types.Event{"s3:ObjectRemoved:*"}}
			_, err = c.S3.PutBucketNotificationConfiguration(ctx, &s3.PutBucketNotificationConfigurationInput{
				Bucket: &bucket, NotificationConfiguration: &types.NotificationConfiguration{QueueConfigurations: []types.QueueConfiguration{queue}},
			})
			err = ignoreStatus(err, http.StatusConflict) // SeaweedFS takes the request for CreateBucket.
		case Lifecycle:
			err = c.setLifecycle(ctx, bucket, r)
		case Policy:
			err = c.setPublicPolicy(ctx, bucket, r)
		default:
			err = c.SetSetting(ctx, bucket, setting, r.IntN(100))
		}
		if ignoreStatus(err, http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusNotImplemented) != nil {
			return fmt.Errorf("vary %s of %s: %w", setting, bucket, err)
		}
	}
	return nil
}

func (c *Client) setEncryption(ctx context.Context, bucket string, r *rand.Rand) error {
	rule := types.ServerSideEncryptionRule{ApplyServerSideEncryptionByDefault: pick(r,
		&types.ServerSideEncryptionByDefault{SSEAlgorithm: types.ServerSideEncryptionAes256},
		&types.ServerSideEncryptionByDefault{SSEAlgorithm: types.ServerSideEncryptionAwsKms, KMSMasterKeyID: aws.String(servers.MinIOKey)},
	)}
	_, err := c.S3.PutBucketEncryption(ctx, &s3.PutBucketEncryptionInput{
		Bucket: &bucket, ServerSideEncryptionConfiguration: &types.ServerSideEncryptionConfiguration{Rules: []types.ServerSideEncryptionRule{rule}},
	})
	return err
}

func (c *Client) setLifecycle(ctx context.Context, bucket string, r *rand.Rand) error {
	days, tag := aws.Int32(30+r.Int32N(100)), types.Tag{Key: aws.String(RuleTag), Value: aws.String(RuleValue)}
	rule := types.LifecycleRule{ID: aws.String("rule"), Status: types.ExpirationStatusEnabled, Filter: pick(r,
		&types.LifecycleRuleFilter{Prefix: aws.String("")},
		&types.LifecycleRuleFilter{Prefix: aws.String("docs/")},
		&types.LifecycleRuleFilter{Tag: &tag},
		&types.LifecycleRuleFilter{And: &types.LifecycleRuleAndOperator{Prefix: aws.String("docs/"), Tags: []types.Tag{tag}}},
	)}
	if r.IntN(2) == 0 {
		rule.Expiration = &types.LifecycleExpiration{Days: days}
	} else {
		rule.NoncurrentVersionExpiration = &types.NoncurrentVersionExpiration{NoncurrentDays: days}
	}
	_, err := c.S3.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{
		Bucket: &bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{rule}},
	})
	return err
}

func (c *Client) setPublicPolicy(ctx context.Context, bucket string, r *rand.Rand) error {
	statement := func(effect, keys, condition string) string {
		return fmt.Sprintf(`{"Effect": %q, "Principal": {"AWS": ["*"]}, "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::%s/%s"]%s}`,
			effect, bucket, keys, condition)
	}
	tagged := func(operator, value string) string {
		return fmt.Sprintf(`, "Condition": {%q: {"s3:ExistingObjectTag/%s": [%q]}}`, operator, RuleTag, value)
	}
	policy := `{"Version": "2012-10-17", "Statement": [` + pick(r,
		statement("Allow", "*", ""),
		statement("Allow", "docs/*", ""),
		statement("Allow", "*", tagged("StringEquals", RuleValue)),
		statement("Allow", "*", tagged("StringNotEquals", "closed")), // publishes a copy that has lost its tags
	) + "]}"
	_, err := c.S3.PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: &bucket, Policy: &policy})
	return err
}
