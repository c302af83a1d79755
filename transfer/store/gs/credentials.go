package gs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// scope is the OAuth scope that we request. It covers objects and their ACLs; the account's roles
// determine what is actually allowed.
const scope = "https://www.googleapis.com/auth/devstorage.full_control"

// tokenTimeout is the timeout for one token request.
const tokenTimeout = 30 * time.Second

// tokens supplies the access tokens for one set of credentials.
type tokens struct {
	given store.Credentials // the original credentials, for comparing two stores
	keys  *wire.Keys        // holds the token as a session token; nil if requests are anonymous
	clock wire.Clock
}

// asToken is the access key value which indicates that the secret key is an access token, as
// printed by "gcloud auth print-access-token".
const asToken = "token"

// newTokens validates c and returns its token supplier. If c is empty, the default credentials are
// looked up on the first request. If files is not nil, it is called for each new token.
func newTokens(c store.Credentials, files store.CredentialFiles, anonymous bool, client *http.Client) (*tokens, error) {
	t := &tokens{given: c}
	if anonymous {
		if c != (store.Credentials{}) {
			return nil, misconfigured(errors.New("anonymous=true cannot be used with credentials"))
		}
		return t, nil
	}
	ctx := context.WithValue(context.Background(), oauth2.HTTPClient, client)
	if c != (store.Credentials{}) {
		if _, err := tokenSource(ctx, c); err != nil {
			return nil, misconfigured(err)
		}
	}
	if key := strings.TrimSpace(c.SecretKey); files == nil && c.AccessKey == asToken && !strings.HasPrefix(key, "{") {
		t.keys = wire.GivenKeys(store.Credentials{SessionToken: key})
		return t, nil
	}
	t.keys = wire.RenewedKeys("token", func(context.Context) (keys store.Credentials, ends time.Time, err error) {
		now := c
		if files != nil {
			if now, err = files(); err != nil {
				return keys, ends, &store.Error{Op: opToken, Class: store.Auth, Err: err}
			}
		}
		return fetchToken(ctx, now)
	}, &t.clock)
	return t, nil
}

// fetchToken gets a new access token. It does not keep the library's token source, which would
// return a rejected token again and would not notice that a key file has changed.
func fetchToken(ctx context.Context, c store.Credentials) (keys store.Credentials, ends time.Time, err error) {
	source, err := tokenSource(ctx, c)
	if err != nil && c != (store.Credentials{}) {
		return keys, ends, misconfigured(err)
	}
	if err != nil {
		return keys, ends, tokenError(err)
	}
	token, err := source.Token()
	if err != nil {
		return keys, ends, tokenError(err)
	}
	return store.Credentials{SessionToken: token.AccessToken}, token.Expiry, nil
}

// tokenSource returns the source of access tokens for c or, if c is empty, for the default
// credentials.
func tokenSource(ctx context.Context, c store.Credentials) (oauth2.TokenSource, error) {
	key := strings.TrimSpace(c.SecretKey)
	switch {
	case c == store.Credentials{}:
		found, err := google.FindDefaultCredentials(ctx, scope)
		if err != nil {
			return nil, credentialsError(err)
		}
		return found.TokenSource, nil
	case c.SessionToken != "":
		return nil, errors.New("session tokens are not supported by Cloud Storage; to use an access token, put it in secret_key and set access_key: " + asToken)
	case strings.HasPrefix(key, "{"):
		kind, err := kindOfKey([]byte(key), c.AccessKey)
		if err != nil {
			return nil, err
		}
		found, err := google.CredentialsFromJSONWithType(ctx, []byte(key), kind, scope)
		if err != nil {
			return nil, errBadKey
		}
		return found.TokenSource, nil
	case c.AccessKey == asToken:
		if strings.ContainsAny(key, " \r\n\t") {
			return nil, errors.New("the access token in secret_key contains spaces or line breaks")
		}
		return oauth2.StaticTokenSource(&oauth2.Token{AccessToken: key}), nil
	case strings.HasPrefix(c.AccessKey, "GOOG"):
		return nil, errors.New("HMAC keys work only with the S3-compatible API; use s3://BUCKET?endpoint=https://" + vendorHost)
	}
	return nil, errors.New("secret_key must be the contents of a service account's JSON key file, and access_key its client_email")
}

// errBadKey replaces the parser's error, which might quote the key.
var errBadKey = errors.New("secret_key is not a valid JSON key; create a new key for the service account and use the file's contents unchanged")

