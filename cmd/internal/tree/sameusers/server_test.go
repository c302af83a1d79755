//go:build integration

// Package sameusers_test migrates users between real MinIO servers.
package sameusers_test

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// secretMark starts the secret of every identity, so that one search finds any of them.
const secretMark = "hush-hush-"

type server struct {
	*servers.S3Server
	t     *testing.T
	admin store.AdminCaller
}

// retrying repeats a request after a transient error, as a job does. MinIO closes the connection after
// some denied requests without announcing that, so the next request on it may fail.
type retrying struct{ store.AdminCaller }

func (c retrying) CallAdmin(ctx context.Context, r store.AdminRequest) (body []byte, err error) {
	for range 5 {
		body, err = c.AdminCaller.CallAdmin(ctx, r)
		if err == nil || !store.ClassOf(err).MayPass() {
			break
		}
	}
	return body, err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startServer(t *testing.T, buckets ...string) *server {
	t.Helper()
	return openServer(t, servers.StartMinIO(t), buckets...)
}

func openServer(t *testing.T, running *servers.S3Server, buckets ...string) *server {
	t.Helper()
	s := &server{S3Server: running, t: t}
	at, err := store.Parse("s3://any?endpoint=" + s.URL)
	must(t, err)
	st, err := job.Providers()["s3"].Open(t.Context(), store.Config{
		Location: at, Credentials: store.Credentials{AccessKey: s.AccessKey, SecretKey: s.SecretKey},
	})
	must(t, err)
	t.Cleanup(func() { must(t, st.Close()) })
	s.admin = retrying{st.(store.AdminCaller)}
	for _, name := range buckets {
		_, err := s.as("").CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name})
		must(t, err)
	}
	return s
}

// as returns the client of an identity, or that of the root user for "".
func (s *server) as(name string) *s3.Client {
	keys := credentials.NewStaticCredentialsProvider(name, secretMark+name, "")
	if name == "" {
		keys = credentials.NewStaticCredentialsProvider(s.AccessKey, s.SecretKey, "")
	}
	return s3.New(s3.Options{
		BaseEndpoint: &s.URL, Region: s.Region, UsePathStyle: true, Credentials: keys, RetryMaxAttempts: 1,
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
	})
}

func (s *server) call(method, path, query string, body []byte) {
	s.t.Helper()
	values, err := url.ParseQuery(query)
	must(s.t, err)
	_, err = s.admin.CallAdmin(s.t.Context(), store.AdminRequest{Method: method, Path: path, Query: values, Body: body})
	must(s.t, err)
}

// load imports the files of an IAM archive, given as pairs of a name and its JSON.
func (s *server) load(files ...string) {
	s.t.Helper()
	var data bytes.Buffer
	zipped := zip.NewWriter(&data)
	for i := 0; i < len(files); i += 2 {
		w, err := zipped.Create("iam-assets/" + files[i] + ".json")
		must(s.t, err)
		_, err = io.WriteString(w, files[i+1])
		must(s.t, err)
	}
	must(s.t, zipped.Close())
	s.call(http.MethodPut, "import-iam", "", data.Bytes())
}

func (s *server) addUser(name, policies string) {
	s.t.Helper()
	s.load("users", fmt.Sprintf(`{%q:{"secretKey":%q,"status":"enabled"}}`, name, secretMark+name),
		"user_mappings", fmt.Sprintf(`{%q:{"policy":%q}}`, name, policies))
}

// addAccount adds a service account. more is "" or holds further fields, each after a comma.
func (s *server) addAccount(name, parent, more string) {
	s.t.Helper()
	s.load("svcaccts", fmt.Sprintf(`{%q:{"accessKey":%[1]q,"secretKey":%q,"parent":%q%s}}`, name, secretMark+name, parent, more))
}

// disableAccount uses the call of site replication, because the usual one needs an encrypted body.
func (s *server) disableAccount(name string) {
	s.t.Helper()
	s.call(http.MethodPut, "site-replication/peer/iam-item", "", fmt.Appendf(nil,
		`{"type":"service-account","serviceAccountChange":{"crSvcAccUpdate":{"accessKey":%q,"status":"off"}}}`, name))
}

func (s *server) addPolicy(name, document string) {
	s.t.Helper()
	s.load("policies", fmt.Sprintf(`{%q:%s}`, name, document))
}

