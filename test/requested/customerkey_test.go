//go:build integration

package requested_test

import (
	"bytes"
	"crypto/md5"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/tlstest"
)

// The first key starts and ends with bytes that are trimmed from other secrets.
var firstKey, secondKey = []byte(" \xff\x00123456789\nabcdefghijklmnopqr\n"), []byte("0123456789abcdef0123456789ABCDEF")

func encoded(data []byte) string { return base64.StdEncoding.EncodeToString(data) }

// trust makes the program and the client accept a certificate.
func (w *world) trust(cert *tlstest.Certificate) {
	certFile, _ := cert.Files(w.T)
	w.program.Env = append(w.program.Env, "AWS_CA_BUNDLE="+certFile, "SECOND_KEY="+encoded(secondKey))
	roots := x509.NewCertPool()
	roots.AddCert(cert.Leaf)
	w.S3 = awss3.New(w.S3.Options(), func(o *awss3.Options) {
		o.HTTPClient = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	})
}

// read returns the content of an object, or nil if it cannot be read with the given key, which may be nil.
func (w *world) read(bucket, name string, key []byte) []byte {
	in := &awss3.GetObjectInput{Bucket: &bucket, Key: &name}
	if key != nil {
		sum := md5.Sum(key)
		in.SSECustomerAlgorithm, in.SSECustomerKey, in.SSECustomerKeyMD5 = aws.String("AES256"), new(encoded(key)), new(encoded(sum[:]))
	}
	out, err := w.S3.GetObject(w.Context(), in)
	if err != nil {
		return nil
	}
	defer out.Body.Close()
	data, err := io.ReadAll(out.Body)
	w.must(err)
	return data
}

// wantNoKeys searches the output of all commands, and the state directory.
func (w *world) wantNoKeys() {
	w.Helper()
	check := func(where, text string) {
		for _, key := range [][]byte{firstKey, secondKey} {
			if strings.Contains(text, string(key)) || strings.Contains(text, encoded(key)) {
				w.Errorf("%s contains a customer key", where)
			}
		}
	}
	check("the output", w.printed.String())
	w.must(filepath.WalkDir(w.program.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		check(path, string(data))
		return err
	}))
}

func TestMinIOCustomerKeys(t *testing.T) {
	cert := tlstest.SelfSigned(t)
	certFile, keyFile := cert.Files(t)
	w := newWorld(t, servers.StartMinIOWithTLS(t, certFile, keyFile))
	w.trust(cert)
	plain, first, second := w.bucket(account.Unversioned), w.bucket(account.Unversioned), w.bucket(account.Unversioned)
	content := map[string][]byte{"empty": {}, "small": []byte("secret"), "parts": bytes.Repeat([]byte("large"), 2<<20)}
	for name, data := range content {
		w.put(plain, name, account.Object{Data: data})
	}
	want := func(bucket string, key []byte) {
		w.Helper()
		for name, data := range content {
			if got := w.read(bucket, name, key); got == nil || !bytes.Equal(got, data) || key != nil && w.read(bucket, name, nil) != nil {
				t.Fatalf("%s/%s is wrong, or can be read without its key", bucket, name)
			}
		}
	}
	job := func(command, from, to string, flags ...string) []string {
		return with([]string{command, w.url(from), w.url(to), "--set", "multipart.threshold=6MiB"}, flags...)
	}
	ref := "file:" + w.file("key", firstKey)
	encrypt := []string{"--dst-sse-c-key", ref}

	w.copies(3, job("copy", plain, first)...)
	w.run(4, "not encrypted", job("check", plain, first, encrypt...)...)
	w.run(0, "", job("copy", plain, first, with(encrypt, "--dump", "headers", "-vv")...)...)
	want(first, firstKey)
	w.copies(0, job("copy", plain, first, encrypt...)...)
	w.copies(0, job("copy", plain, first, with(encrypt, "--compare", "checksum")...)...)
	w.run(0, "", job("check", plain, first, encrypt...)...)

	content["small"] = []byte("SECRET")
	w.put(plain, "small", account.Object{Data: content["small"]})
	w.run(4, "differs", job("check", plain, first, encrypt...)...)
	w.copies(1, job("copy", plain, first, encrypt...)...)
	w.run(3, "customer", job("copy", plain, first, "--dst-sse-c-key", "env:SECOND_KEY")...)
	want(first, firstKey)

	content["mixed"] = []byte("not encrypted at the source")
	w.put(first, "mixed", account.Object{Data: content["mixed"]})
	both := []string{"--src-sse-c-key", ref, "--dst-sse-c-key", "env:SECOND_KEY"}
	w.run(3, "SSE-C", job("copy", first, second, "--dst-sse-c-key", "env:SECOND_KEY")...)
	w.copies(3, job("copy", first, second, both...)...)
	want(second, secondKey)
	w.copies(0, job("copy", first, second, both...)...)
	w.run(0, "", job("check", first, second, both...)...)

	decrypted := w.bucket(account.Unversioned)
	w.run(0, "encryption", job("copy", first, decrypted, "--src-sse-c-key", ref)...)
	want(decrypted, nil)
	w.copies(0, job("copy", first, decrypted, "--src-sse-c-key", ref)...)

	versioned, again := w.bucket(account.Enabled), w.bucket(account.Enabled)
	w.copies(4, job("copy", decrypted, versioned, encrypt...)...)
	w.copies(4, job("copy", versioned, again, with(both, "--versions", "all")...)...)
	w.copies(0, job("copy", versioned, again, with(both, "--versions", "all")...)...)
	want(again, secondKey)
	w.wantNoKeys()
}

func TestIgnoredCustomerKeyFailsTheJob(t *testing.T) {
	cert := tlstest.SelfSigned(t)
	url := cert.Serve(t, s3.New(s3.Habits{}), nil)
	w := newWorld(t, &servers.S3Server{URL: url, AccessKey: "access", SecretKey: "secret", Region: "us-east-1"})
	w.trust(cert)
	args := []string{"copy", filepath.Dir(w.file("page", []byte("data"))), w.url("bkt"), "--dump", "headers", "--dst-sse-c-key"}
	w.run(2, "command line", with(args, string(secondKey))...)
	for range 2 {
		w.run(1, "did not confirm", with(args, "env:SECOND_KEY")...)
	}
	w.wantNoKeys()
}
