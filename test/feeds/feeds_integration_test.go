//go:build integration

package feeds

import (
	"context"
	"flag"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/test/feeds/feedtest"
	"github.com/bucketbrigade/brigade/test/servers"
)

var record = flag.Bool("record", false, "save the servers' messages in internal/change/testdata")

// recordedKey is the key in the recorded messages, below photos/in/.
const recordedKey = "a b+c%41é"

var oddKeys = []string{"plain", "100%", "x%2Fy", "目录/文件", `q?"&=<#`, "marker/"}

func save(t *testing.T, name string, body []byte) {
	if !*record {
		return
	}
	if err := os.WriteFile("../../internal/change/testdata/"+name+".json", body, 0o644); err != nil {
		t.Error(err)
	}
}

type bucket struct {
	*s3.Client
	t    *testing.T
	name *string
}

func newBucket(t *testing.T, s *servers.S3Server, name string) bucket {
	client := s3.New(s3.Options{
		BaseEndpoint: &s.URL, Region: s.Region, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(s.AccessKey, s.SecretKey, ""),
	})
	_, err := client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name})
	check(t, err)
	return bucket{client, t, &name}
}

func (b bucket) put(prefix string, keys ...string) {
	for _, key := range keys {
		_, err := b.PutObject(b.t.Context(), &s3.PutObjectInput{Bucket: b.name, Key: new(prefix + key)})
		check(b.t, err)
	}
}

// exercise writes and deletes objects below in/ in every way, and expects each key to be reported.
func (b bucket) exercise(expect func(...string)) {
	t, ctx := b.t, b.t.Context()
	b.put("inside", "")
	b.put("in/", oddKeys...)
	expect(oddKeys...)

	_, err := b.CopyObject(ctx, &s3.CopyObjectInput{Bucket: b.name, Key: new("in/a copy"), CopySource: new(*b.name + "/inside")})
	check(t, err)
	expect("a copy")

	up, err := b.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: b.name, Key: new("in/parts")})
	check(t, err)
	part, err := b.UploadPart(ctx, &s3.UploadPartInput{
		Bucket: b.name, Key: up.Key, UploadId: up.UploadId, PartNumber: new(int32(1)), Body: strings.NewReader("x"),
	})
	check(t, err)
	_, err = b.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: b.name, Key: up.Key, UploadId: up.UploadId,
		MultipartUpload: &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{ETag: part.ETag, PartNumber: new(int32(1))}}},
	})
	check(t, err)
	expect("parts")

	for _, key := range oddKeys {
		_, err = b.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: b.name, Key: new("in/" + key)})
		check(t, err)
	}
	expect(oddKeys...)
	b.put("in/", oddKeys...)
	expect(oddKeys...)

	var batch types.Delete
	for _, key := range oddKeys {
		batch.Objects = append(batch.Objects, types.ObjectIdentifier{Key: new("in/" + key)})
	}
	_, err = b.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: b.name, Delete: &batch})
	check(t, err)
	expect(oddKeys...)
}

// startWebhook starts a server that parses the events for photos/in/. It requires an Authorization
// header.
func startWebhook(t *testing.T, sender, authorization string) (host string, sink *feedtest.Sink) {
	sink = new(feedtest.Sink).Start(t, func(context.Context, change.Sink) error { return nil })
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		message, err := change.ParseMessage(sender, body)
		changes, dropped := change.Scope{Bucket: "photos", Prefix: "in/"}.Changes(message)
		if err != nil || dropped > 0 {
			t.Errorf("Parse(%s) = %v with %d dropped, want a usable message", body, err, dropped)
		}
		if got := r.Header.Get("Authorization"); got != authorization {
			t.Errorf("%s sent Authorization %q, want %q", sender, got, authorization)
		}
		if len(changes) == 1 && changes[0].Key == recordedKey {
			save(t, sender, body)
		}
		sink.Add(r.Context(), changes...)
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String(), sink
}

func TestVersitygwGetsAdviceAndSendsWebhooks(t *testing.T) {
	host, sink := startWebhook(t, change.Versitygw, "Basic YnJpZ2FkZTpUT0tFTg==")
	t.Setenv("VGW_EVENT_WEBHOOK_URL", "http://brigade:TOKEN@"+host)
	server := servers.StartVersityGW(t)
	b := newBucket(t, server, "photos")
	for _, path := range []string{"photos/in/", ""} {
		awaitAdvice(t, watch(t, source(t, server, path), fsm.Spec{}, nil), "/v1/jobs/move/events?sender=versitygw")
	}
	b.put("in/", recordedKey)
	sink.TakeOnly(recordedKey)
	b.exercise(sink.TakeOnly)
}
