//go:build integration

package sink_test

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"io"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/sink"
)

func TestSyntheticMultipartObject(t *testing.T) {
	c, _ := start(t, sink.Options{})
	var content, sums bytes.Buffer
	var etag string
	for number := range int32(3) {
		out, err := c.GetObject(t.Context(), &s3.GetObjectInput{
			Bucket: aws.String("syn1-2500-1000"), Key: aws.String(sink.SyntheticKey(0)), PartNumber: aws.Int32(number + 1),
		})
		if err != nil {
			t.Fatal(err)
		}
		part, err := io.ReadAll(out.Body)
		out.Body.Close()
		if want := min(1000, 2500-content.Len()); err != nil || len(part) != want || aws.ToInt32(out.PartsCount) != 3 {
			t.Fatalf("part %d of %d has %d bytes, error %v; want one of 3 with %d bytes", number+1, aws.ToInt32(out.PartsCount), len(part), err, want)
		}
		sum := md5.Sum(part)
		sums.Write(sum[:])
		content.Write(part)
		etag = aws.ToString(out.ETag)
	}
	if want := fmt.Sprintf(`"%s-3"`, md5Of(sums.Bytes())); etag != want {
		t.Errorf("ETag = %s, want %s", etag, want)
	}
	var want bytes.Buffer
	sink.WriteSynthetic(&want, 0, 2500)
	if !bytes.Equal(content.Bytes(), want.Bytes()) {
		t.Error("the parts do not add up to the synthetic content")
	}
}

func TestMD5OnlyIgnoresOtherChecksums(t *testing.T) {
	c, _ := start(t, sink.Options{MD5Only: true})
	bucket, key, body := aws.String("b"), aws.String("k"), random(100)
	put, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: bucket, Key: key, Body: bytes.NewReader(body), ChecksumCRC64NVME: aws.String(crc64(nil))})
	if err != nil || put.ChecksumCRC64NVME != nil {
		t.Errorf("PutObject with a wrong CRC = %+v, %v; want success without a CRC", put, err)
	}
	upload, err := c.CreateMultipartUpload(t.Context(), &s3.CreateMultipartUploadInput{Bucket: bucket, Key: key, ChecksumAlgorithm: types.ChecksumAlgorithmCrc64nvme})
	if err != nil || upload.ChecksumAlgorithm != "" {
		t.Errorf("CreateMultipartUpload = %+v, %v; want success without an algorithm", upload, err)
	}
}

func TestDiscardedContentCanBeCheckedAndRead(t *testing.T) {
	body := random(100)
	c, server := start(t, sink.Options{Content: func(w io.Writer, _ string, from, n int64) int64 {
		sent, _ := w.Write(body[from : from+n])
		return int64(sent)
	}})
	bucket, key := aws.String("b"), aws.String("k")
	if _, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: bucket, Key: key, Body: bytes.NewReader(body)}); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string][]sink.Part{"k": {{Size: 100, MD5: md5Of(body)}}}, server.Received("b")); diff != "" {
		t.Errorf("Received mismatch (-want +got):\n%s", diff)
	}
	out, err := c.GetObject(t.Context(), &s3.GetObjectInput{Bucket: bucket, Key: key, Range: aws.String("bytes=10-19")})
	if err != nil {
		t.Fatal(err)
	}
	defer out.Body.Close()
	if got, err := io.ReadAll(out.Body); err != nil || !bytes.Equal(got, body[10:20]) {
		t.Errorf("GetObject = %x, %v; want %x", got, err, body[10:20])
	}
}
