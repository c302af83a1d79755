package job

import (
	"cmp"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// The advice for sources without events. The first line of each can be shown alone. Names in braces
// are filled in by expandAdvice, and the user replaces the words in capitals.
const (
	adviceAmazon = `Amazon S3 sends events only to a queue; create one, and set watch.queue
The second command replaces the bucket's notification rules. If it has any, use SNS or EventBridge (docs/reference/events.md).
  aws sqs create-queue --region {region} --queue-name QUEUE --attributes '{"Policy":"{\"Version\":\"2012-10-17\",\"Statement\":[{` +
		`\"Effect\":\"Allow\",\"Principal\":{\"Service\":\"s3.amazonaws.com\"},\"Action\":\"sqs:SendMessage\",` +
		`\"Resource\":\"arn:{partition}:sqs:{region}:ACCOUNT:QUEUE\",` +
		`\"Condition\":{\"ArnLike\":{\"aws:SourceArn\":\"arn:{partition}:s3:::{buckets}\"},\"StringEquals\":{\"aws:SourceAccount\":\"ACCOUNT\"}}}]}"}'
  aws s3api put-bucket-notification-configuration --bucket {bucket} --notification-configuration '{"QueueConfigurations":[{` +
		`"QueueArn":"arn:{partition}:sqs:{region}:ACCOUNT:QUEUE","Events":["s3:ObjectCreated:*","s3:ObjectRemoved:*","s3:LifecycleExpiration:*"]}]}'
Set watch.queue to the URL that the first command prints, and allow sqs:ReceiveMessage and sqs:DeleteMessage for the source's credentials.`

	adviceListen = `the credentials may not listen to MinIO's events; allow {listen}
  echo '{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["{listen}"],"Resource":["arn:aws:s3:::{buckets}"]}]}' > listen.json
  mc admin policy create ALIAS listen-{job} listen.json
  mc admin policy attach ALIAS listen-{job} --user USER
The job subscribes within a minute of the change.`

	// stepsWebhook is the part that all senders of webhooks share.
	stepsWebhook = `
In a cluster, switch the job to the webhook and create its TOKEN:
  brigade ctl edit {job} --set watch.source=webhook
  brigade ctl token add events-{job} --role events --job {job}
`
	stepsCeph = `For Ceph, run these commands. The second may replace the bucket's notification rules.
  aws --endpoint-url ENDPOINT sns create-topic --name brigade --attributes '{"persistent":"true","push-endpoint":"{webhook}ceph"}'
  aws --endpoint-url ENDPOINT s3api put-bucket-notification-configuration --bucket {bucket} --notification-configuration ` +
		`'{"TopicConfigurations":[{"Id":"brigade","TopicArn":"TOPIC_ARN","Events":["s3:ObjectCreated:*","s3:ObjectRemoved:*"]}]}'`
	stepsKeys = `Then submit the keys that change, one per line:
  brigade ctl changes {job} -`

	adviceCeph      = "Ceph sends events only to a configured target; set up a webhook" + stepsWebhook + stepsCeph
	adviceVersitygw = "versitygw sends events only to a configured target; set up a webhook" + stepsWebhook +
		`Then restart versitygw with:
  VGW_EVENT_WEBHOOK_URL='{webhook}versitygw'`
	// The token is in the query, because SMQ uses the Authorization header for its own signature
	// (https://www.alibabacloud.com/help/en/mns/httpendpoint).
	adviceOSS = "OSS sends events only to a configured target; set up a webhook" + stepsWebhook +
		`In the OSS console, add an event notification rule for the created and removed objects of {bucket}, with the HTTP endpoint:
  https://NODE/v1/jobs/{job}/events?sender=oss&token=TOKEN`
	adviceCOS = "COS sends events only to a cloud function; set up one that calls the webhook" + stepsWebhook +
		`In the SCF console, add triggers for cos:ObjectCreated:* and cos:ObjectRemove:* of {bucket} to a function that posts its event as JSON to:
  {webhook}cos`
	adviceS3 = "the server does not offer MinIO's event stream; set up a webhook if it supports one" + stepsWebhook +
		"Then send its S3 event notifications to https://NODE/v1/jobs/{job}/events.\n" + stepsCeph
	adviceKeys = "Brigade cannot subscribe to the events of this source, but you can submit the changed keys" + stepsWebhook + stepsKeys
)

// eventAdvice explains how to get events from a source. The argument server names the software of
// an S3 server, or "".
func eventAdvice(id string, at store.Location, server string) string {
	text := adviceKeys
	switch server := strings.ToLower(server); {
	case server == "amazons3":
		text = adviceAmazon
	case strings.HasPrefix(server, "ceph"):
		text = adviceCeph
	case server == "versitygw":
		text = adviceVersitygw
	case at.Scheme == "oss" || server == "aliyunoss":
		text = adviceOSS
	case at.Scheme == "cos" || server == "tencent-cos":
		text = adviceCOS
	case at.Scheme == "s3":
		text = adviceS3
	}
	return expandAdvice(text, id, at)
}

// webhookDetail returns the line of a job's status that shows where to send changes.
func webhookDetail(id string, at store.Location) string {
	keys := "keys to /v1/jobs/" + id + "/changes on any node"
	if at.Scheme == "file" {
		return "post " + keys
	}
	return "post events to /v1/jobs/" + id + "/events?sender=NAME, or " + keys
}

// plainWord matches the values that need no quoting in a shell or in JSON.
var plainWord = lazyre.New(`^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$`)

// expandAdvice fills in a job's values. One that is unsafe to paste into a shell becomes a placeholder.
func expandAdvice(text, id string, at store.Location) string {
	id = cmp.Or(plainWord.FindString(id), "JOB")
	bucket := cmp.Or(plainWord.FindString(at.Bucket), "BUCKET")
	region := cmp.Or(plainWord.FindString(at.Options.Get("region")), "REGION")
	buckets, listen := bucket, "s3:ListenBucketNotification"
	if at.Bucket == "" {
		buckets, listen = "*", "s3:ListenNotification"
	}
	partition := s3.AmazonPartition(region)
	return strings.NewReplacer(
		"{job}", id, "{bucket}", bucket, "{buckets}", buckets, "{region}", region, "{partition}", partition, "{listen}", listen,
		"{webhook}", "https://brigade:TOKEN@NODE/v1/jobs/"+id+"/events?sender=",
	).Replace(text)
}
