//go:build integration

package renewal

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// dialect is the way in which a provider lists an empty bucket and rejects an expired token. The
// sources of the codes are cited in each provider's errors.go.
type dialect struct {
	scheme, bucket, listing string
	status                  int
	expired                 string
}

const emptyXML = "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"

var (
	s3  = dialect{"s3", "bucket", emptyXML, 400, "<Error><Code>ExpiredToken</Code></Error>"}
	oss = dialect{"oss", "bucket", emptyXML, 403, "<Error><Code>SecurityTokenExpired</Code></Error>"}
	cos = dialect{"cos", "bucket-1250000000", emptyXML, 403, "<Error><Code>ExpiredToken</Code></Error>"}
	bos = dialect{"bos", "bucket", `{"name":"bucket","isTruncated":false,"contents":[]}`, 403, `{"code":"InvalidSessionToken"}`}
	gs  = dialect{"gs", "bucket", `{"kind":"storage#objects"}`, 401, `{"error":{"message":"Invalid Credentials"}}`}
)

// cloud is an empty bucket that accepts only the latest session, and the token service that issues
// that session.
type cloud struct {
	dialect
	url  string
	file string // a file that holds the latest session, or is missing while the service fails
	// format is the text of the file and of the token service's responses, with the placeholders
	// TOKEN and EXPIRY.
	format string

	mu      sync.Mutex
	session int
	failure int // the status with which the token service fails; 0 if it works
}

// set replaces the session unless number is the current one, and sets the token service's failure.
func (c *cloud) set(t *testing.T, number, failure int) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session, c.failure = number, failure
	err := os.Remove(c.file)
	if failure == 0 {
		err = errors.Join(os.WriteFile(c.file+".new", []byte(c.document()), 0o600), os.Rename(c.file+".new", c.file))
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
}

func (c *cloud) document() string {
	return strings.NewReplacer("TOKEN", c.token(), "EXPIRY", time.Now().Add(time.Hour).UTC().Format(time.RFC3339)).Replace(c.format)
}

func (c *cloud) token() string { return fmt.Sprint("session-number-", c.session) }

func (c *cloud) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	status, body := http.StatusOK, c.listing
	switch {
	case r.Method == http.MethodPost || r.URL.Path == "/token":
		if body = c.document(); c.failure != 0 {
			status, body = c.failure, ""
		}
	case !strings.Contains(fmt.Sprint(r.Header), c.token()):
		status, body = c.status, c.expired
		if c.scheme == "oss" { // OSS repeats the error in a header, for the sake of HEAD
			w.Header().Set("X-Oss-Err", base64.StdEncoding.EncodeToString([]byte(body)))
		}
	case strings.HasSuffix(r.URL.Path, "/key"):
		status, body = http.StatusNotFound, ""
	}
	w.WriteHeader(status)
	fmt.Fprint(w, body)
}

// tokenFile makes cfg read its session token from the cloud's file, as a file: reference does.
func tokenFile(_ *testing.T, c *cloud, cfg *store.Config) {
	cfg.CredentialFiles = func() (store.Credentials, error) {
		token, err := os.ReadFile(c.file)
		if c.scheme == "gs" {
			return store.Credentials{AccessKey: "token", SecretKey: string(token)}, err
		}
		return store.Credentials{AccessKey: "access", SecretKey: "secret", SessionToken: string(token)}, err
	}
	cfg.Credentials, _ = cfg.CredentialFiles()
}

func serviceAccount(t *testing.T, c *cloud, cfg *store.Config) {
	key, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := json.Marshal(map[string]string{
		"type": "service_account", "client_email": "a@example.com", "token_uri": c.url + "/token",
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})),
	})
	cfg.Credentials = store.Credentials{AccessKey: "a@example.com", SecretKey: string(text)}
}

// source is one way to get temporary credentials.
type source struct {
	name      string
	dialect   dialect
	format    string
	canRefuse bool // the source is a service, which can refuse for good
	configure func(*testing.T, *cloud, *store.Config)
}

