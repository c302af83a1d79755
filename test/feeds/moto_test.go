//go:build integration && moto

package feeds

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/bucketbrigade/brigade/test/feeds/feedtest"
	"github.com/bucketbrigade/brigade/test/servers"
)

// callMoto calls a service whose SDK is not a dependency. moto selects the service by the scope in
// the Authorization header. The body is JSON if there is a target, and a form otherwise.
func callMoto(t *testing.T, server *servers.S3Server, service, target, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL, strings.NewReader(body))
	check(t, err)
	req.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=brigade/20260101/us-east-1/"+service+"/aws4_request, SignedHeaders=host, Signature=0")
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if target != "" {
		req.Header.Set("Content-Type", "application/x-amz-json-1.1")
		req.Header.Set("X-Amz-Target", target)
	}
	resp, err := http.DefaultClient.Do(req)
	check(t, err)
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		t.Fatalf("%s %s = %s %s, want 200", service, body, resp.Status, text)
	}
}

// connect returns the notification rules that lead to the queue with the name of a route.
func connect(t *testing.T, server *servers.S3Server, route string) *types.NotificationConfiguration {
	queue, topic := "arn:aws:sqs:us-east-1:123456789012:"+route, "arn:aws:sns:us-east-1:123456789012:events"
	events := []types.Event{"s3:ObjectCreated:*", "s3:ObjectRemoved:*"}
	switch route {
	case "sns":
		callMoto(t, server, "sns", "", "Action=CreateTopic&Name=events")
		callMoto(t, server, "sns", "", "Action=Subscribe&Protocol=sqs&TopicArn="+topic+"&Endpoint="+queue)
		return &types.NotificationConfiguration{TopicConfigurations: []types.TopicConfiguration{{TopicArn: &topic, Events: events}}}
	case "eventbridge":
		callMoto(t, server, "events", "AWSEvents.PutRule", `{"Name":"s3","EventPattern":"{\"source\":[\"aws.s3\"]}"}`)
		callMoto(t, server, "events", "AWSEvents.PutTargets", `{"Rule":"s3","Targets":[{"Id":"1","Arn":"`+queue+`"}]}`)
		return &types.NotificationConfiguration{EventBridgeConfiguration: &types.EventBridgeConfiguration{}}
	}
	return &types.NotificationConfiguration{QueueConfigurations: []types.QueueConfiguration{{QueueArn: &queue, Events: events}}}
}

func TestMotoDeliversEventsThroughAQueue(t *testing.T) {
	server := servers.StartMoto(t)
	side := source(t, server, "photos/in/")
	for _, route := range []string{"sqs", "sns", "eventbridge"} {
		t.Run(route, func(t *testing.T) {
			ctx, b := t.Context(), newBucket(t, server, "photos")
			client := sqs.New(sqs.Options{BaseEndpoint: &server.URL, Region: server.Region, Credentials: b.Options().Credentials})
			_, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &route})
			check(t, err)
			url := server.URL + "/123456789012/" + route
			_, err = b.PutBucketNotificationConfiguration(ctx, &s3.PutBucketNotificationConfigurationInput{
				Bucket: b.name, NotificationConfiguration: connect(t, server, route),
			})
			check(t, err)
			b.put("in/", recordedKey)
			if *record {
				out, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &url, MaxNumberOfMessages: 10, VisibilityTimeout: 1})
				check(t, err)
				save(t, "moto-"+route, []byte(*out.Messages[len(out.Messages)-1].Body))
			}
			_, err = client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: &url, MessageBody: new("not an event")})
			check(t, err)

			sink := watch(t, side, queueSpec(url), nil)
			sink.Take(recordedKey)
			b.exercise(func(keys ...string) { sink.Take(keys...) })
			sink.AwaitCaughtUp()
			sink.Await("a gap, and a queue with only the message that is not an event", func(r feedtest.Reports) bool {
				out, err := client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: &url, AttributeNames: []sqstypes.QueueAttributeName{"All"}})
				check(t, err)
				left := out.Attributes["ApproximateNumberOfMessages"] + out.Attributes["ApproximateNumberOfMessagesNotVisible"]
				return (left == "01" || left == "10") && r.Dropped == 1 && len(r.Gaps) == 1
			})
		})
	}
	err := watch(t, side, queueSpec(server.URL+"/123456789012/missing"), nil).AwaitError()
	if !strings.Contains(err.Error(), "does not exist") || !strings.Contains(err.Error(), "watch.queue") {
		t.Errorf("Watch() of a missing queue = %v, want the cause and the job key", err)
	}
}