func (s *server) addGroup(name, policies string, members ...string) {
	s.t.Helper()
	list, err := json.Marshal(members)
	must(s.t, err)
	s.load("groups", fmt.Sprintf(`{%q:{"members":%s}}`, name, list), "group_mappings", fmt.Sprintf(`{%q:{"policy":%q}}`, name, policies))
}

func photosPolicy(effect string, actions ...string) string {
	list, _ := json.Marshal(actions)
	return fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":%q,"Action":%s,"Resource":["arn:aws:s3:::photos","arn:aws:s3:::photos/*"]}]}`,
		effect, list)
}

// populate creates an identity of each kind, and returns the access that each one has to the bucket photos.
func (s *server) populate() map[string]string {
	s.t.Helper()
	s.addPolicy("photos", photosPolicy("Allow", "s3:ListBucket", "s3:GetObject", "s3:PutObject", "s3:DeleteObject"))
	s.addPolicy("no-uploads", photosPolicy("Deny", "s3:PutObject"))
	for name, policies := range map[string]string{"app": "photos", "idle": "photos", "member": "", "former": "", "intern": "photos"} {
		s.addUser(name, policies)
	}
	s.addGroup("team", "photos", "member")
	s.addGroup("alumni", "photos", "former")
	s.addGroup("interns", "no-uploads", "intern")
	s.addAccount("app-key", "app", `,"name":"uploader"`)
	s.addAccount("app-reader", "app", `,"sessionPolicy":`+photosPolicy("Allow", "s3:ListBucket"))
	s.addAccount("app-nothing", "app", `,"sessionPolicy":{"Version":"2012-10-17","Statement":[]}`)
	s.addAccount("app-expiring", "app", fmt.Sprintf(`,"expiration":%q`, time.Now().Add(48*time.Hour).Format(time.RFC3339)))
	s.addAccount("app-off", "app", "")
	s.addAccount("idle-key", "idle", "")
	s.addAccount("root-key", s.AccessKey, "")
	s.disableAccount("app-off")
	s.call(http.MethodPut, "set-user-status", "accessKey=idle&status=disabled", nil)
	s.call(http.MethodPut, "set-group-status", "group=alumni&status=disabled", nil)
	access := map[string]string{
		"app": "rw", "idle": "", "member": "rw", "former": "", "intern": "r", "app-key": "rw", "app-reader": "r", "app-nothing": "",
		"app-expiring": "rw", "app-off": "", "idle-key": "", "root-key": "rw",
	}
	s.wantAccess(access)
	return access
}

// access lists the bucket photos and writes to it. The result has r and w for the requests that succeed.
func (s *server) access(name string) (letters string) {
	ctx, bucket, key := s.t.Context(), aws.String("photos"), aws.String("probe")
	if _, err := s.as(name).ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: bucket}); err == nil {
		letters = "r"
	}
	if _, err := s.as(name).PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: key, Body: strings.NewReader("x")}); err == nil {
		letters += "w"
		_, err = s.as("").DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: key})
		must(s.t, err)
	}
	return letters
}

func (s *server) wantAccess(want map[string]string) {
	s.t.Helper()
	for name, letters := range want {
		if got := s.access(name); got != letters {
			s.t.Errorf("%s has the access %q at %s, want %q", name, got, s.URL, letters)
		}
	}
}

// addRemotes saves two servers as old and new. command is "remote", or "ctl remote" for a node.
func addRemotes(b *treetest.Bench, command string, from, to *servers.S3Server) {
	b.T.Helper()
	for name, s := range map[string]*servers.S3Server{"old": from, "new": to} {
		id, secret := filepath.Join(b.Dir, name+".id"), filepath.Join(b.Dir, name+".secret")
		must(b.T, errors.Join(os.WriteFile(id, []byte(s.AccessKey), 0o600), os.WriteFile(secret, []byte(s.SecretKey), 0o600)))
		b.Run(exitcode.OK, append(strings.Fields(command), "add", name, "--endpoint", s.URL,
			"--access-key", "file:"+id, "--secret-key", "file:"+secret)...)
	}
}

// wantNoSecrets searches texts and all files in dir.
func wantNoSecrets(t *testing.T, dir string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(text, secretMark) {
			t.Errorf("the output has a secret:\n%s", text)
		}
	}
	must(t, filepath.WalkDir(dir, func(name string, entry fs.DirEntry, _ error) error {
		if entry != nil && entry.Type().IsRegular() { // A running node removes files.
			if data, _ := os.ReadFile(name); bytes.Contains(data, []byte(secretMark)) {
				t.Errorf("%s has a secret", name)
			}
		}
		return nil
	}))
}
