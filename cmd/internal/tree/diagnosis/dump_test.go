//go:build integration

package diagnosis_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/output"
)

// hidden is a part of every secret in these tests.
const hidden = "hunter2"

// refuser is a server that rejects every request for a bucket. It redirects /moved.txt, and issues
// an access token at /token.
type refuser struct {
	*httptest.Server
	mu             sync.Mutex
	requests       int
	authorizations []string
}

func startRefuser(t *testing.T) *refuser {
	t.Helper()
	s := &refuser{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.requests++
		_, credentials, _ := strings.Cut(r.Header.Get("Authorization"), " ")
		s.authorizations = append(s.authorizations, r.Header.Get("Authorization"), credentials)
		w.Header().Set("Set-Cookie", "session="+hidden)
		switch r.URL.Path {
		case "/token":
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"access_token":"%s-access","token_type":"Bearer","expires_in":3600}`, hidden)
		case "/moved.txt":
			http.Redirect(w, r, "/file.txt?ticket="+hidden, http.StatusFound)
		default:
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(s.Close)
	return s
}

// dump runs an import from source with --dump headers. It checks that every request to s was logged
// with its response and without secrets, and returns the log.
func (s *refuser) dump(t *testing.T, b *treetest.Bench, source string) string {
	t.Helper()
	b.App.Stores = job.Providers()
	file := filepath.Join(b.Dir, "log")
	tree.Run(t.Context(), b.App, []string{"import", source, b.Dst, "--dump", "headers", "--log-format", "json", "--log-file", file})
	log := readFile(t, file)
	s.mu.Lock()
	defer s.mu.Unlock()
	requests, responses := entries(t, log, "http request"), entries(t, log, "http response")
	if s.requests == 0 || len(requests) != s.requests || len(responses) != s.requests {
		t.Fatalf("logged %d requests and %d responses, and the server got %d:\n%s%s", len(requests), len(responses), s.requests, log, &b.Stderr)
	}
	if got := responses[0].Header["Set-Cookie"]; got != "***" {
		t.Errorf("Set-Cookie is logged as %q, want ***", got)
	}
	for _, secret := range append(s.authorizations, hidden) {
		if secret != "" && strings.Contains(log, secret) {
			t.Errorf("the log contains the secret %q:\n%s", secret, log)
		}
	}
	return log
}

func TestDumpOfEveryProvider(t *testing.T) {
	t.Parallel()
	const token = hidden + "-session-token"
	// Every case has credentials, so that no provider looks for those of the machine.
	cases := map[string]struct{ place, access, secret, token string }{
		"s3": {"bucket/?region=us-east-1", "access", hidden, token}, "obs": {"bucket/?region=cn-north-4", "access", hidden, token},
		"ks3": {"bucket/?region=cn-beijing", "access", hidden, token}, "jss": {"bucket/?region=cn-north-1", "access", hidden, token},
		"oss": {"bucket/?region=cn-hangzhou", "access", hidden, token}, "cos": {"bucket-1250000000/?region=ap-guangzhou", "access", hidden, token},
		"bos": {"bucket/?region=bj", "access", hidden, token}, "kodo": {"bucket/?region=z0", "access", hidden, ""},
		"uss": {"service/?", "operator", hidden, ""}, "azblob": {"container/?account=sample", "sample", hidden + "A", ""},
		"gs": {"bucket/?", "token", hidden, ""},
	}
	for _, scheme := range job.Providers().Schemes() {
		c, ok := cases[scheme]
		if !ok {
			if scheme != "file" && scheme != "urllist" {
				t.Errorf("%s has no case in this test", scheme)
			}
			continue
		}
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			s, b := startRefuser(t), treetest.NewBench(t)
			b.Env["BRIGADE_SRC_ACCESS_KEY"], b.Env["BRIGADE_SRC_SECRET_KEY"], b.Env["BRIGADE_SRC_SESSION_TOKEN"] = c.access, c.secret, c.token
			log := s.dump(t, b, scheme+"://"+c.place+"&endpoint="+s.URL)
			output.Contains(t, "the log", log, `"Authorization":"`)
			if got := entries(t, log, "attempt failed"); len(got) == 0 || got[0].Status != http.StatusForbidden {
				t.Errorf("failed attempts = %+v, want one with status 403", got)
			}
		})
	}
}

func TestDumpOfURLList(t *testing.T) {
	t.Parallel()
	s, b := startRefuser(t), treetest.NewBench(t)
	list := filepath.Join(b.Dir, "urls.txt")
	must(t, os.WriteFile(list, []byte(s.URL+"/moved.txt?X-Amz-Signature="+hidden+"\n"), 0o600))
	b.Env["BRIGADE_SRC_ACCESS_KEY"], b.Env["BRIGADE_SRC_SECRET_KEY"] = "me", hidden
	log := s.dump(t, b, "urllist:"+list+"?auth_host=127.0.0.1&header.Referer="+hidden)
	output.Contains(t, "the log", log, `/moved.txt?***"`, `"Location":"/file.txt?***"`, `"Authorization":"Basic ***"`, `"Referer":"***"`)
}

func TestDumpOfTokenRequests(t *testing.T) {
	t.Run("gs", func(t *testing.T) {
		s, b := startRefuser(t), treetest.NewBench(t)
		user, err := json.Marshal(map[string]string{
			"type": "authorized_user", "client_id": "id", "client_secret": hidden, "refresh_token": hidden, "token_uri": s.URL + "/token",
		})
		must(t, err)
		file := filepath.Join(b.Dir, "user.json")
		must(t, os.WriteFile(file, user, 0o600))
		t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", file)
		t.Setenv("STORAGE_EMULATOR_HOST", "")
		log := s.dump(t, b, "gs://bucket/?endpoint="+url.QueryEscape(s.URL))
		output.Contains(t, "the log", log, s.URL+"/token", `"Authorization":"Bearer ***"`)
	})
	t.Run("s3", func(t *testing.T) {
		s, b := startRefuser(t), treetest.NewBench(t)
		file := filepath.Join(b.Dir, "identity")
		must(t, os.WriteFile(file, []byte(hidden), 0o600))
		for name, value := range map[string]string{
			"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_PROFILE": "", "AWS_ENDPOINT_URL_STS": s.URL + "/sts",
			"AWS_WEB_IDENTITY_TOKEN_FILE": file, "AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/r",
		} {
			t.Setenv(name, value)
		}
		output.Contains(t, "the log", s.dump(t, b, "s3://bucket/?region=us-east-1&endpoint="+s.URL), `"method":"POST","url":"`+s.URL+"/sts")
	})
}
