//go:build linux

package main

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/tools/bench/bare"
)

// certificatePath returns the path of the certificate that the MinIO servers of a dataset present.
// MinIO expects this file name.
func certificatePath(d *dataset) string { return filepath.Join(d.dir+"-certs", "public.crt") }

// writeCertificate creates a self-signed certificate for the loopback address, and its key.
func writeCertificate(path string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	public, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return errors.Join(
		os.MkdirAll(filepath.Dir(path), 0o700),
		os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public}), 0o600),
		os.WriteFile(filepath.Join(filepath.Dir(path), "private.key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600),
	)
}

// minioClient returns a client that sends no checksums of its own.
func minioClient(endpoint string, d *dataset) *s3.Client {
	roots := x509.NewCertPool()
	certificate, _ := os.ReadFile(certificatePath(d)) // without it, every request fails
	roots.AppendCertsFromPEM(certificate)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, MaxIdleConnsPerHost: 64}
	return s3.New(s3.Options{
		BaseEndpoint: &endpoint, Region: region, UsePathStyle: true, RetryMaxAttempts: 1,
		Credentials:                credentials.NewStaticCredentialsProvider(accessKey, accessKey, ""),
		HTTPClient:                 &http.Client{Transport: transport},
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
	})
}

// startMinIO starts MinIO on the data in dir, and waits until its bucket exists.
func startMinIO(ctx context.Context, kind storeKind, dir string, d *dataset) (*store, error) {
	address, err := ports.Address()
	if err != nil {
		return nil, err
	}
	scheme, certs := "https://", filepath.Dir(certificatePath(d))
	if kind == plainMinIO {
		scheme, certs = "http://", d.dir+"-no-certs"
	}
	cmd := exec.Command("minio", "server", dir, "--address", address, "--quiet", "--certs-dir", certs)
	cmd.Env = append(environment(certs), "MINIO_ROOT_USER="+accessKey, "MINIO_ROOT_PASSWORD="+accessKey,
		"MINIO_BROWSER=off", "MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off")
	server, err := startDaemon(cmd)
	if err != nil {
		return nil, err
	}
	s := &store{Location: bare.Location{Endpoint: scheme + address, Bucket: bucket}}
	client := minioClient(s.Endpoint, d)
	s.check = func() error { return checkMinIO(ctx, client, bucket, d) }
	s.close = func() error {
		server.kill()
		return nil
	}
	err = poll(ctx, startTimeout, func() error {
		_, err := client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &s.Bucket})
		if _, exists := errors.AsType[*types.BucketAlreadyOwnedByYou](err); exists {
			return nil
		}
		return err
	})
	if err != nil {
		server.kill()
		return nil, fmt.Errorf("start MinIO: %w\n%s", err, server.output)
	}
	return s, nil
}

// startMinIOSource starts MinIO on a dataset, and reads all of it once. The first program of each round
// would otherwise pay for warming up the server.
func startMinIOSource(ctx context.Context, d *dataset) (*store, error) {
	s, err := startMinIO(ctx, d.kind, d.storeDir(), d)
	if err != nil {
		return nil, err
	}
	if err := s.check(); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// seedMinIO creates MinIO's data directory for a dataset.
func seedMinIO(ctx context.Context, d *dataset) error {
	if err := writeCertificate(certificatePath(d)); err != nil {
		return fmt.Errorf("create a certificate: %w", err)
	}
	s, err := startMinIO(ctx, d.kind, d.storeDir(), d)
	if err != nil {
		return err
	}
	defer s.close()
	return uploadAll(ctx, minioClient(s.Endpoint, d), bucket, d)
}

func uploadAll(ctx context.Context, client *s3.Client, bucket string, d *dataset) error {
	var uploads errgroup.Group
	uploads.SetLimit(8)
	for _, o := range d.objects {
		uploads.Go(func() error { return upload(ctx, client, bucket, d, o) })
	}
	return uploads.Wait()
}

// upload uploads an object without any metadata or checksum that would favor one program.
func upload(ctx context.Context, client *s3.Client, bucket string, d *dataset, o bare.Object) error {
	if d.partSizeOf(o) > 0 {
		return uploadInParts(ctx, client, bucket, d, o)
	}
	var content bytes.Buffer
	d.write(&content, o.Key, 0, o.Size)
	_, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(bucket), Key: &o.Key, Body: bytes.NewReader(content.Bytes())})
	return err
}

// partSizeOf returns the size of the parts in which an object is uploaded, or 0 for a single request.
func (d *dataset) partSizeOf(o bare.Object) int64 {
	if d.sizes != notSeeded && o.Size >= minMultipart {
		return cliPartSize
	}
	return d.partSize
}

func uploadInParts(ctx context.Context, client *s3.Client, bucket string, d *dataset, o bare.Object) error {
	name, partSize := aws.String(bucket), d.partSizeOf(o)
	upload, err := client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: name, Key: &o.Key})
	if err != nil {
		return err
	}
	var content bytes.Buffer
	var done types.CompletedMultipartUpload
	for from := int64(0); from < o.Size; from += partSize {
		content.Reset()
		d.write(&content, o.Key, from, min(partSize, o.Size-from))
		number := aws.Int32(int32(len(done.Parts) + 1))
		part, err := client.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: name, Key: &o.Key, UploadId: upload.UploadId, PartNumber: number, Body: bytes.NewReader(content.Bytes()),
		})
		if err != nil {
			return err
		}
		done.Parts = append(done.Parts, types.CompletedPart{PartNumber: number, ETag: part.ETag})
	}
	_, err = client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: name, Key: &o.Key, UploadId: upload.UploadId, MultipartUpload: &done})
	return err
}

// checkMinIO reads a dataset back, and compares it with the source.
func checkMinIO(ctx context.Context, client *s3.Client, bucket string, d *dataset) error {
	listed, err := listMinIO(ctx, client, bucket)
	if err != nil {
		return err
	}
	return d.checkEach(len(listed), func(o bare.Object) error { return checkObject(ctx, client, bucket, d, o) })
}

func checkObject(ctx context.Context, client *s3.Client, bucket string, d *dataset, o bare.Object) error {
	out, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: &o.Key})
	if err != nil {
		return err
	}
	defer out.Body.Close()
	return d.checkContent(o, out.Body)
}

// listMinIO returns the time of each object in a bucket, by its key.
func listMinIO(ctx context.Context, client *s3.Client, bucket string) (map[string]time.Time, error) {
	times := map[string]time.Time{}
	pages := s3.NewListObjectsV2Paginator(client, &s3.ListObjectsV2Input{Bucket: &bucket})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		for _, o := range page.Contents {
			times[aws.ToString(o.Key)] = aws.ToTime(o.LastModified)
		}
	}
	return times, nil
}
