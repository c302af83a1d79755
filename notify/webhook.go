package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/redact"
)

// Limits for webhook requests.
const (
	hookTimeout     = 15 * time.Second // from connecting to the end of the response
	maxHookResponse = 64 << 10         // maximum bytes read of a response
	maxHookText     = 3500             // in characters; DingTalk and WeCom accept between about 4,000 and 20,000 bytes
)

// Webhook delivers messages to an HTTP endpoint.
type Webhook struct {
	Name   string
	Kind   string // one of WebhookKinds
	URL    string
	Secret string // used to sign messages; empty means unsigned
	// Private allows loopback and private network addresses, and plain HTTP.
	Private bool
	// Refuse reports whether an address is forbidden even if Private is set. It may be nil.
	Refuse func(netip.Addr) bool
	Now    func() time.Time

	testTransport http.RoundTripper // for tests; if nil, the transport enforces Private
}

// String returns the webhook's name and kind. It omits the secret and the URL, which contains a
// token for most providers.
func (h *Webhook) String() string { return h.Name + " (" + h.Kind + ")" }

// GoString is like String.
func (h *Webhook) GoString() string { return h.String() }

// hookKind implements one provider's webhook format.
type hookKind struct {
	name string
	// request returns the URL, headers and body for a message.
	request func(h *Webhook, m *Message) (target string, header http.Header, body any, err error)
	// accepted checks the body of a 2xx response for errors. It is nil if the status is sufficient.
	accepted func(response []byte) error
	limit    rateLimit
}

var hookKinds = []hookKind{
	{"json", jsonRequest, nil, rateLimit{}},
	{"slack", slackRequest, nil, rateLimit{}},
	{"dingtalk", dingtalkRequest, checkErrorCode("errcode", "errmsg"), dingtalkLimit},
	{"feishu", feishuRequest, checkErrorCode("code", "msg"), feishuLimit},
	{"lark", feishuRequest, checkErrorCode("code", "msg"), feishuLimit},
	{"wecom", wecomRequest, checkErrorCode("errcode", "errmsg"), wecomLimit},
}

// kind returns the webhook's format, or the zero value if its Kind is unknown.
func (h *Webhook) kind() hookKind {
	if i := slices.IndexFunc(hookKinds, func(k hookKind) bool { return k.name == h.Kind }); i >= 0 {
		return hookKinds[i]
	}
	return hookKind{}
}

// WebhookKinds returns the supported webhook formats.
func WebhookKinds() []string {
	names := make([]string, len(hookKinds))
	for i, k := range hookKinds {
		names[i] = k.name
	}
	return names
}

// Validate checks a webhook's kind and URL without sending anything.
func (h *Webhook) Validate() error {
	if !slices.Contains(WebhookKinds(), h.Kind) {
		return fmt.Errorf("unknown webhook kind %q: expected one of %s", h.Kind, strings.Join(WebhookKinds(), ", "))
	}
	u, err := url.Parse(h.URL)
	switch {
	case err != nil || u.Host == "":
		return errors.New("invalid webhook URL: expected https://host/path")
	case u.User != nil:
		return errors.New("the webhook URL must not contain a user name or password")
	case u.Scheme == "http" && h.Private, u.Scheme == "https":
		return h.checkHost(u.Hostname())
	}
	return errors.New("the webhook URL must use https")
}

// checkHost rejects a disallowed IP address in the URL. Host names are checked after resolution,
// when connecting.
func (h *Webhook) checkHost(host string) error {
	addr, err := netip.ParseAddr(host)
	if err != nil || h.allows(addr) {
		return nil
	}
	return fmt.Errorf("webhook address %s is private; allow it with webhook.%s.private=true", addr, h.Name)
}

func (h *Webhook) allows(addr netip.Addr) bool {
	return (h.Private || isPublic(addr)) && (h.Refuse == nil || !h.Refuse(addr))
}

// isPublic reports whether a is a public Internet address, rather than a loopback, link-local,
// private or shared one.
func isPublic(a netip.Addr) bool {
	a = a.Unmap()
	// RFC 6598; used by cloud providers' internal services
	shared := netip.MustParsePrefix("100.64.0.0/10")
	return a.IsGlobalUnicast() && !a.IsPrivate() && !shared.Contains(a)
}

// HookError describes why a webhook did not accept a message.
type HookError struct {
	Name      string
	Temporary bool // retrying later may help
	Setup     bool // the settings are wrong; retrying will help once they are fixed
	Err       error
}

// Error returns the error on one line, without the URL.
func (e *HookError) Error() string {
	return fmt.Sprintf("webhook %s: %s", e.Name, oneLine(e.Err.Error(), 500))
}

// Unwrap returns the underlying error.
func (e *HookError) Unwrap() error { return e.Err }

// ErrThrottled means that a chat service has rejected a message because of its rate limit.
var ErrThrottled = errors.New("the rate limit is exceeded")

// errPrivate means that the webhook's address is not allowed.
var errPrivate = errors.New("the address is private")

