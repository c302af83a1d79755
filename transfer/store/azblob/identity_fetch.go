package azblob

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"

	"github.com/bucketbrigade/brigade/internal/leaf/redact"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

const (
	storageScope = "https://storage.azure.com/.default"
	metadataHost = "169.254.169.254"
)

// tokenFetch is one attempt to get a token from azidentity. It is also the library's HTTP client,
// and keeps the outcome of the last request, because the library reduces errors to text.
type tokenFetch struct {
	identity
	client  *wire.Client
	renewal bool // an earlier attempt has succeeded, so the configuration is known to be right

	failure  error               // the error of the last request, if it got no response
	rejected *wire.ResponseError // the response to the last request, if it was an error
}

// run returns a token or a *store.Error.
func (f *tokenFetch) run(ctx context.Context) (azcore.AccessToken, error) {
	request := policy.TokenRequestOptions{Scopes: []string{storageScope}}
	if f.kind == identityManaged {
		// The library caches these tokens for the whole process, and would return one that Azure
		// has rejected. Any claims bypass that cache.
		request.Claims = "{}"
	}
	var token azcore.AccessToken
	credential, err := f.credential(azcore.ClientOptions{Transport: f, Retry: policy.RetryOptions{MaxRetries: -1}})
	if err == nil {
		token, err = credential.GetToken(wire.ForCredentials(ctx), request)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return token, tokenError(wire.Rule{Class: store.Transient, Hint: f.hint()}, errors.New("the token service did not respond in time"))
	case err != nil:
		return token, f.classify(err)
	case token.Token == "":
		return token, f.classify(errors.New("the response contains no token"))
	}
	return token, nil
}

// Do implements policy.Transporter.
func (f *tokenFetch) Do(req *http.Request) (*http.Response, error) {
	f.failure, f.rejected = nil, nil
	if err := f.redirectMetadata(req); err != nil {
		return nil, err
	}
	resp, err := f.client.Send(req.Context(), req, f.client.Idle)
	if err != nil {
		f.failure = err
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxToken))
	if err != nil {
		f.failure = err
		return nil, err
	}
	// Azure Arc responds to the first request with a challenge, which is not a rejection.
	challenge := strings.HasPrefix(resp.Header.Get("Www-Authenticate"), "Basic realm=")
	if resp.StatusCode >= 300 && !challenge {
		f.rejected = &wire.ResponseError{Status: resp.StatusCode, Header: resp.Header, Body: body}
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}

// redirectMetadata sends a request for the metadata service to AZURE_POD_IDENTITY_AUTHORITY_HOST,
// if that is set. The library for Go ignores this variable.
func (f *tokenFetch) redirectMetadata(req *http.Request) error {
	base := f.env("AZURE_POD_IDENTITY_AUTHORITY_HOST")
	if base == "" || req.URL.Host != metadataHost {
		return nil
	}
	u, err := url.Parse(strings.TrimSuffix(base, "/") + req.URL.RequestURI())
	if err != nil || u.Host == "" {
		return errors.New("AZURE_POD_IDENTITY_AUTHORITY_HOST is not a valid URL")
	}
	req.URL, req.Host = u, u.Host
	return nil
}

// classify converts the library's error. Once the identity has worked, every failure other than an
// explicit rejection is temporary.
func (f *tokenFetch) classify(err error) *store.Error {
	switch {
	case f.rejected != nil:
		return f.classifyResponse(f.rejected)
	case f.failure != nil && f.renewal:
		return tokenError(wire.Rule{Class: store.Transient}, f.failure)
	case f.failure != nil:
		return tokenError(wire.Rule{Class: wire.RuleOfFailure(f.failure).Class, Hint: f.connectionHint()}, f.failure)
	case errors.Is(err, errAuthority):
		return tokenError(wire.Rule{Class: store.Auth}, err)
	}
	text, _, _ := strings.Cut(err.Error(), " To troubleshoot, visit")
	cause := errors.New(wire.Message(f.redact(text), 0))
	if f.renewal {
		return tokenError(wire.Rule{Class: store.Transient}, cause)
	}
	if f.kind == identityCLI && !wantsCLI(f.env) && strings.Contains(text, "az login") {
		// Nothing selected the CLI, so the user may have meant to give other credentials.
		return credentialsError(fmt.Errorf("%w: %w", store.ErrNoCredentials, cause))
	}
	return tokenError(wire.Rule{Class: store.Auth, Hint: f.hint()}, cause)
}

// connectionHint returns the advice for a first request that got no response.
func (f *tokenFetch) connectionHint() string {
	op, ok := errors.AsType[*net.OpError](f.failure)
	atProxy := ok && op.Op == "proxyconnect"
	switch {
	case atProxy && f.kind == identityManaged:
		return "the request went to the proxy in HTTP_PROXY; add " + metadataHost + " to NO_PROXY"
	case atProxy:
		return "check the proxy"
	case f.kind == identityApplication:
		return "check AZURE_AUTHORITY_HOST and AZURE_REGIONAL_AUTHORITY_NAME, and that this machine can reach that host and trusts its certificate"
	}
	return f.hint()
}

// classifyResponse converts an error response of a token service. The metadata service responds
// with 404 or 410 while it is being updated
// (https://learn.microsoft.com/entra/identity/managed-identities-azure-resources/how-to-use-vm-token#error-handling).
func (f *tokenFetch) classifyResponse(w *wire.ResponseError) *store.Error {
	var body struct {
		Code        string `json:"error"`
		Description string `json:"error_description"`
		Message     string `json:"message"` // App Service uses this field instead
	}
	_ = json.Unmarshal(w.Body, &body) // without a body, the message is the status
	rule := wire.Rule{Class: store.Auth, Hint: f.hint()}
	switch class := wire.RuleOfStatus(w.Status).Class; {
	case class == store.Transient, class == store.Throttled:
		rule = wire.Rule{Class: class}
	case f.kind == identityManaged && w.Status == http.StatusGone:
		rule = wire.Rule{Class: store.Transient}
	case f.kind == identityManaged && w.Status == http.StatusNotFound:
		rule.Class = store.Transient
	}
	// Drop the request IDs and timestamps that follow the first line.
	text, _, _ := strings.Cut(cmp.Or(body.Description, body.Message), "\r\n")
	e := tokenError(rule, errors.New(wire.Message(f.redact(text), w.Status)))
	e.Status, e.Code = w.Status, wire.Truncate(f.redact(body.Code), 100)
	return e
}

// redact removes the identity's secrets from text, in case the service has echoed them.
func (f *tokenFetch) redact(text string) string {
	return redact.New(f.env("AZURE_CLIENT_SECRET"), f.env("IDENTITY_HEADER"), f.env("MSI_SECRET")).HideText(text)
}

func tokenError(rule wire.Rule, err error) *store.Error {
	return &store.Error{Op: "get a token", Class: rule.Class, Hint: rule.Hint, Err: err}
}
