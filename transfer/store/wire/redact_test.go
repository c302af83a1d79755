package wire

import (
	"encoding/base64"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"
)

// TestServersRepeatNoCredentials: what a request sends to open a store is in no text that its server answers, in an error or after a write.
func TestServersRepeatNoCredentials(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		text := fmt.Sprintf("bad %v %s for us-east-1", req.Header, req.URL.RawQuery)
		w.Header().Set("X-Error", strings.ReplaceAll(text, "\n", " "))
		if req.Header.Get("Fail") != "" {
			w.WriteHeader(http.StatusForbidden)
		}
		_, _ = io.WriteString(w, text)
	}))
	defer server.Close()
	client, err := connect(1)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Transport.CloseIdleConnections()
	for name, c := range map[string]struct{ header, value, query string }{
		"s3":       {"Authorization", "AWS4-HMAC-SHA256 Credential=HUSHKEY/20261218/us-east-1/s3/aws4_request, SignedHeaders=host, Signature=HUSHSIG", ""},
		"s3 token": {"X-Amz-Security-Token", "HUSH+to/ken==", ""},
		"oss":      {"X-Oss-Security-Token", "HUSHTOKEN", ""},
		"oss v1":   {"Authorization", "OSS HUSHKEY:HUSHSIG", ""},
		"cos":      {"X-Cos-Security-Token", "HUSHTOKEN", ""},
		"cos key":  {"Authorization", "q-sign-algorithm=sha1&q-ak=HUSHKEY&q-sign-time=1;2&q-signature=HUSHSIG", ""},
		"bos":      {"X-Bce-Security-Token", "HUSHTOKEN", ""},
		"gs":       {"Authorization", "Bearer HUSHTOKEN", ""},
		"azblob":   {"X-Ms-Version", "2025", "sv=2025&sig=HUSH%2Bsig%3D&comp=list"},
		"kodo":     {"Authorization", "Qiniu HUSHKEY:HUSHSIG", ""},
		"uss":      {"Authorization", "UPYUN HUSHUSER:HUSHSIG", ""},
	} {
		for _, method := range []string{http.MethodGet, http.MethodPut} {
			req, err := http.NewRequestWithContext(t.Context(), method, server.URL+"/key?"+c.query, nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set(c.header, c.value)
			if method == http.MethodGet {
				req.Header.Set("Fail", "yes")
			}
			resp, err := client.Send(t.Context(), req, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			text, err := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			if method == http.MethodGet {
				text = append(text, resp.Header.Get("X-Error")...)
			}
			if err != nil || strings.Contains(string(text), "HUSH") || !strings.Contains(string(text), "for us-east-1") {
				t.Errorf("%s, %s: body = %q, %v, want the secret redacted and \"for us-east-1\" kept", name, method, text, err)
			}
		}
	}
}

// TestObjectsStayAsTheyAre: an object may hold the very token that it is read with.
func TestObjectsStayAsTheyAre(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		_, _ = io.WriteString(w, req.Header.Get("Authorization"))
	}))
	defer server.Close()
	client, err := connect(1)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Transport.CloseIdleConnections()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer TOKEN")
	resp, err := client.Send(t.Context(), req, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, err := io.ReadAll(resp.Body); err != nil || string(text) != "Bearer TOKEN" {
		t.Errorf("body = %q, %v, want it unredacted", text, err)
	}
}

