//go:build integration && nightly

package interop_test

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/test/driver"
)

// relay is a webhook that a server can be given before the job exists.
type relay struct {
	*httptest.Server
	target atomic.Pointer[string] // nil while events are discarded
}

func startRelay(t *testing.T) *relay {
	r := &relay{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		if target := r.target.Load(); target != nil {
			if resp, err := http.Post(*target, req.Header.Get("Content-Type"), req.Body); err == nil {
				resp.Body.Close()
			}
		}
	}))
	t.Cleanup(r.Close)
	return r
}

// subscribeCeph creates a topic and a notification (https://docs.ceph.com/en/pacific/radosgw/notifications/).
func subscribeCeph(s *scenario, bucket, webhook string) {
	form := url.Values{
		"Action": {"CreateTopic"}, "Name": {"brigade"}, "Attributes.entry.1.key": {"push-endpoint"}, "Attributes.entry.1.value": {webhook},
	}.Encode()
	req, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, s.server.URL+"/", strings.NewReader(form))
	must(s.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	keys := aws.Credentials{AccessKeyID: s.server.AccessKey, SecretAccessKey: s.server.SecretKey}
	must(s.t, v4.NewSigner().SignHTTP(s.t.Context(), keys, req, fmt.Sprintf("%x", sha256.Sum256([]byte(form))), "sns", "default", time.Now()))
	resp, err := http.DefaultClient.Do(req)
	must(s.t, err)
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		s.t.Fatalf("CreateTopic returned %s: %s", resp.Status, text)
	}
	_, err = s.server.client.S3.PutBucketNotificationConfiguration(s.t.Context(), &s3.PutBucketNotificationConfigurationInput{
		Bucket: &bucket, NotificationConfiguration: &types.NotificationConfiguration{TopicConfigurations: []types.TopicConfiguration{{
			Id: aws.String("brigade"), TopicArn: aws.String("arn:aws:sns:default::brigade"),
			Events: []types.Event{"s3:ObjectCreated:*", "s3:ObjectRemoved:*"},
		}}},
	})
	must(s.t, err)
}

// events has a node follow the server's events, and waits for an object that no pass has seen.
func (s *scenario) events(p product, hook *relay) string {
	if p.events == "" {
		return "no"
	}
	ctx, bucket, data, target := s.t.Context(), s.server.NewBucket(s.t), s.t.TempDir(), s.peer.NewBucket(s.t)
	s.put(s.server, bucket, "first", "x", nil)
	ports, err := driver.ReservePorts()
	must(s.t, err)
	program := s.program(s.server, s.peer)
	log := filepath.Join(s.t.TempDir(), "node.log")
	node, err := driver.StartLogged(program.Command(ctx, ports.NodeArgs(data)...), log)
	must(s.t, err)
	defer node.Kill()
	ctl := func(args ...string) (string, error) {
		out, err := program.Output(ctx, append([]string{"ctl", "--data", data, "--addr", ports.Addr()}, args...)...)
		return strings.TrimSpace(string(out)), err
	}
	s.await("the node is ready", func() bool {
		_, err := ctl("token", "add", "ready", "--role", "viewer")
		if !node.Running() {
			text, _ := os.ReadFile(log)
			s.t.Fatalf("the node has exited:\n%s", text)
		}
		return err == nil
	})
	_, err = ctl("add", s.server.url(bucket+"/"), s.peer.url(target+"/"), "--id", "watch", "--watch", "--set", "watch.source="+p.events, "--yes")
	must(s.t, err)
	if p.events == "webhook" {
		token, err := ctl("token", "add", "events", "--role", "events", "--job", "watch")
		must(s.t, err)
		hook.target.Store(aws.String(fmt.Sprintf("http://brigade:%s@%s/v1/jobs/watch/events?sender=%s", token, ports.Addr(), strings.ToLower(p.name))))
		defer hook.target.Store(nil)
	}
	if p.subscribe != nil {
		p.subscribe(s, bucket, hook.URL)
	}
	s.await("the job is in sync", func() bool {
		out, _ := ctl("status", "watch", "--json")
		return strings.Contains(strings.ReplaceAll(out, " ", ""), `"proven":true`)
	})
	const key = "new a+b%20ü"
	s.await("the event has been applied", func() bool {
		s.put(s.server, bucket, key, "y", nil) // again, because servers drop an event after a short timeout
		time.Sleep(2 * time.Second)
		_, err := s.peer.client.S3.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &target, Key: aws.String(key)})
		return err == nil
	})
	s.wantObjects(s.peer, target, "", map[string][]byte{"first": []byte("x"), key: []byte("y")})
	return "yes"
}
