package s3

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

const (
	queueTimeout      = 15 * time.Second
	visibilitySeconds = 60 // how long a received message is hidden before SQS delivers it again

	hintQueue    = "check watch.queue, and allow sqs:ReceiveMessage and sqs:DeleteMessage for the source's credentials"
	hintQueueKey = "check that the queue's KMS key is enabled, and allow kms:Decrypt on it for the source's credentials"
)

// amazonQueueHost matches the regional, VPC and legacy hosts of Amazon SQS, and captures the region.
var amazonQueueHost = lazyre.New(`^(?:` + strings.Join([]string{
	`sqs(?:-fips)?\.(` + amazonRegion + `)\.(?:` + amazonDomain + `|api\.aws|api\.amazonwebservices\.eu)`,
	`vpce-[a-z0-9-]+\.sqs\.(` + amazonRegion + `)\.vpce\.` + amazonDomain,
	`(?:(` + amazonRegion + `)\.)?queue\.amazonaws\.com(?:\.cn)?`,
}, "|") + `)$`)

// amazonQueueRegion returns the region of a queue, or "" if it is not Amazon SQS over HTTPS.
func amazonQueueRegion(u *url.URL) string {
	m := amazonQueueHost.FindStringSubmatch(normalHost(u))
	if m == nil || u.Scheme != "https" {
		return ""
	}
	return cmp.Or(m[1], m[2], m[3], defaultRegion)
}

// SharesProvider reports whether a queue is at a location's own endpoint, or both are at Amazon.
func SharesProvider(l store.Location, queueURL string) bool {
	opts, invalid := parseOptions(store.Location{Scheme: l.Scheme, Bucket: "bucket", Options: l.Options})
	queue, err := url.Parse(queueURL)
	switch {
	case invalid != nil || err != nil:
		return false
	case isAWS(opts.endpoint):
		return amazonQueueRegion(queue) != ""
	}
	endpoint, err := url.Parse(opts.endpoint)
	return err == nil && endpoint.Scheme == queue.Scheme && strings.EqualFold(endpoint.Host, queue.Host)
}

// Queue is an SQS queue that is accessed with the credentials and the connection settings of a
// store. It is safe for concurrent use, and leaves retries to the caller.
type Queue struct {
	store *Store
	url   *url.URL
	api   *sqs.Client
}

// OpenQueue opens a queue for the store that cfg describes. It sends no requests.
func OpenQueue(ctx context.Context, cfg store.Config, queueURL string) (*Queue, error) {
	u, err := url.Parse(queueURL)
	if err != nil {
		return nil, &store.Error{Op: "open queue", Class: store.Misconfigured, Err: err}
	}
	cfg.Endpoint = u.Host
	s, err := openBucketOrService(ctx, cfg)
	if err != nil {
		return nil, err
	}
	q := &Queue{store: s, url: u}
	options := sqs.Options{
		BaseEndpoint: aws.String(u.Scheme + "://" + u.Host), Region: cmp.Or(amazonQueueRegion(u), s.region),
		HTTPClient: queueClient{s.client}, Retryer: aws.NopRetryer{},
	}
	if !s.anonymous {
		options.Credentials = aws.CredentialsProviderFunc(q.credentials)
	}
	q.api = sqs.New(options)
	return q, nil
}

// credentials returns the store's credentials. The machine's own tokens, and those of a role that it
// has assumed, go only to Amazon SQS and to the hosts that the node allows.
func (q *Queue) credentials(ctx context.Context) (aws.Credentials, error) {
	s := q.store
	c, err := s.creds.Retrieve(ctx)
	if err != nil || c.SessionToken == "" || s.creds.given() != (store.Credentials{}) {
		return c, err
	}
	var trusted []string
	if amazonQueueRegion(q.url) != "" {
		trusted = []string{normalHost(q.url)}
	}
	if err := s.client.CheckToken(s.cfg.Guard, q.url, trusted...); err != nil {
		return aws.Credentials{}, err
	}
	return c, nil
}