// TestServersSpellNoCredentials: nor do they stand in an answer in another spelling, or each part of them by itself.
func TestServersSpellNoCredentials(t *testing.T) {
	const sig, token = "HUSH/sig+HUSH/sig+HUSH/sig0=", "HUSH/to+ken==/of/a/session/that/goes/on"
	spellings := map[string]func(string) string{
		"plain": func(s string) string { return s }, "JSON of PHP": func(s string) string { return strings.ReplaceAll(s, "/", `\/`) },
		"JSON": func(s string) string { return strings.NewReplacer("+", `\u002b`, "&", `\u0026`).Replace(s) },
		"XML":  html.EscapeString,
		"HTML": func(s string) string {
			return strings.NewReplacer("+", "&#43;", "=", "&#x3d;", "/", "&sol;").Replace(s)
		},
		"URL": url.QueryEscape,
		"twice": func(s string) string {
			return strings.NewReplacer("2F", "2f", "2B", "2b", "3D", "3d").Replace(url.QueryEscape(url.QueryEscape(s)))
		},
		"coded": func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) },
		"cut":   func(s string) string { return s[:min(len(s), 60)] + "..." },
	}
	said := ""
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, said+" for us-east-1")
	}))
	defer server.Close()
	client, err := connect(1)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Transport.CloseIdleConnections()
	for name, c := range map[string]struct {
		header, value string
		parts         []string
	}{
		"s3":       {"Authorization", "AWS4-HMAC-SHA256 Credential=HUSHKEY/20261218/us-east-1/s3/aws4_request, SignedHeaders=host, Signature=" + sig, []string{sig}},
		"s3 token": {"X-Amz-Security-Token", token, []string{token}},
		"oss":      {"Authorization", "OSS4-HMAC-SHA256 Credential=HUSHKEY/20261218/eu/oss/aliyun_v4_request,Signature=" + sig, []string{sig}},
		"obs":      {"Authorization", "OBS HUSHKEY:" + sig, []string{sig, "HUSHKEY"}},
		"cos": {"Authorization", "q-sign-algorithm=sha1&q-ak=HUSHKEY&q-sign-time=1;2&q-key-time=1;2&q-header-list=host&q-url-param-list=&q-signature=" + sig,
			[]string{sig, "HUSHKEY"}},
		"bos":    {"Authorization", "bce-auth-v1/HUSHKEY/2026-12-18T00:00:00Z/1800/host/HUSH0123456789abcdef", []string{"HUSH0123456789abcdef"}},
		"kodo":   {"Authorization", "UpToken HUSHKEY:" + sig, []string{sig}},
		"uss":    {"Authorization", "UPYUN HUSHUSER:" + sig, []string{sig}},
		"azblob": {"Authorization", "SharedKey account:" + sig, []string{sig}},
		"basic":  {"Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte("user:HUSH:word")), []string{"HUSH:word"}},
		"own":    {"X-Api-Key", token, []string{token}},
	} {
		for spelling, spell := range spellings {
			for i, part := range append(c.parts, c.value) {
				said = "it was " + spell(part)
				text := answer(t, client, server.URL, c.header, c.value)
				if low := strings.ToLower(text); strings.Contains(low, "hush") || strings.Contains(text, "SFVTS") ||
					!strings.HasPrefix(text, "it was ") || !strings.HasSuffix(text, " for us-east-1") {
					t.Errorf("%s, part %d, %s: %s shows as %s", name, i, spelling, said, text)
				}
			}
		}
	}
}

// answer asks a server with a header.
func answer(t *testing.T, client *Client, url, header, value string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set(header, value)
	resp, err := client.Send(t.Context(), req, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestNeededAnswersStayAsTheyAre: an access key may be a common word, and metadata have any name.
func TestNeededAnswersStayAsTheyAre(t *testing.T) {
	const answer = `<UploadId>test-2026-minio</UploadId><LastModified>2026-12-18T14:00:00.000Z</LastModified>`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, answer) }))
	defer server.Close()
	client, err := connect(1)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Transport.CloseIdleConnections()
	for name, c := range map[string]struct{ method, path, header, value string }{
		"create an upload": {http.MethodPost, "/bucket/key?uploads=", "Authorization",
			"AWS4-HMAC-SHA256 Credential=test/20261218/us-east-1/s3/aws4_request, SignedHeaders=host, Signature=4a7d1ed414474e40"},
		"create an upload at Kodo": {http.MethodPost, "/buckets/b/objects/a2V5/uploads", "Authorization", "UpToken minio:4a7d1ed414474e40"},
		"copy":                     {http.MethodPut, "/bucket/key", "X-Amz-Meta-Partition-Key", "2026"},
	} {
		req, err := http.NewRequestWithContext(t.Context(), c.method, server.URL+c.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set(c.header, c.value)
		resp, err := client.Send(t.Context(), req, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || string(text) != answer {
			t.Errorf("%s: body = %q, %v, want %q", name, text, err, answer)
		}
	}
}

// connect returns a Client with a new transport, sized for the given number of concurrent requests.
func connect(concurrency int) (*Client, error) {
	transport, err := NewTransport(concurrency)
	if err != nil {
		return nil, err
	}
	return NewClient(transport), nil
}