// Send delivers a message. On failure it returns a *HookError, which indicates whether to retry.
func (h *Webhook) Send(ctx context.Context, m *Message) error {
	if err := h.Validate(); err != nil {
		return &HookError{Name: h.Name, Setup: true, Err: err}
	}
	kind := h.kind()
	target, header, body, err := kind.request(h, m)
	if err != nil {
		return &HookError{Name: h.Name, Err: err}
	}
	data, ok := body.([]byte)
	if !ok {
		if data, err = json.Marshal(body); err != nil {
			return &HookError{Name: h.Name, Err: err}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, hookTimeout)
	defer cancel()
	return h.post(ctx, target, header, data, kind)
}

func (h *Webhook) post(ctx context.Context, target string, header http.Header, data []byte, kind hookKind) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, target, bytes.NewReader(data))
	if err != nil {
		// err would reveal the URL
		return &HookError{Name: h.Name, Err: errors.New("invalid webhook URL")}
	}
	maps.Copy(req.Header, header)
	req.Header.Set("Content-Type", "application/json; charset=utf-8")
	req.Header.Set("User-Agent", "brigade")
	client := &http.Client{Transport: h.transport(), CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	if err != nil {
		if urlErr, ok := errors.AsType[*url.Error](err); ok {
			err = urlErr.Err // strip the URL
		}
		return &HookError{Name: h.Name, Temporary: !errors.Is(err, errPrivate), Setup: errors.Is(err, errPrivate), Err: err}
	}
	defer resp.Body.Close()
	response, err := io.ReadAll(io.LimitReader(resp.Body, maxHookResponse))
	isThrottled := kind.limit.isExceeded(resp.StatusCode, response)
	response = redactURL(response, req.URL)
	switch code := resp.StatusCode; {
	case isThrottled:
		return &HookError{Name: h.Name, Temporary: true, Err: fmt.Errorf("%w: %s", ErrThrottled, response)}
	case code >= 300 && code < 400:
		return &HookError{Name: h.Name, Setup: true, Err: fmt.Errorf("the server responded with a redirect (status %d); set the webhook URL to the redirect target", code)}
	case code >= 500, code == http.StatusTooManyRequests, code == http.StatusRequestTimeout:
		return &HookError{Name: h.Name, Temporary: true, Err: fmt.Errorf("status %d: %s", code, response)}
	case code == http.StatusBadRequest, code == http.StatusRequestEntityTooLarge, code == http.StatusUnprocessableEntity:
		// only this message was rejected
		return &HookError{Name: h.Name, Err: fmt.Errorf("status %d: %s", code, response)}
	case code >= 400:
		return &HookError{Name: h.Name, Setup: true, Err: fmt.Errorf("status %d: %s", code, response)}
	case err != nil:
		return &HookError{Name: h.Name, Temporary: true, Err: err}
	case kind.accepted == nil:
		return nil
	}
	if err := kind.accepted(response); err != nil {
		return &HookError{Name: h.Name, Setup: true, Err: err} // usually a wrong secret or keyword
	}
	return nil
}

// minSecretSegment is the minimum length at which a segment of a webhook's path is treated as a
// secret.
const minSecretSegment = 8

// redactURL removes the webhook's path and query from a response. Many servers echo the requested
// path, which for most providers contains a token.
func redactURL(response []byte, target *url.URL) []byte {
	secrets := []string{target.RawQuery, target.Path}
	for _, values := range target.Query() {
		secrets = append(secrets, values...)
	}
	for part := range strings.SplitSeq(target.EscapedPath(), "/") {
		if len(part) >= minSecretSegment {
			secrets = append(secrets, part)
		}
	}
	return redact.New(secrets...).Hide(response)
}

// transport returns a transport that connects only to public addresses, unless h.Private is set. It
// checks the resolved address at connection time, which defeats DNS rebinding. It ignores proxy
// settings, because a proxy would bypass the check.
func (h *Webhook) transport() http.RoundTripper {
	if h.testTransport != nil {
		return h.testTransport
	}
	dialer := &net.Dialer{Timeout: hookTimeout, Control: func(_, address string, _ syscall.RawConn) error {
		at, err := netip.ParseAddrPort(address)
		if err == nil && h.allows(at.Addr()) {
			return nil
		}
		return fmt.Errorf("%w; allow it with webhook.%s.private=true", errPrivate, h.Name)
	}}
	return &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true, MaxResponseHeaderBytes: maxHookResponse, ForceAttemptHTTP2: true}
}

// checkErrorCode returns a function that checks a JSON response in which a nonzero code field
// indicates an error.
func checkErrorCode(code, text string) func([]byte) error {
	return func(response []byte) error {
		var doc map[string]any
		if err := json.Unmarshal(response, &doc); err != nil {
			return fmt.Errorf("the response is not valid JSON: %.100q", response)
		}
		if n, ok := doc[code].(float64); !ok || n != 0 {
			return fmt.Errorf("message rejected: %s %v, %v", code, doc[code], doc[text])
		}
		return nil
	}
}