// kindOfKey validates a JSON key supplied by a job, and returns its type. Only service account and
// user keys are allowed. Other types can refer to local files and programs, so they are accepted
// only from the environment. If the access key is an email address, it must match the key's
// account.
func kindOfKey(key []byte, accessKey string) (google.CredentialsType, error) {
	var doc struct {
		Type     string `json:"type"`
		TokenURI string `json:"token_uri"`
		Email    string `json:"client_email"`
	}
	if json.Unmarshal(key, &doc) != nil {
		return "", errBadKey
	}
	kind := google.CredentialsType(doc.Type)
	if kind != google.ServiceAccount && kind != google.AuthorizedUser {
		return "", fmt.Errorf("secret_key has unsupported type %q: expected service_account or authorized_user", wire.Truncate(doc.Type, 50))
	}
	if strings.Contains(accessKey, "@") && kind == google.ServiceAccount && accessKey != doc.Email {
		return "", errors.New("secret_key belongs to a different service account than the one in access_key")
	}
	if u, err := url.Parse(doc.TokenURI); err != nil || doc.TokenURI != "" && u.Scheme != "https" && !isLoopback(u.Hostname()) {
		return "", errors.New("the token_uri in secret_key must start with https://")
	}
	return kind, nil
}

// sends reports whether requests carry a token.
func (t *tokens) sends() bool { return t.keys != nil }

// token returns a valid access token, or "" for anonymous access. It may send a request to the
// token server.
func (t *tokens) token(ctx context.Context) (string, error) {
	if !t.sends() {
		return "", nil
	}
	c, err := t.keys.Get(ctx)
	return c.SessionToken, err
}

// credentialsError converts a failure to find default credentials. It matches the message text,
// because the library has no sentinel error for missing credentials.
func credentialsError(err error) error {
	if strings.Contains(err.Error(), "could not find default credentials") {
		return store.ErrNoCredentials
	}
	return fmt.Errorf("%w: %w", wire.ErrCredentials, err)
}

// opToken is the operation in the errors for a missing token.
const opToken = "authorize request"

// tokenError classifies a failure to get a token, as wire.KeySource requires.
func tokenError(err error) *store.Error {
	e := &store.Error{Op: opToken, Class: store.Transient, Err: fmt.Errorf("get an access token: %w", plainFailure(err))}
	var response *oauth2.RetrieveError
	code, parsed := "", ""
	if errors.As(err, &response) {
		code, parsed = oauthErrorText(response)
		if response.Response != nil {
			e.Status = response.Response.StatusCode
		}
	}
	switch {
	case errors.Is(err, store.ErrNoCredentials), errors.Is(err, wire.ErrCredentials):
		e.Class = store.Auth
		e.Hint = "put a service account's JSON key in secret_key, or set GOOGLE_APPLICATION_CREDENTIALS; for a " +
			"public bucket, set anonymous=true"
	case response == nil:
		rule := wire.RuleOfFailure(err)
		e.Class, e.Hint = rule.Class, rule.Hint
	case e.Status >= http.StatusInternalServerError, e.Status == http.StatusTooManyRequests, e.Status == http.StatusRequestTimeout:
	case strings.Contains(parsed, "iat and exp"), strings.Contains(parsed, "short-lived token"):
		e.Class, e.Hint = store.Misconfigured, wire.HintClock
	default:
		e.Class, e.Hint = store.Auth, wire.HintGoogleKey
	}
	e.Code = wire.Truncate(code, 100)
	return e
}

// plainFailure removes the token server's response body from err, because the body may contain
// anything.
func plainFailure(err error) error {
	var response *oauth2.RetrieveError
	if !errors.As(err, &response) {
		return err
	}
	status := 0
	if response.Response != nil {
		status = response.Response.StatusCode
	}
	code, parsed := oauthErrorText(response)
	return errors.New(wire.Message(strings.TrimSpace(code+" "+parsed), status))
}

// oauthErrorText returns the code and description of an OAuth error response (RFC 6749, section
// 5.2). Some of the library's flows do not parse them.
func oauthErrorText(response *oauth2.RetrieveError) (code, description string) {
	if response.ErrorCode != "" {
		return response.ErrorCode, response.ErrorDescription
	}
	var doc struct {
		Code        string `json:"error"`
		Description string `json:"error_description"`
	}
	if json.Unmarshal(response.Body, &doc) != nil {
		return "", ""
	}
	return doc.Code, doc.Description
}

func misconfigured(err error) *store.Error {
	return &store.Error{Op: "open", Class: store.Misconfigured, Err: err}
}
