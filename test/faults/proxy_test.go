//go:build integration

package faults_test

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/sink"
)

func client(url, ak, sk string) *s3.Client {
	return s3.New(s3.Options{
		BaseEndpoint: &url, Region: "us-east-1", UsePathStyle: true, RetryMaxAttempts: 1,
		Credentials:                credentials.NewStaticCredentialsProvider(ak, sk, ""),
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
		// A connection of its own for each request, so that what a fault does to one is not met by the next.
		HTTPClient: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}},
	})
}

// start puts a proxy before a sink that keeps contents.
func start(t *testing.T) (c *s3.Client, p *faults.Proxy, behind *s3.Client) {
	t.Helper()
	hs := httptest.NewServer(sink.New(sink.Options{Keep: 64 << 20}))
	t.Cleanup(hs.Close)
	p = faults.Start(t, faults.Target{URL: hs.URL, Region: "us-east-1", AccessKey: "ak", SecretKey: "sk"})
	return client(p.URL, "ak", "sk"), p, client(hs.URL, "ak", "sk")
}

func put(t *testing.T, c *s3.Client, key, body string) (*s3.PutObjectOutput, error) {
	t.Helper()
	return c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String("b"), Key: &key, Body: strings.NewReader(body)})
}

func get(t *testing.T, c *s3.Client, key string) (string, error) {
	t.Helper()
	out, err := c.GetObject(t.Context(), &s3.GetObjectInput{Bucket: aws.String("b"), Key: &key})
	if err != nil {
		return "", err
	}
	defer out.Body.Close()
	b, err := io.ReadAll(out.Body)
	return string(b), err
}

func codeOf(err error) string {
	var api smithy.APIError
	if errors.As(err, &api) {
		return api.ErrorCode()
	}
	return fmt.Sprint(err)
}

func md5Of(s string) string { sum := md5.Sum([]byte(s)); return `"` + hex.EncodeToString(sum[:]) + `"` }

func TestCorruptAtRest(t *testing.T) {
	c, p, behind := start(t)
	p.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Key: "bad", Fault: faults.Fault{CorruptAtRest: true}})
	for _, key := range []string{"good", "bad"} {
		out, err := put(t, c, key, "content")
		if err != nil || *out.ETag != md5Of("content") {
			t.Fatalf("put(%s) = %+v, %v; want the content's MD5 as the ETag", key, out, err)
		}
	}
	if got, err := get(t, behind, "good"); got != "content" {
		t.Errorf(`get(good) = %q, %v; want "content"`, got, err)
	}
	if got, err := get(t, behind, "bad"); err != nil || got == "content" || len(got) != len("content") {
		t.Errorf("get(bad) = %q, %v; want corrupted content of the same length", got, err)
	}
}

func TestCorruptOnWire(t *testing.T) {
	c, p, behind := start(t)
	p.Add(faults.Rule{Key: "bad", Times: 1, Fault: faults.Fault{CorruptOnWire: true}})
	if out, err := put(t, c, "bad", "content"); err != nil || *out.ETag == md5Of("content") {
		t.Fatalf("the server saw what was sent: %+v, %v", out, err)
	}
	if got, _ := get(t, behind, "bad"); got == "content" {
		t.Error("the content arrived whole")
	}
	if out, err := put(t, c, "bad", "content"); err != nil || *out.ETag != md5Of("content") {
		t.Fatalf("the rule held more than once: %+v, %v", out, err)
	}
}

func TestLose(t *testing.T) {
	c, p, behind := start(t)
	p.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject, s3op.CompleteMultipartUpload}, Key: "gone", Fault: faults.Fault{Lose: true}})
	if out, err := put(t, c, "gone", "content"); err != nil || *out.ETag != md5Of("content") {
		t.Fatalf("put(gone) = %+v, %v; want the content's MD5 as the ETag", out, err)
	}
	if _, err := get(t, behind, "gone"); codeOf(err) != "NoSuchKey" {
		t.Errorf("get: %v, want NoSuchKey", err)
	}
}

func TestAnswerResetAndDrop(t *testing.T) {
	c, p, behind := start(t)
	p.Add(faults.Rule{Key: "slow", Fault: faults.Fault{Status: 503, Code: "SlowDown", Header: http.Header{"Retry-After": {"1"}}}})
	p.Add(faults.Rule{Key: "reset", Fault: faults.Fault{Reset: true}})
	p.Add(faults.Rule{Match: func(k string) bool { return strings.HasPrefix(k, "drop") }, Ops: []s3op.Operation{s3op.PutObject}, Fault: faults.Fault{DropAnswer: true}})
	if _, err := put(t, c, "slow", "x"); codeOf(err) != "SlowDown" {
		t.Errorf("put(slow) error = %v, want SlowDown", err)
	}
	for _, key := range []string{"reset", "drop"} {
		if _, err := put(t, c, key, "x"); err == nil || codeOf(err) == "SlowDown" {
			t.Errorf("%s: %v, want a broken connection", key, err)
		}
	}
	if _, err := get(t, behind, "reset"); codeOf(err) != "NoSuchKey" {
		t.Errorf("reset was forwarded: %v", err)
	}
	if got, err := get(t, behind, "drop"); got != "x" {
		t.Errorf("drop was not forwarded: %q, %v", got, err)
	}
	p.Clear()
	if _, err := put(t, c, "slow", "x"); err != nil {
		t.Errorf("after Clear: %v", err)
	}
}

