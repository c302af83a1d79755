package play

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/memory"
	"github.com/bucketbrigade/brigade/test/fakes/oss"
	"github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/oracle"
)

// bucket is a bucket on an in-process fake server.
type bucket struct {
	objects *memory.Bucket
	front   *front
	place   string // the bucket's URL, without the endpoint
	etag    func([]byte) string
	meta    string // name of the header that holds the modification time
	told    []string
}

// The credentials for every fake. The S3 fake accepts any.
const accessKey, secretKey = "LTAIoracle", "secret-of-the-oracle"

func newOSS() *bucket {
	server := oss.New(oss.Options{AccessKey: accessKey, SecretKey: secretKey})
	return &bucket{
		objects: server.NewBucket("bkt"), front: newFront(server), place: "oss://bkt/?region=cn-hangzhou",
		etag: func(data []byte) string { return fmt.Sprintf("%X", md5.Sum(data)) }, meta: "X-Oss-Meta-Mtime", told: []string{"md5", "crc64ecma"},
	}
}

// habits maps the store names used in pairs to the quirks of the S3 fake.
var habits = map[string]s3.Habits{
	"s3": {}, "s3 encrypted": {Encrypted: true}, "s3 without conditions": {NoConditions: true},
	"s3 without checksums": {NoSumsTaken: true, NoSumsTold: true},
}

func newS3(kind string, minio bool, start faults.StartFault) *bucket {
	quirks := habits[kind]
	quirks.MinIO = minio
	server := s3.New(quirks)
	if minio { // Its short listings are trusted where MinIO's own are right.
		start = faults.StartsRight
	}
	b := &bucket{
		objects: server.Bucket, front: newFront(start.Wrap(server)), place: "s3://bkt/?region=us-east-1&path_style=true",
		etag: server.ETag, meta: "X-Amz-Meta-Mtime", told: []string{"md5", "crc64nvme"},
	}
	if habits[kind].Encrypted {
		b.told = []string{"crc64nvme"} // only for objects uploaded with this checksum
	}
	return b
}

func (b *bucket) location() string { return b.place + "&endpoint=" + url.QueryEscape(b.front.url()) }
func (b *bucket) sums() []string   { return b.told }

func (b *bucket) put(key string, data []byte, modified time.Time, mtime string) (oracle.Object, error) {
	o := &memory.Object{Key: key, Data: data, ETag: b.etag(data), Type: "Normal", Class: "Standard", Modified: modified,
		Header: http.Header{"Content-Type": {"application/octet-stream"}}}
	if mtime != "" {
		o.Header.Set(b.meta, mtime)
	}
	return oracle.Object{Data: data, ETag: o.ETag, Modified: modified}, b.objects.Put(o, nil)
}

func (b *bucket) remove(key string) error {
	if !b.objects.Delete(key) {
		return fmt.Errorf("remove %q: no such object", key)
	}
	return nil
}

// age moves the upload time of an object back by an hour, which is within the range of since.
func (b *bucket) age(key string) error {
	now := b.objects.Get(key)
	if now == nil {
		return nil
	}
	o := *now
	o.Modified = o.Modified.Add(-time.Hour)
	return b.objects.Put(&o, nil)
}

// alter changes a stored object's content and keeps its metadata.
func (b *bucket) alter(key string, change func([]byte) []byte) error {
	o := *b.objects.Get(key)
	o.Data = change(o.Data)
	o.ETag = b.etag(o.Data)
	return b.objects.Put(&o, nil)
}

func (b *bucket) all() (oracle.Shelf, error) {
	shelf := oracle.Shelf{Objects: map[string]oracle.Object{}}
	objects, _ := b.objects.List("", "", 1<<20)
	for _, o := range objects {
		shelf.Objects[o.Key] = oracle.Object{
			Data: o.Data, ETag: o.ETag, Modified: o.Modified, Arrived: o.Modified,
			Recorded: parseRecorded(o.Header.Get(b.meta)),
		}
	}
	for _, u := range b.objects.Uploads() {
		shelf.Uploads = append(shelf.Uploads, u.Key+" "+u.ID)
	}
	return shelf, nil
}

// parseRecorded parses the metadata mtime, to about a microsecond. It returns zero for other text.
func parseRecorded(text string) time.Time {
	seconds, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return time.Time{}
	}
	return time.UnixMicro(int64(seconds * 1e6))
}