func sources() []source {
	const keys = `{"AccessKeyId":"access","AccessKeySecret":"secret","SecurityToken":"TOKEN","Expiration":"EXPIRY"}`
	const role = `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>access</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>TOKEN</SessionToken><Expiration>EXPIRY</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`
	process := func(variable string) func(*testing.T, *cloud, *store.Config) {
		return func(t *testing.T, c *cloud, _ *store.Config) { t.Setenv(variable, "cat '"+c.file+"'") }
	}
	all := []source{
		{"shared file", s3, "[default]\naws_access_key_id=access\naws_secret_access_key=secret\naws_session_token=TOKEN\n", false,
			func(t *testing.T, c *cloud, _ *store.Config) { t.Setenv("AWS_SHARED_CREDENTIALS_FILE", c.file) }},
		{"assumed role", s3, role, true, func(_ *testing.T, _ *cloud, cfg *store.Config) {
			cfg.Credentials, cfg.AssumeRole.ARN = store.Credentials{AccessKey: "own", SecretKey: "secret"}, "arn:aws:iam::123456789012:role/copy"
		}},
		{"credentials URI", oss, keys, true, func(t *testing.T, c *cloud, _ *store.Config) {
			t.Setenv("ALIBABA_CLOUD_CREDENTIALS_URI", c.url+"/token")
		}},
		{"profile", oss, `{"profiles":[{"name":"p","mode":"StsToken","access_key_id":"access","access_key_secret":"secret","sts_token":"TOKEN"}]}`, false,
			func(t *testing.T, c *cloud, cfg *store.Config) {
				t.Setenv("ALIBABA_CLOUD_CONFIG_FILE", c.file)
				cfg.Location.Options.Set("profile", "p")
			}},
		{"process", cos, keys, false, process("COS_CREDENTIAL_PROCESS")},
		{"process", bos, keys, false, process("BCE_CREDENTIAL_PROCESS")},
		{"service account", gs, `{"access_token":"TOKEN","token_type":"Bearer","expires_in":3600}`, true, serviceAccount},
	}
	for _, d := range []dialect{s3, oss, cos, bos, gs} {
		all = append(all, source{"file reference", d, "TOKEN", false, tokenFile})
	}
	return all
}

func TestProvidersRenewCredentials(t *testing.T) {
	isolate(t)
	for _, s := range sources() {
		c := &cloud{dialect: s.dialect, format: s.format, file: filepath.Join(t.TempDir(), "session")}
		c.url = fakehttp.Start(t, c)
		c.set(t, 1, 0)
		cfg := store.Config{Role: store.RoleSource, Concurrency: 1, Location: store.Location{
			Scheme: c.scheme, Bucket: c.bucket, Options: url.Values{"endpoint": {c.url}},
		}}
		if c.scheme == "s3" || c.scheme == "oss" {
			cfg.Location.Options.Set("region", "cn-north-1")
		}
		s.configure(t, c, &cfg)
		t.Run(c.scheme+" "+s.name, func(t *testing.T) {
			t.Parallel()
			opened, err := job.Providers().Open(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer opened.Close()
			checkRenewal(t, c, opened, s.canRefuse)
		})
	}
}

// checkRenewal takes a store through the life of several sessions. It uses Stat, because a response
// to HEAD says the least about its cause.
func checkRenewal(t *testing.T, c *cloud, s store.Source, canRefuse bool) {
	var hub request.Hub
	open := func(id string) request.Store {
		cfg := request.Config{
			Now: time.Now, Jitter: func() float64 { return 0 }, Sleep: request.Sleep, Log: slog.New(slog.DiscardHandler),
			Slots: limit.NewSlots(4), Memory: limit.NewBufferPool(1 << 20), Meter: new(request.Meter),
		}
		client, release := hub.Open(cfg, request.Job{ID: id, Key: id, Source: request.Side{Store: s, Endpoint: c.url}}, request.NoLease{})
		t.Cleanup(release)
		return client.Source()
	}
	source := open("job")
	open("another job")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	stat := func(when string, want store.Class) {
		if _, err := source.Stat(ctx, "key"); store.ClassOf(err) != want {
			t.Errorf("%s: Stat() error = %v, want class %q", when, err, want)
		}
	}
	use := func() {
		t.Helper()
		if _, err := source.Check(ctx); err != nil {
			t.Fatalf("Check() error = %v, want nil", err)
		}
	}
	use()
	c.set(t, 1, http.StatusServiceUnavailable)
	stat("with a valid session and no token service", store.NotFound)
	c.set(t, 2, 0)
	stat("after the session was replaced", store.NotFound)
	use()

	c.set(t, 3, http.StatusServiceUnavailable)
	var waiting sync.WaitGroup
	for range 4 {
		waiting.Go(func() { stat("after an outage of the token service", store.NotFound) })
	}
	for len(hub.Outages()) == 0 && ctx.Err() == nil && !t.Failed() {
		time.Sleep(5 * time.Millisecond)
	}
	outages := hub.Outages()
	if len(outages) != 1 || !strings.HasPrefix(outages[0].Reason, "cannot renew credentials: ") || len(outages[0].Sides) != 1 || outages[0].Sides[0].Job != "job" {
		t.Errorf("Outages() = %+v, want one about the credentials of the first job", outages)
	}
	c.set(t, 3, 0)
	waiting.Wait()
	if canRefuse {
		use()
		c.set(t, 4, http.StatusForbidden)
		stat("after the token service refused", store.Auth)
	}
	if outages := hub.Outages(); len(outages) != 0 {
		t.Errorf("Outages() = %+v at the end, want none", outages)
	}
}
