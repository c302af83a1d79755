//go:build integration && linux

package guides_test

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/tlstest"
)

func TestMetadata(t *testing.T) {
	r := newReader(t, "metadata.md")
	oldServer := servers.StartVersityGW(t)
	r.put(r.addRemote("old", oldServer, "photos"), "photos/a.jpg")
	oldServer.Tag(t, "photos", "a.jpg", "team", "red")
	newClient := r.addRemote("new", servers.StartVersityGW(t), "photos")

	client := r.useMinIOWithTLS()
	for _, bucket := range []string{"www", "photos", "bucket", "other"} {
		must(t, client.CreateBucket(t.Context(), bucket, account.Unversioned))
	}
	must(t, client.CreateBucket(t.Context(), "vault", account.Locked))
	r.put(client, "photos/secret.jpg", "bucket/12:30")
	r.writeOld("site/index.html", "dumps/monday.sql", "evidence/mail.eml")

	head := func(client *account.Client, bucket, key string) *s3.HeadObjectOutput {
		object, err := client.S3.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
		must(t, err)
		return object
	}
	r.follow(
		step{command: "preserve.tags", after: func(string) {
			copied, err := newClient.ReadBucket(t.Context(), "photos")
			must(t, err)
			if got := copied.Keys["a.jpg"]; len(got) != 1 || got[0].Tags["team"] != "red" {
				t.Errorf("a.jpg has the copies %v, want one with the tag team=red", got)
			}
		}},
		step{command: "--set-metadata", after: func(string) {
			if got := head(client, "www", "index.html").Metadata; got["release"] != "42" {
				t.Errorf("the copy has the metadata %v, want release=42", got)
			}
		}},
		step{command: "--legal-hold", after: func(string) {
			mode := head(client, "vault", "monday.sql").ObjectLockMode
			hold := head(client, "vault", "case-17/mail.eml").ObjectLockLegalHoldStatus
			if mode != "GOVERNANCE" || hold != "ON" {
				t.Errorf("the copies have the lock mode %q and the legal hold %q, want GOVERNANCE and ON", mode, hold)
			}
		}},
		step{command: "--dst-sse-c-key", after: r.then("! brigade cat s3://vault/secret.jpg")},
		step{command: "--src-sse-c-key", after: r.holds("restored", "case-17/mail.eml", "monday.sql", "secret.jpg")},
		step{command: "names=escape", after: r.holds("/backup", "12%3A30")},
		step{command: "s3://other/", after: r.holds("s3://other", "12:30")},
	)
}

// useMinIOWithTLS is like useS3, for a server that accepts customer keys.
func (r *reader) useMinIOWithTLS() *account.Client {
	certificate := tlstest.SelfSigned(r.t)
	certFile, keyFile := certificate.Files(r.t)
	r.export("AWS_CA_BUNDLE", certFile)
	client := r.useS3(servers.StartMinIOWithTLS(r.t, certFile, keyFile))
	roots := x509.NewCertPool()
	roots.AddCert(certificate.Leaf)
	options := client.S3.Options()
	options.HTTPClient = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	client.S3 = s3.New(options)
	return client
}