// Receive waits for up to limit messages, and returns their bodies and their receipt handles.
func (q *Queue) Receive(ctx context.Context, limit int, wait time.Duration) (bodies, receipts []string, err error) {
	out, err := q.api.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
		QueueUrl: aws.String(q.url.String()), MaxNumberOfMessages: int32(limit),
		WaitTimeSeconds: int32(wait / time.Second), VisibilityTimeout: visibilitySeconds,
	})
	if err != nil {
		return nil, nil, q.wrap(ctx, "receive from the queue", err)
	}
	q.store.creds.signing().Accepted()
	for _, m := range out.Messages {
		bodies, receipts = append(bodies, aws.ToString(m.Body)), append(receipts, aws.ToString(m.ReceiptHandle))
	}
	return bodies, receipts, nil
}

// Delete deletes up to ten messages. The failure of a single one, whose receipt may have expired, is
// an error only if a permission is missing. SQS delivers such a message again.
func (q *Queue) Delete(ctx context.Context, receipts []string) error {
	const op = "delete from the queue"
	in := &sqs.DeleteMessageBatchInput{QueueUrl: aws.String(q.url.String())}
	for i := range receipts {
		entry := types.DeleteMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: &receipts[i]}
		in.Entries = append(in.Entries, entry)
	}
	out, err := q.api.DeleteMessageBatch(ctx, in)
	if err != nil {
		return q.wrap(ctx, op, err)
	}
	for _, failed := range out.Failed {
		if strings.HasPrefix(aws.ToString(failed.Code), "AccessDenied") {
			return &store.Error{Op: op, Class: store.Auth, Hint: hintQueue, Err: errors.New("access denied")}
		}
	}
	return nil
}

// Close closes idle connections.
func (q *Queue) Close() { q.store.client.CloseIdleConnections() }

// wrap classifies an error from the SDK.
func (q *Queue) wrap(ctx context.Context, op string, err error) error {
	if known, ok := errors.AsType[*store.Error](err); ok {
		return known
	}
	api, isAPI := errors.AsType[smithy.APIError](err)
	response, responded := errors.AsType[*awshttp.ResponseError](err)
	if !isAPI || !responded {
		return wire.Wrap(ctx, op, "", causeError(err))
	}
	resp := response.HTTPResponse()
	rule := ruleOfQueue(api.ErrorCode(), resp.StatusCode)
	var sent http.Header
	if resp.Request != nil {
		sent = resp.Request.Header
	}
	rule = q.store.creds.signing().Reclassify(rule, sent)
	refused := wire.ResponseError{Status: resp.StatusCode, Header: resp.Header}
	return refused.Fault(op, "", rule, api.ErrorCode(), api.ErrorMessage(), response.RequestID, q.store.now())
}

// ruleOfQueue classifies an error response of SQS, which has the same codes for rejected credentials
// as STS. An error of KMS has two codes, such as KmsThrottled and KMS.ThrottlingException. OverLimit
// means that too many messages are in flight
// (https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_ReceiveMessage.html).
func ruleOfQueue(code string, status int) wire.Rule {
	_, throttled := retry.DefaultThrottleErrorCodes[code]
	switch {
	case throttled, strings.Contains(code, "Throttl"), code == "OverLimit", status == http.StatusTooManyRequests:
		return wire.Rule{Class: store.Throttled}
	case status >= http.StatusInternalServerError:
		return wire.Rule{Class: store.Transient}
	case strings.HasPrefix(strings.ToLower(code), "kms"):
		return wire.Rule{Class: store.Misconfigured, Hint: hintQueueKey}
	}
	return cmp.Or(ruleOfSTS(code), wire.Rule{Class: store.Misconfigured, Hint: hintQueue})
}

// queueClient is like sdkClient, for responses in JSON.
type queueClient struct{ *wire.Client }

// Do sends one request, and limits the size of the response.
func (c queueClient) Do(req *http.Request) (*http.Response, error) {
	resp, err := c.Send(req.Context(), req, queueTimeout)
	if err != nil {
		return nil, err
	}
	resp.Body = wire.Bounded(resp.Body)
	return resp, nil
}
