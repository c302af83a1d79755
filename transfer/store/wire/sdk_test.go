package wire

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// asking gives a caller whose requests h answers.
func asking(t *testing.T, h http.HandlerFunc) *Caller {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	base, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	client, err := connect(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Transport.CloseIdleConnections)
	return &Caller{
		Client: client, RequestID: func(http.Header) string { return "" },
		URL: func(r *Request) (*url.URL, error) {
			return KeyURL(*base, "", r, func(string) error { return nil }, EscapePath)
		},
		Sign: func(_ context.Context, req *http.Request, _ *Request) error {
			req.Header.Set("Signed", req.URL.RawQuery)
			return nil
		},
		Fault: func(op, key string, w *ResponseError) *store.Error {
			return w.Fault(op, key, RuleOfStatus(w.Status), "Code", string(w.Body), "", time.Time{})
		},
	}
}

// sdk is what a vendor's SDK does: it asks its own host.
func sdk(method, query, body string) func(ctx context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		req, err := http.NewRequestWithContext(ctx, method, "https://"+SDKHost+"/elsewhere?"+query, strings.NewReader(body))
		if err != nil {
			return "", err
		}
		req.Header.Set("X-Vendor", "sdk")
		req.Header.Set("X-Ours", "sdk")
		resp, err := (&http.Client{Transport: SDKTransport{}}).Do(req)
		if err != nil {
			return "", errors.New("an SDK hides causes")
		}
		data, err := io.ReadAll(resp.Body)
		return string(data), err
	}
}

// TestAsk: what an SDK asks for goes where the provider's requests go, signed as they are.
func TestAsk(t *testing.T) {
	c := asking(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got := strings.Join([]string{r.Method, r.URL.Path, r.URL.RawQuery, r.Header.Get("Signed"), r.Header.Get("X-Vendor"), r.Header.Get("X-Ours"), r.UserAgent(), string(body)}, " ")
		_, _ = io.WriteString(w, "  <Answer>"+strings.ReplaceAll(got, "&", "and")+"</Answer>")
	})
	r := Request{Op: "ask", Key: "a b", Header: http.Header{"X-Ours": {"ours"}}}
	got, err := Ask(t.Context(), c, r, "Answer", sdk(http.MethodPost, "uploads=&key-marker=x&key=1", "<Question/>"))
	want := "<Answer>POST /a b key=1andkey-marker=xanduploads key=1andkey-marker=xanduploads sdk ours brigade <Question/></Answer>"
	if err != nil || got != want {
		t.Errorf("%v\n%s, want\n%s", err, got, want)
	}
	if _, err := sdk(http.MethodGet, "", "")(t.Context()); err == nil {
		t.Error("an SDK sent something by itself")
	}
}

// TestAskFails: errors are the provider's, whatever the SDK makes of them.
func TestAskFails(t *testing.T) {
	for name, c := range map[string]struct {
		status int
		answer string
		want   store.Class
		says   string
	}{
		"refused":           {http.StatusForbidden, "no", store.Auth, "no"},
		"refused with 200":  {http.StatusOK, "<Error><Code>Busy</Code></Error>", store.Transient, "Busy"},
		"another document":  {http.StatusOK, "<html></html>", store.Transient, `"html", expected Answer`},
		"no document":       {http.StatusOK, "", store.Transient, "expected Answer"},
		"a redirect":        {http.StatusFound, "", store.Misconfigured, "responded with a redirect"},
		"nothing like this": {http.StatusNotFound, "", store.NotFound, ""},
	} {
		calls := asking(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "http://127.0.0.1:1/")
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.answer)
		})
		_, err := Ask(t.Context(), calls, Request{Op: "ask", Key: "k"}, "Answer", sdk(http.MethodGet, "", ""))
		if store.ClassOf(err) != c.want || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "hides") {
			t.Errorf("%s: %v, want class %q and %q", name, err, c.want, c.says)
		}
	}
	calls := asking(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<Answer/>") })
	_, err := Ask(t.Context(), calls, Request{Op: "ask"}, "Answer", func(ctx context.Context) (string, error) {
		_, _ = sdk(http.MethodGet, "", "")(ctx)
		panic("the SDK did not expect this answer")
	})
	if store.ClassOf(err) != store.Transient || !strings.Contains(err.Error(), "malformed response") {
		t.Errorf("a panic: %v", err)
	}
}