func TestCuts(t *testing.T) {
	c, p, behind := start(t)
	body := strings.Repeat("0123456789", 50_000)
	if _, err := put(t, c, "object", body); err != nil {
		t.Fatal(err)
	}
	p.Add(faults.Rule{Ops: []s3op.Operation{s3op.GetObject}, Fault: faults.Fault{CutResponse: 100_000}})
	p.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Fault: faults.Fault{CutRequest: 100_000}})
	if got, err := get(t, c, "object"); err == nil || len(got) > 100_000 {
		t.Errorf("cut answer: %d bytes, %v", len(got), err)
	}
	if _, err := put(t, c, "other", body); err == nil {
		t.Error("cut request succeeded")
	}
	if _, err := get(t, behind, "other"); codeOf(err) != "NoSuchKey" {
		t.Errorf("a cut request made an object: %v", err)
	}
}

func TestBandwidthAndLatency(t *testing.T) {
	c, p, _ := start(t)
	p.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Fault: faults.Fault{Bandwidth: 64 << 10}})
	p.Add(faults.Rule{Ops: []s3op.Operation{s3op.GetObject}, Fault: faults.Fault{Latency: 200 * time.Millisecond}})
	begin := time.Now()
	if _, err := put(t, c, "k", string(bytes.Repeat([]byte("x"), 48<<10))); err != nil {
		t.Fatal(err)
	}
	if d := time.Since(begin); d < 400*time.Millisecond { // 48 KiB at 64 KiB/s, 16 KiB of them at once
		t.Errorf("put took %v", d)
	}
	begin = time.Now()
	if _, err := get(t, c, "k"); err != nil || time.Since(begin) < 200*time.Millisecond {
		t.Errorf("get took %v, %v", time.Since(begin), err)
	}
}

func TestWait(t *testing.T) {
	c, p, _ := start(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	arrived := make(chan error, 1)
	go func() { arrived <- p.Wait(ctx, s3op.PutObject, 3) }()
	for i := range 3 {
		if _, err := put(t, c, fmt.Sprint(i), "12345"); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-arrived; err != nil {
		t.Error(err)
	}
	if err := p.WaitBody(ctx, 15); err != nil || p.BodyBytes() != 15 {
		t.Errorf("BodyBytes() = %d, WaitBody() = %v; want 15, nil", p.BodyBytes(), err)
	}
	over, stop := context.WithCancel(ctx)
	stop()
	if err := p.Wait(over, s3op.PutObject, 4); !errors.Is(err, context.Canceled) {
		t.Errorf("wait for what never comes: %v", err)
	}
}

// TestCleanupReleasesHeldRequests hangs if the proxy waits for the delayed upload when it closes.
func TestCleanupReleasesHeldRequests(t *testing.T) {
	ended := make(chan error, 1)
	t.Run("upload", func(t *testing.T) {
		p := faults.Start(t, faults.Target{URL: "http://127.0.0.1:1"})
		p.Add(faults.Rule{Fault: faults.Fault{Latency: time.Hour, Reset: true}})
		req, err := http.NewRequestWithContext(context.Background(), http.MethodPut, p.URL+"/bucket/key", strings.NewReader("content"))
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			resp, err := http.DefaultClient.Do(req)
			if err == nil {
				resp.Body.Close()
			}
			ended <- err
		}()
		if err := p.Wait(t.Context(), s3op.PutObject, 1); err != nil {
			t.Fatal(err)
		}
	})
	if !t.Failed() && <-ended == nil {
		t.Error("the held upload got a response, want an error")
	}
}

func TestBatchDeletionCountsAndMatchesByKey(t *testing.T) {
	c, p, _ := start(t)
	p.Add(faults.Rule{Ops: []s3op.Operation{s3op.DeleteObject}, Key: "b", Fault: faults.Fault{Status: 403, Code: "Injected"}})
	batch := &types.Delete{Objects: []types.ObjectIdentifier{{Key: new("a")}, {Key: new("b")}}}
	_, err := c.DeleteObjects(t.Context(), &s3.DeleteObjectsInput{Bucket: new("b"), Delete: batch})
	if e, ok := errors.AsType[smithy.APIError](err); !ok || e.ErrorCode() != "Injected" {
		t.Errorf("DeleteObjects() = %v, want the injected error", err)
	}
	want := map[s3op.Operation]int{s3op.DeleteObjects: 1, s3op.DeleteObject: 2}
	if got := p.Counts(); !cmp.Equal(got, want) || p.KeyCount(s3op.DeleteObject, "a") != 1 {
		t.Errorf("Counts() = %v, want %v with one deletion of a", got, want)
	}
}
