package notify

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/bucketbrigade/brigade/internal/leaf/redact"
)

// Defaults for Google (https://developers.google.com/gmail/imap/xoauth2-protocol) and Microsoft 365
// (https://learn.microsoft.com/exchange/client-developer/legacy-protocols/how-to-authenticate-an-imap-pop-smtp-application-by-using-oauth).
const (
	googleTokenURL    = "https://oauth2.googleapis.com/token"
	microsoftTokenURL = "https://login.microsoftonline.com/%s/oauth2/v2.0/token"
	microsoftScope    = "https://outlook.office365.com/.default"
)

// tokenTimeout limits one request for an access token.
const tokenTimeout = 20 * time.Second

// OAuth supplies the access tokens for SMTP authentication with XOAUTH2. It uses the refresh token
// if there is one, and the client credentials grant otherwise. It is safe for concurrent use, and
// its fields must not change after the first use.
type OAuth struct {
	ClientID     string
	ClientSecret string
	RefreshToken string
	Tenant       string // the Microsoft 365 tenant; empty for other providers
	// TokenURL is the token endpoint. Empty means Microsoft's if Tenant is set, and Google's if only
	// RefreshToken is.
	TokenURL string
	// Scope lists the scopes of the client credentials grant, separated by spaces. Empty means
	// Exchange Online. A refresh token keeps the scopes that it was issued for.
	Scope string
	CA    string // PEM certificates to trust for the token endpoint, besides the system's
	// Refuse reports whether the token endpoint must not be at an address. It may be nil.
	Refuse func(netip.Addr) bool

	mu      sync.Mutex
	token   *oauth2.Token // nil if there is none, or the mail server has rejected it
	rotated string        // the newest refresh token that the endpoint has returned
}

// String returns the client ID without the secrets.
func (o *OAuth) String() string { return "OAuth client " + o.ClientID }

// GoString is like String.
func (o *OAuth) GoString() string { return o.String() }

// ParseTokenURL parses the URL of a token endpoint.
func ParseTokenURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return nil, errors.New("invalid mail.oauth.token_url: expected https://host/path")
	}
	return u, nil
}

// endpoint returns the URL of the token endpoint, or an error if the settings are incomplete.
func (o *OAuth) endpoint() (string, error) {
	switch {
	case o.ClientSecret == "" && o.RefreshToken == "":
		return "", errors.New("mail.oauth.client_id requires mail.oauth.client_secret or mail.oauth.refresh_token")
	case o.TokenURL != "":
		_, err := ParseTokenURL(o.TokenURL)
		return o.TokenURL, err
	case o.Tenant != "":
		return fmt.Sprintf(microsoftTokenURL, url.PathEscape(o.Tenant)), nil
	case o.RefreshToken != "":
		return googleTokenURL, nil
	}
	return "", errors.New("set mail.oauth.tenant for Microsoft 365, mail.oauth.refresh_token for Google, or mail.oauth.token_url")
}

// accessToken returns a valid token, and reports whether it came from the cache. The error has no
// recipient.
func (o *OAuth) accessToken(ctx context.Context) (token string, cached bool, failure *DeliveryError) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.token.Valid() {
		return o.token.AccessToken, true, nil
	}
	endpoint, err := o.endpoint()
	if err != nil {
		return "", false, &DeliveryError{Setup: true, Err: err}
	}
	fresh, err := o.fetch(context.WithValue(ctx, oauth2.HTTPClient, o.client()), endpoint)
	if err != nil {
		return "", false, o.classify(err)
	}
	o.token, o.rotated = fresh, fresh.RefreshToken
	return fresh.AccessToken, false, nil
}

func (o *OAuth) fetch(ctx context.Context, endpoint string) (*oauth2.Token, error) {
	if o.RefreshToken != "" {
		config := oauth2.Config{
			ClientID: o.ClientID, ClientSecret: o.ClientSecret,
			Endpoint: oauth2.Endpoint{TokenURL: endpoint, AuthStyle: oauth2.AuthStyleInParams},
		}
		return config.TokenSource(ctx, &oauth2.Token{RefreshToken: cmp.Or(o.rotated, o.RefreshToken)}).Token()
	}
	config := clientcredentials.Config{
		ClientID: o.ClientID, ClientSecret: o.ClientSecret, TokenURL: endpoint, AuthStyle: oauth2.AuthStyleInParams,
		Scopes: strings.Fields(cmp.Or(o.Scope, microsoftScope)),
	}
	return config.Token(ctx)
}

// discard drops a token that the mail server has rejected.
func (o *OAuth) discard(token string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.token != nil && o.token.AccessToken == token {
		o.token = nil
	}
}

// errRefusedEndpoint means that OAuth.Refuse has rejected the address of the token endpoint.
var errRefusedEndpoint = errors.New("the token endpoint is at a forbidden address")

// client returns the client for the token endpoint. It follows no redirects, which would carry the
// secrets to another host. Like webhooks, it ignores proxy settings, which would bypass Refuse.
func (o *OAuth) client() *http.Client {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM([]byte(o.CA))
	dialer := &net.Dialer{Control: func(_, address string, _ syscall.RawConn) error {
		if at, err := netip.ParseAddrPort(address); err != nil || o.Refuse != nil && o.Refuse(at.Addr()) {
			return errRefusedEndpoint
		}
		return nil
	}}
	return &http.Client{
		Timeout:       tokenTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: dialer.DialContext, DisableKeepAlives: true,
			TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		},
	}
}

// classify converts the failure of a token request. No failure is permanent, because none depends
// on the message.
func (o *OAuth) classify(err error) *DeliveryError {
	e, text := &DeliveryError{Temporary: true}, err.Error()
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	if rejected, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		status := rejected.Response.StatusCode
		description, _, _ := strings.Cut(rejected.ErrorDescription, "\r\n") // trace IDs follow
		text = strings.TrimSpace(fmt.Sprintf("status %d %s %s", status, rejected.ErrorCode, description))
		if status < 500 && status != http.StatusTooManyRequests && status != http.StatusRequestTimeout {
			e.Temporary, e.Setup, e.Hint = false, true, "check the mail.oauth settings; the client secret or the refresh token may have expired"
		}
	} else if untrusted || errors.Is(err, errRefusedEndpoint) {
		e.Temporary, e.Setup, e.Hint = false, true, "check mail.oauth.token_url and mail.ca_file"
	}
	e.Err = errors.New("get an OAuth token: " + redact.New(o.ClientSecret, o.RefreshToken, o.rotated).HideText(text))
	return e
}
