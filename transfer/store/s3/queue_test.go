package s3

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

func TestOnlyAmazonsOwnQueueHostsAreRecognized(t *testing.T) {
	for text, want := range map[string]string{
		"https://sqs.eu-west-1.amazonaws.com/1/q":                 "eu-west-1",
		"https://sqs.cn-north-1.amazonaws.com.cn/1/q":             "cn-north-1",
		"https://vpce-1a-2b.sqs.us-east-2.vpce.amazonaws.com/1/q": "us-east-2",
		"https://sqs.eusc-de-east-1.amazonaws.eu/1/q":             "eusc-de-east-1",
		"https://queue.amazonaws.com/1/q":                         "us-east-1",
		"http://sqs.eu-west-1.amazonaws.com/1/q":                  "",
		"https://sqs.eu-west-1.amazonaws.com.example/1/q":         "",
		"https://sqs.s3-eu-west-1.amazonaws.com/1/q":              "",
		"https://sqs.eu-west-1.elb.amazonaws.com/1/q":             "",
	} {
		u, _ := url.Parse(text)
		if got := amazonQueueRegion(u); got != want {
			t.Errorf("amazonQueueRegion(%s) = %q, want %q", text, got, want)
		}
		if got := SharesProvider(store.Location{Scheme: "s3"}, text); got != (want != "") {
			t.Errorf("SharesProvider(Amazon S3, %s) = %v, want %v", text, got, !got)
		}
	}
}

// The codes are those in service/sqs/schemas of the AWS SDK.
func TestQueueErrorsAreClassified(t *testing.T) {
	throttled := wire.Rule{Class: store.Throttled}
	for code, want := range map[string]wire.Rule{
		"KmsThrottled": throttled, "KMS.ThrottlingException": throttled, "RequestThrottled": throttled, "OverLimit": throttled,
		"KmsDisabled":       {Class: store.Misconfigured, Hint: hintQueueKey},
		"QueueDoesNotExist": {Class: store.Misconfigured, Hint: hintQueue},
	} {
		if got := ruleOfQueue(code, http.StatusBadRequest); got != want {
			t.Errorf("ruleOfQueue(%s) = %v, want %v", code, got, want)
		}
	}
}
