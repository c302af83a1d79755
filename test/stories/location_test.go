//go:build integration && linux

package stories_test

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// location is a path on the disk or in a bucket, which a story accesses without Brigade.
type location interface {
	// write creates or replaces a file. The zero time means now.
	write(content string, modified time.Time) error
	remove() error
	// readAll returns the content of each file below a directory, by its relative path.
	readAll() (map[string]string, error)
}

func (s *story) locate(path string) location {
	name, rest, isRemote := strings.Cut(path, ":")
	if !isRemote {
		return diskPath(s.MkAbs(path))
	}
	bucket, key, _ := strings.Cut(rest, "/")
	return bucketPath{s.t.Context(), s.remoteNamed(name).client, bucket, key}
}

type diskPath string

func (p diskPath) write(content string, modified time.Time) error {
	if err := os.MkdirAll(filepath.Dir(string(p)), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(string(p), []byte(content), 0o644); err != nil {
		return err
	}
	return os.Chtimes(string(p), modified, modified)
}

func (p diskPath) remove() error { return os.Remove(string(p)) }

func (p diskPath) readAll() (map[string]string, error) {
	dir, files := os.DirFS(string(p)), map[string]string{}
	err := fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(dir, name)
		files[name] = string(content)
		return err
	})
	return files, err
}

type bucketPath struct {
	ctx         context.Context
	client      *s3.Client
	bucket, key string
}

func (p bucketPath) write(content string, modified time.Time) error {
	input := &s3.PutObjectInput{Bucket: &p.bucket, Key: &p.key, Body: strings.NewReader(content)}
	if modified.IsZero() {
		_, err := p.client.PutObject(p.ctx, input)
		return err
	}
	backdate := smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", modified.UTC().Format(time.RFC3339))
	if _, err := p.client.PutObject(p.ctx, input, s3.WithAPIOptions(backdate)); err != nil {
		return err
	}
	head, err := p.client.HeadObject(p.ctx, &s3.HeadObjectInput{Bucket: &p.bucket, Key: &p.key})
	if err == nil && head.LastModified.After(modified) {
		return fmt.Errorf("the server dated %s %v, want %v", p.key, head.LastModified, modified)
	}
	return err
}

func (p bucketPath) remove() error {
	_, err := p.client.DeleteObject(p.ctx, &s3.DeleteObjectInput{Bucket: &p.bucket, Key: &p.key})
	return err
}

func (p bucketPath) readAll() (map[string]string, error) {
	prefix, files := strings.TrimPrefix(p.key+"/", "/"), map[string]string{}
	pages := s3.NewListObjectsV2Paginator(p.client, &s3.ListObjectsV2Input{Bucket: &p.bucket, Prefix: &prefix})
	for pages.HasMorePages() {
		page, err := pages.NextPage(p.ctx)
		if err != nil {
			return nil, err
		}
		for _, object := range page.Contents {
			content, err := p.readObject(*object.Key)
			if err != nil {
				return nil, err
			}
			files[strings.TrimPrefix(*object.Key, prefix)] = content
		}
	}
	return files, nil
}

func (p bucketPath) readObject(key string) (string, error) {
	object, err := p.client.GetObject(p.ctx, &s3.GetObjectInput{Bucket: &p.bucket, Key: &key})
	if err != nil {
		return "", err
	}
	defer object.Body.Close()
	content, err := io.ReadAll(object.Body)
	return string(content), err
}
