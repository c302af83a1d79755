package probe

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	fakebos "github.com/bucketbrigade/brigade/test/fakes/bos"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	fakeuss "github.com/bucketbrigade/brigade/test/fakes/uss"
	"github.com/bucketbrigade/brigade/test/tlstest"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// patient is a timeout that no test reaches, however busy the machine is.
const patient = 5 * time.Minute

func configFor(scheme, endpoint, bucket, accessKey, secretKey string, options ...string) store.Config {
	values := url.Values{"endpoint": {endpoint}}
	for i := 0; i < len(options); i += 2 {
		values.Set(options[i], options[i+1])
	}
	return store.Config{
		Location:    store.Location{Scheme: scheme, Bucket: bucket, Options: values},
		Credentials: store.Credentials{AccessKey: accessKey, SecretKey: secretKey},
	}
}

// expect checks a result. Each wanted entry is "NAME: STATUS" or "NAME: STATUS: TEXT", where TEXT is
// part of the detail or the fix. No other check may have failed.
func expect(t *testing.T, result Result, want ...string) {
	t.Helper()
	var text strings.Builder
	if err := result.WriteText(&text); err != nil {
		t.Fatal(err)
	}
	defer t.Logf("result:\n%s", &text)
	failures := map[string]bool{}
	for _, entry := range want {
		parts := append(strings.SplitN(entry, ": ", 3), "")
		c := result.Check(parts[0])
		if c.Status != Status(parts[1]) || !strings.Contains(c.Detail+" "+c.Fix, parts[2]) {
			t.Errorf("check = %+v, want %q", c, entry)
		}
		if Status(parts[1]) == Failed {
			failures[parts[0]] = true
		}
	}
	for _, c := range result.Checks {
		if c.Status == Failed && (!failures[c.Name] || c.Fix == "") || c.Detail == "" || strings.Contains(c.Detail, "the  check") {
			t.Errorf("check = %+v, want no other failure, and a detail and a fix", c)
		}
	}
	if result.OK != (len(failures) == 0) {
		t.Errorf("OK = %v with the failures %v", result.OK, failures)
	}
	if strings.Contains(text.String(), tlstest.ProxyPassword) {
		t.Error("the result contains the proxy's password")
	}
}

func run(t *testing.T, cfg store.Config, write bool) Result {
	return Run(t.Context(), providers(), cfg, Options{Write: write, Timeout: patient})
}

func TestSkewedClockIsAWarningIfRequestsAreCorrected(t *testing.T) {
	t.Parallel()
	server, account, endpoint := fakebos.StartWith(t, fakebos.Options{Now: func() time.Time { return time.Now().Add(3 * time.Hour) }})
	server.NewBucket("bucket")
	cfg := configFor("bos", endpoint, "bucket", account.AccessKey, account.SecretKey)
	cfg.Credentials.SessionToken = account.Token
	expect(t, run(t, cfg, false), "clock: warning: behind the server's", "credentials: passed", "list buckets: passed")
}

func TestSkewedClockFailsIfRequestsAreRejected(t *testing.T) {
	t.Parallel()
	server, account, endpoint := fakeuss.StartWith(t, fakeuss.Options{
		Operator: "operator", Password: "password", Now: func() time.Time { return time.Now().Add(-3 * time.Hour) },
	})
	server.NewBucket("bucket")
	cfg := configFor("uss", endpoint, "bucket", account.Operator, account.Password)
	expect(t, run(t, cfg, false), "clock: failed: ahead of the server's", "credentials: skipped")
}

func TestSilentServerTimesOut(t *testing.T) {
	t.Parallel()
	endpoint := fakehttp.Start(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	result := Run(t.Context(), providers(), configFor("s3", endpoint, "bucket", "key", "secret"), Options{Timeout: 200 * time.Millisecond})
	// On a busy machine, the time may run out at an earlier step.
	if result.OK || result.Check(List).Status != Skipped || !strings.Contains(fmt.Sprint(result), "no response within 200ms") {
		t.Errorf("Run() = %+v, want a timeout", result)
	}
}

func TestTextHasNoTerminalEscapes(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	result := Result{Checks: []Check{{Name: "\x1b", Status: "\x1b", Detail: "a\x1b[2J\nb", Fix: "\x1b", More: []string{"\x1b"}}}, Left: []string{"\x1b"}}
	if err := result.WriteText(&text); err != nil || strings.Contains(text.String(), "\x1b") {
		t.Errorf("WriteText() wrote %q, %v, want no escape character", text.String(), err)
	}
}
