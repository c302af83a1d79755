//go:build integration && linux

package gate

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/test/servers"
)

const (
	bucket      = "app"
	writers     = 8
	minPartSize = 5 << 20

	// These are the mean pauses between a client's operations. To save CPU time, the clients are only
	// fast around a hold.
	slowPace = 4 * time.Second
	fastPace = 100 * time.Millisecond
)

// clients are eight writers, each with its own keys, and a reader that goes on while they are held.
// They never repeat a request.
type clients struct {
	s3      *s3.Client
	started time.Time
	fast    atomic.Bool
	writes  atomic.Int64 // the number of acknowledged writes
	stopped atomic.Bool
	// goingBack is set before the gate is asked to return to the old server.
	goingBack atomic.Bool
	running   sync.WaitGroup

	mu         sync.Mutex
	operations history
}

// upstreamRecorder is an HTTP client that stores the gate's upstream in the operation that is the
// value of operationKey in a request's context.
type upstreamRecorder struct{ http.Client }

type operationKey struct{}

func (u *upstreamRecorder) Do(req *http.Request) (*http.Response, error) {
	resp, err := u.Client.Do(req)
	if err == nil {
		req.Context().Value(operationKey{}).(*operation).server = resp.Header.Get("Brigade-Gate")
	}
	return resp, err
}

// routine is one step of a client that runs beside the writers.
type routine func(*client, context.Context)

func startClients(t *testing.T, url string, keys *servers.S3Server, routines ...routine) *clients {
	t.Helper()
	c := &clients{started: time.Now(), s3: s3.New(s3.Options{
		BaseEndpoint: &url, Region: keys.Region, UsePathStyle: true, Retryer: aws.NopRetryer{},
		Credentials: credentials.NewStaticCredentialsProvider(keys.AccessKey, keys.SecretKey, ""),
		HTTPClient:  &upstreamRecorder{http.Client{Timeout: timeout, Transport: &http.Transport{MaxIdleConnsPerHost: writers}}},
	})}
	t.Cleanup(c.stop)
	seed := seeds.For(t)
	for id := range writers + 1 + len(routines) {
		w := &client{clients: c, id: id, random: rand.New(rand.NewPCG(seed, uint64(id))), exists: map[string]bool{}}
		c.running.Go(func() {
			for !c.stopped.Load() && t.Context().Err() == nil {
				if id < writers {
					w.write(t.Context())
				} else if id > writers {
					routines[id-writers-1](w, t.Context())
				}
				w.readRecent(t.Context())
				w.pause()
			}
		})
	}
	return c
}

// stop waits for the operations in progress.
func (c *clients) stop() {
	c.stopped.Store(true)
	c.running.Wait()
}

func (c *clients) now() time.Duration { return time.Since(c.started) }

func (c *clients) history() history {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clip(c.operations)
}

// waitForWrites keeps the clients fast while it waits.
func (c *clients) waitForWrites(t *testing.T, more int64) {
	t.Helper()
	wasFast := c.fast.Swap(true)
	defer c.fast.Store(wasFast)
	want := c.writes.Load() + more
	waitFor(t, "acknowledged writes", func() bool { return c.writes.Load() >= want })
}

