//go:build integration

package feeds

import (
	"bufio"
	"bytes"
	"os"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/test/feeds/feedtest"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
	s3store "github.com/bucketbrigade/brigade/transfer/store/s3"
)

func TestMinIOStreamReportsEveryKindOfChange(t *testing.T) {
	server := servers.StartMinIO(t)
	b := newBucket(t, server, "photos")
	sink := watch(t, source(t, server, "photos/in"), fsm.Spec{}, nil)
	odd := watch(t, source(t, server, `photos/a b+é*\/`), fsm.Spec{}, nil)
	spaced := watch(t, source(t, server, `photos/a b+é/`), fsm.Spec{}, nil)
	stream, err := s3store.Listen(t.Context(), source(t, server, "photos").Config())
	check(t, err)
	defer stream.Close()
	for _, s := range []*feedtest.Sink{sink, odd, spaced} {
		s.AwaitLive()
	}
	b.put("in/", recordedKey)
	sink.TakeOnly(recordedKey)
	for lines := bufio.NewScanner(stream); lines.Scan(); {
		if bytes.Contains(lines.Bytes(), []byte("photos")) {
			save(t, change.MinIOStream, lines.Bytes())
			break
		}
	}
	b.put("a b+é", `*\/1`, "/2")
	odd.TakeOnly("1")
	spaced.TakeOnly("2")
	b.exercise(sink.TakeOnly)
	_, err = b.PutBucketVersioning(t.Context(), &s3.PutBucketVersioningInput{
		Bucket: b.name, VersioningConfiguration: &types.VersioningConfiguration{Status: "Enabled"},
	})
	check(t, err)
	b.exercise(sink.TakeOnly)
	sink.AwaitCaughtUp()

	process, err := os.FindProcess(server.PID())
	check(t, err)
	check(t, process.Kill())
	t.Log(sink.AwaitError())
}

func TestMinIOStreamCoversAllBuckets(t *testing.T) {
	server := servers.StartMinIO(t)
	sink := watch(t, source(t, server, ""), fsm.Spec{Buckets: fsm.BucketsSpec{All: true, Exclude: []string{"tmp-*"}}}, nil)
	sink.AwaitLive()
	newBucket(t, server, "tmp-1").put("", "x")
	newBucket(t, server, "photos").put("", "x")
	empty := newBucket(t, server, "empty")
	sink.TakeOnly("photos/", "photos/x", "empty/")
	_, err := empty.DeleteBucket(t.Context(), &s3.DeleteBucketInput{Bucket: empty.name})
	check(t, err)
	sink.Await("a gap and no dropped event", func(r feedtest.Reports) bool { return len(r.Gaps) > 0 && r.Dropped == 0 })
}

func TestMinIORefusalsAreExplained(t *testing.T) {
	server := servers.StartMinIO(t)
	b := newBucket(t, server, "photos")
	anonymous := source(t, &servers.S3Server{URL: server.URL}, "photos")
	anonymous.At.Options.Set("anonymous", "true")
	awaitAdvice(t, watch(t, anonymous, fsm.Spec{}, nil), "allow s3:ListenBucketNotification")
	_, err := b.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: b.name, Policy: new(`{"Version":"2012-10-17","Statement":[
		{"Effect":"Allow","Principal":"*","Action":["s3:ListenBucketNotification"],"Resource":["arn:aws:s3:::photos"]}]}`)})
	check(t, err)
	watch(t, anonymous, fsm.Spec{}, nil).AwaitLive()

	mistyped := source(t, server, "photos")
	mistyped.Credentials.SecretKey += "x"
	if err := watch(t, mistyped, fsm.Spec{}, nil).AwaitError(); store.ClassOf(err) != store.Auth {
		t.Errorf("Watch() with a mistyped secret = %v, want an error of class auth", err)
	}
	if err := watch(t, source(t, server, "missing"), fsm.Spec{}, nil).AwaitError(); store.CodeOf(err) != "NoSuchBucket" {
		t.Errorf("Watch() = %v, want NoSuchBucket", err)
	}
}

func TestMinIOSendsWebhooks(t *testing.T) {
	host, sink := startWebhook(t, change.MinIO, "Bearer TOKEN")
	t.Setenv("MINIO_NOTIFY_WEBHOOK_ENABLE_BRIGADE", "on")
	t.Setenv("MINIO_NOTIFY_WEBHOOK_ENDPOINT_BRIGADE", "http://"+host)
	t.Setenv("MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_BRIGADE", "TOKEN")
	b := newBucket(t, servers.StartMinIO(t), "photos")
	rules := &s3.PutBucketNotificationConfigurationInput{Bucket: b.name, NotificationConfiguration: &types.NotificationConfiguration{
		QueueConfigurations: []types.QueueConfiguration{{
			QueueArn: new("arn:minio:sqs::BRIGADE:webhook"), Events: []types.Event{"s3:ObjectCreated:*", "s3:ObjectRemoved:*"},
		}},
	}}
	sink.Await("MinIO to load its target and accept the rule", func(feedtest.Reports) bool {
		_, err := b.PutBucketNotificationConfiguration(t.Context(), rules)
		return err == nil
	})
	b.put("in/", recordedKey)
	sink.TakeOnly(recordedKey)
	b.exercise(sink.TakeOnly)
}
