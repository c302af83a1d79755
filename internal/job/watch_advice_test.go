package job

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestEventAdviceFitsTheVendorAndCanBePasted(t *testing.T) {
	for _, c := range []struct{ url, server, want string }{
		{"s3://photos/?region=cn-north-1", "AmazonS3", "arn:aws-cn:sqs:cn-north-1:ACCOUNT:QUEUE"},
		{"s3://it's/", "AmazonS3", "--bucket BUCKET "},
		{"s3://photos/", "Ceph Object Gateway (squid)", "/v1/jobs/move/events?sender=ceph"},
		{"s3://photos/", "", "--bucket photos "},
		{"oss://photos/", "", "https://NODE/v1/jobs/move/events?sender=oss&token=TOKEN"},
		{"cos://photos-125/", "", "sender=cos"},
		{"gs://photos/", "", "brigade ctl changes move -"},
	} {
		at, err := store.Parse(c.url)
		if err != nil {
			t.Fatal(err)
		}
		got := eventAdvice("move", at, c.server)
		if !strings.Contains(got, c.want) || len(got) > fsm.MaxFeedDetail || regexp.MustCompile(`\{\w+\}`).MatchString(got) {
			t.Errorf("eventAdvice(%s, %q) = %s, want complete advice with %q", c.url, c.server, got, c.want)
		}
		for _, quoted := range regexp.MustCompile(`'(\{.*\})'`).FindAllStringSubmatch(got, -1) {
			argument := struct{ Policy string }{"{}"}
			if json.Unmarshal([]byte(quoted[1]), &argument) != nil || !json.Valid([]byte(argument.Policy)) {
				t.Errorf("eventAdvice(%s, %q) has the argument %s, want valid JSON", c.url, c.server, quoted[1])
			}
		}
	}
}

func TestEventScopeLeavesOutTheJobsOwnDestinations(t *testing.T) {
	for destination, want := range map[string]bool{"s3://?endpoint=old.example": false, "s3://?endpoint=new.example": true} {
		spec, _ := json.Marshal(fsm.Spec{
			Version: fsm.SpecVersion, Source: fsm.Side{URL: "s3://?endpoint=old.example"}, Destination: &fsm.Side{URL: destination},
			Buckets: fsm.BucketsSpec{All: true, Rename: []string{"photos=copy"}},
		})
		scope, err := EventScope(Providers(), &fsm.Job{Spec: spec})
		if err != nil {
			t.Fatal(err)
		}
		for bucket, want := range map[string]bool{"photos": true, "a/b": false, "copy": want} {
			if got := scope.HasBucket(bucket); got != want {
				t.Errorf("with destination %s, HasBucket(%q) = %v, want %v", destination, bucket, got, want)
			}
		}
	}
}