// record runs an operation, which returns its value, and reports whether it succeeded.
func (c *clients) record(ctx context.Context, verb, key string, run func(context.Context) (string, error)) bool {
	o := &operation{verb: verb, key: key, start: c.now()}
	value, err := run(context.WithValue(ctx, operationKey{}, o))
	o.value, o.end, o.goingBack = value, c.now(), c.goingBack.Load()
	if err != nil {
		o.failure = err.Error()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.operations = append(c.operations, *o)
	if o.isAcknowledgedWrite() {
		c.writes.Add(1)
	}
	return err == nil
}

func hash(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

func (c *clients) get(ctx context.Context, key string) {
	c.record(ctx, "get", key, func(ctx context.Context) (string, error) {
		if tagged, isTag := strings.CutSuffix(key, tagsSuffix); isTag {
			return c.readTag(ctx, tagged)
		}
		out, err := c.s3.GetObject(ctx, &s3.GetObjectInput{Bucket: aws.String(bucket), Key: &key})
		if errors.As(err, new(*types.NoSuchKey)) {
			return absent, nil
		}
		if err != nil {
			return absent, err
		}
		defer out.Body.Close()
		data, err := io.ReadAll(out.Body)
		return hash(data), err
	})
}

// readAll reads every key, starting with those that were used last.
func (c *clients) readAll(ctx context.Context) {
	var reads errgroup.Group
	reads.SetLimit(2 * writers)
	defer reads.Wait()
	read := map[string]bool{}
	for _, o := range slices.Backward(c.history()) {
		if !read[o.key] {
			read[o.key] = true
			reads.Go(func() error {
				c.get(ctx, o.key)
				return nil
			})
		}
	}
}

// client is one of the clients.
type client struct {
	*clients
	id      int
	random  *rand.Rand
	keys    int             // the number of keys that it has used
	exists  map[string]bool // the keys that certainly have an object
	uploads int             // the number of multipart uploads that it has started
}

func (c *client) pause() {
	step := time.Duration(c.random.Int64N(2 * int64(fastPace)))
	for range slowPace / fastPace {
		time.Sleep(step)
		if c.fast.Load() || c.stopped.Load() {
			return
		}
	}
}

// readRecent reads a key that any client has used recently.
func (c *client) readRecent(ctx context.Context) {
	if h := c.history(); len(h) > 0 {
		c.get(ctx, h[len(h)-1-c.random.IntN(min(len(h), 40))].key)
	}
}

// write changes a key and reads it back. New keys keep later writes from hiding every lost one.
func (c *client) write(ctx context.Context) {
	if c.keys == 0 || c.random.IntN(4) == 0 {
		c.keys++
	}
	key := fmt.Sprintf("writer%d/%d", c.id, c.keys-c.random.IntN(min(c.keys, 4)))
	// All small objects have the same size, so that comparing sizes finds no change.
	data := fmt.Appendf(nil, "%016x", c.random.Uint64())
	switch choice := c.random.IntN(4); {
	case choice == 0 && c.exists[key]:
		delete(c.exists, key)
		c.record(ctx, "delete", key, func(ctx context.Context) (string, error) {
			_, err := c.s3.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: aws.String(bucket), Key: &key})
			return absent, err
		})
	case choice == 1 && c.id%2 == 0: // The other writers stay busy between hold-uploads and hold.
		c.uploads++
		parts := [][]byte{data}
		if c.id == 0 && c.uploads%3 == 1 {
			parts = [][]byte{make([]byte, minPartSize), data}
		}
		c.exists[key] = c.record(ctx, "upload", key, func(ctx context.Context) (string, error) {
			return hash(slices.Concat(parts...)), c.upload(ctx, key, parts, time.Duration(c.random.IntN(600))*time.Millisecond)
		})
	default:
		c.exists[key] = c.record(ctx, "put", key, func(ctx context.Context) (string, error) {
			_, err := c.s3.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(bucket), Key: &key, Body: bytes.NewReader(data)})
			return hash(data), err
		})
	}
	c.get(ctx, key)
}

// upload waits before each part, so that holds find open uploads.
func (c *clients) upload(ctx context.Context, key string, parts [][]byte, wait time.Duration) error {
	upload, err := c.s3.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: aws.String(bucket), Key: &key})
	if err != nil {
		return err
	}
	var completed types.CompletedMultipartUpload
	for i, data := range parts {
		time.Sleep(wait)
		number := aws.Int32(int32(i + 1))
		part, err := c.s3.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: upload.Bucket, Key: &key, UploadId: upload.UploadId, PartNumber: number, Body: bytes.NewReader(data),
		})
		if err != nil {
			return err
		}
		completed.Parts = append(completed.Parts, types.CompletedPart{PartNumber: number, ETag: part.ETag})
	}
	_, err = c.s3.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: upload.Bucket, Key: &key, UploadId: upload.UploadId, MultipartUpload: &completed,
	})
	return err
}
