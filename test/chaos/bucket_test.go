//go:build integration && linux

package chaos_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/oracle"
	"github.com/bucketbrigade/brigade/test/servers"
)

// bucket is one side of a job, in the hands of its owner: he goes past the proxy.
type bucket struct {
	name   string
	client *s3.Client
	known  map[string]oracle.Object // as read last
}

func newBucket(t *testing.T, at *servers.S3Server) *bucket {
	t.Helper()
	return &bucket{at.NewBucket(t), s3.New(s3.Options{
		BaseEndpoint: &at.URL, Region: at.Region, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(at.AccessKey, at.SecretKey, ""),
	}), nil}
}

// put writes an object, and says how it stands there.
func (b *bucket) put(ctx context.Context, key string, data []byte) (oracle.Object, error) {
	out, err := b.client.PutObject(ctx, &s3.PutObjectInput{Bucket: &b.name, Key: &key, Body: bytes.NewReader(data)})
	if err != nil {
		return oracle.Object{}, fmt.Errorf("write %q: %w", key, err)
	}
	return oracle.Object{Data: data, ETag: unquoted(out.ETag)}, nil
}

func (b *bucket) remove(ctx context.Context, key string) error {
	if _, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.name, Key: &key}); err != nil {
		return fmt.Errorf("remove %q: %w", key, err)
	}
	return nil
}

func unquoted(etag *string) string { return strings.Trim(aws.ToString(etag), `"`) }

// all returns everything that stands there. What has the ETag and size that it had last time is not read again.
func (b *bucket) all(ctx context.Context) (oracle.Shelf, error) {
	shelf := oracle.Shelf{Objects: map[string]oracle.Object{}}
	for p := s3.NewListObjectsV2Paginator(b.client, &s3.ListObjectsV2Input{Bucket: &b.name}); p.HasMorePages(); {
		page, err := p.NextPage(ctx)
		if err != nil {
			return shelf, fmt.Errorf("list: %w", err)
		}
		for _, o := range page.Contents {
			if was, ok := b.known[*o.Key]; ok && was.ETag == unquoted(o.ETag) && int64(len(was.Data)) == aws.ToInt64(o.Size) {
				shelf.Objects[*o.Key] = was
			} else if shelf.Objects[*o.Key], err = b.read(ctx, *o.Key); err != nil {
				return shelf, err
			}
		}
	}
	b.known = shelf.Objects
	var err error
	shelf.Uploads, err = b.uploads(ctx)
	return shelf, err
}

// uploads returns the open multipart uploads, each as its key, a space and its ID.
func (b *bucket) uploads(ctx context.Context) (open []string, err error) {
	list, err := b.client.ListMultipartUploads(ctx, &s3.ListMultipartUploadsInput{Bucket: &b.name})
	if err != nil {
		return nil, fmt.Errorf("list uploads: %w", err)
	}
	for _, u := range list.Uploads {
		open = append(open, aws.ToString(u.Key)+" "+aws.ToString(u.UploadId))
	}
	return open, nil
}

func (b *bucket) read(ctx context.Context, key string) (oracle.Object, error) {
	out, err := b.client.GetObject(ctx, &s3.GetObjectInput{Bucket: &b.name, Key: &key})
	if err != nil {
		return oracle.Object{}, fmt.Errorf("read %q: %w", key, err)
	}
	defer out.Body.Close()
	data, err := io.ReadAll(out.Body)
	if err != nil {
		return oracle.Object{}, fmt.Errorf("read %q: %w", key, err)
	}
	return oracle.Object{Data: data, ETag: unquoted(out.ETag), Modified: aws.ToTime(out.LastModified), Arrived: aws.ToTime(out.LastModified)}, nil
}

// readFolder returns the files below a folder. Temporary ones count as uploads that are open.
func readFolder(dir string) (oracle.Shelf, error) {
	shelf := oracle.Shelf{Objects: map[string]oracle.Object{}}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		key := strings.TrimPrefix(path, dir+"/")
		switch {
		case strings.Contains(key, ".brigade-"):
			shelf.Uploads = append(shelf.Uploads, key)
			return nil
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil || e.IsDir():
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		data, err := os.ReadFile(path)
		shelf.Objects[key] = oracle.Object{Data: data, Modified: info.ModTime(), Arrived: time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())}
		return err
	})
	return shelf, err
}
