package wire

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// KeyFinder locates a vendor's credentials for a job that has none. It tries environment variables,
// a credential process, a web identity and the machine's role, in that order. The
// result of Configured is inserted according to its rank.
type KeyFinder struct {
	Variables [][]string // see CredentialsOf
	Program   string     // the variable that holds the credential process command
	Role      string     // the variable that holds the name of the machine's role
	NoRole    string     // the variable that, if true, disables the role lookup
	Service   RoleService
	Identity  WebIdentity
	Hosts     []string // the vendor's domains, each with a leading "."
	// IsStorage reports whether a lowercase host in those domains is a storage endpoint. Other hosts
	// there, such as those of CDNs, may be controlled by customers. If it is nil, all hosts count.
	IsStorage func(host string) bool
	// Configured looks for a source that only this vendor has. It may be nil.
	Configured func(KeyServices) FoundKeys

	Diagnostics store.Diagnostics

	checkRoute func() error // checks the store's proxy in addition to its host; may be nil
}

// Find returns Keys for the given job credentials or, if those are empty, for the machine's. It
// fails if the machine's temporary credentials would be sent to a host that neither belongs to the
// vendor nor is allowed by guard.
func (f *KeyFinder) Find(given store.Credentials, host string, guard *store.Guard, clock *Clock) (*Keys, error) {
	if given != (store.Credentials{}) {
		return GivenKeys(given), nil
	}
	found, err := CredentialsOf(given, f.Variables...)
	for _, part := range []*string{&found.AccessKey, &found.SecretKey, &found.SessionToken} {
		// Trim the characters that secret stores and editors add. Real keys never contain them.
		*part = strings.Trim(*part, "\ufeff \t\r\n\"'")
	}
	identity, service := f.Identity, f.Service
	identity.diagnostics, service.diagnostics = f.Diagnostics, f.Diagnostics
	var other FoundKeys
	if f.Configured != nil {
		other = f.Configured(KeyServices{Clock: clock, role: service, diagnostics: f.Diagnostics, connection: identity.connection})
	}
	if err == nil && found.SessionToken == "" && other.Rank != BeforeEnvironment {
		return GivenKeys(found), nil
	}
	own := guard.CheckToken(host, f.domainsFor(host)...)
	if own == nil && f.checkRoute != nil {
		own = f.checkRoute()
	}
	command, role := os.Getenv(f.Program), os.Getenv(f.Role)
	if other.Source != nil && f.prefers(other.Rank, err == nil) {
		if own != nil {
			other.Source = withoutTokens(other.Source, own)
		}
		return RenewedKeys(other.Name, other.Source, clock), nil
	}
	switch {
	case own != nil && (err == nil || f.renews()):
		return nil, own
	case err == nil:
		return GivenKeys(found), nil
	case command != "":
		return RenewedKeys(f.Program+" "+command, programKeys(f.Program, command), clock), nil
	case f.Identity.isSet():
		return RenewedKeys("identity "+os.Getenv(f.Identity.Role), identity.keys(clock), clock), nil
	case f.renews() && role == "" && other.Source != nil:
		return RenewedKeys("role or "+other.Name, roleOrElse(service.keys(""), other.Source), clock), nil
	case f.renews():
		return RenewedKeys("role "+role, service.keys(role), clock), nil
	}
	return nil, err
}

// domainsFor returns the vendor's domains, or nil if host is not one of its storage endpoints.
func (f *KeyFinder) domainsFor(host string) []string {
	if f.IsStorage != nil && !f.IsStorage(strings.ToLower(strings.TrimSuffix(host, "."))) {
		return nil
	}
	return f.Hosts
}

// prefers reports whether a source of the given rank comes before all the others that this machine
// has. inEnvironment is true if variables hold credentials.
func (f *KeyFinder) prefers(rank Rank, inEnvironment bool) bool {
	switch {
	case rank == BeforeEnvironment:
		return true
	case inEnvironment:
		return false
	case !f.renews():
		return true
	}
	return rank == AfterNamedRole && os.Getenv(f.Program) == "" && !f.Identity.isSet() && os.Getenv(f.Role) == ""
}

// renews reports whether this machine has a source of renewable credentials.
func (f *KeyFinder) renews() bool {
	if os.Getenv(f.Program) != "" || f.Identity.isSet() {
		return true
	}
	no, err := strconv.ParseBool(os.Getenv(f.NoRole))
	return (err != nil || !no) && (os.Getenv(f.Role) != "" || f.Service.Here != nil && f.Service.Here())
}

// maxKeys is the maximum number of bytes read from a credentials response.
const maxKeys = 64 << 10

// keyDocument is the union of the JSON formats in which the metadata services, token services and
// credential processes of Alibaba Cloud, Tencent Cloud and Baidu AI Cloud return credentials.
type keyDocument struct {
	Code string

	AccessKeyID     string `json:"AccessKeyId"`
	AccessKeySecret string
	SecurityToken   string
	Expiration      string // RFC 3339

	TmpSecretID  string `json:"TmpSecretId"`
	TmpSecretKey string
	Token        string
	ExpiredTime  int64 // Unix seconds

	SecretAccessKey string // this field and the next are used by Baidu AI Cloud
	SessionToken    string

	// The programs of the Alibaba Cloud CLI's External profiles print these fields.
	ProfileKey    string `json:"access_key_id"`
	ProfileSecret string `json:"access_key_secret"`
	ProfileToken  string `json:"sts_token"`

	// Token services nest the credentials in these fields.
	Credentials *keyDocument
	Response    *keyDocument
	Error       *struct{ Code string }
}

// parseKeys parses a credentials document. It also returns the expiry time, or the zero time if
// there is none.
func parseKeys(data []byte) (keys store.Credentials, ends time.Time, err error) {
	doc := &keyDocument{}
	if json.Unmarshal(data, doc) != nil { // the JSON error could reveal a secret
		return keys, ends, errors.New("the response is not a JSON document with credentials")
	}
	if doc.Response != nil {
		doc = doc.Response
	}
	code := doc.Code
	if doc.Error != nil {
		code = doc.Error.Code
	}
	if inner := doc.Credentials; inner != nil {
		inner.ExpiredTime, inner.Expiration = cmp.Or(inner.ExpiredTime, doc.ExpiredTime), cmp.Or(inner.Expiration, doc.Expiration)
		doc = inner
	}
	keys = store.Credentials{
		AccessKey:    cmp.Or(doc.AccessKeyID, doc.TmpSecretID, doc.ProfileKey),
		SecretKey:    cmp.Or(doc.AccessKeySecret, doc.TmpSecretKey, doc.SecretAccessKey, doc.ProfileSecret),
		SessionToken: cmp.Or(doc.SecurityToken, doc.Token, doc.SessionToken, doc.ProfileToken),
	}
	switch {
	case code != "" && !strings.EqualFold(code, "success"):
		return store.Credentials{}, ends, keyCodeError(code)
	case keys.AccessKey == "" || keys.SecretKey == "":
		return store.Credentials{}, ends, errors.New("the response contains no credentials")
	case doc.ExpiredTime > 0:
		return keys, time.Unix(doc.ExpiredTime, 0), nil
	case doc.Expiration != "":
		if ends, err = time.Parse(time.RFC3339, doc.Expiration); err != nil {
			return store.Credentials{}, ends, errors.New("the response has an invalid expiration time")
		}
	}
	return keys, ends, nil
}

// keyError returns the classified error for a failure to fetch credentials.
func keyError(class store.Class, hint string, err error) error {
	return &store.Error{Op: "get credentials", Class: class, Hint: hint, Err: err}
}

// programKeys returns a KeySource that runs command in a shell and parses its output. The command
// comes from the given environment variable, which the machine's owner sets.
func programKeys(variable, command string) KeySource {
	return func(ctx context.Context) (store.Credentials, time.Time, error) {
		shell, flag := "/bin/sh", "-c"
		if runtime.GOOS == "windows" {
			shell, flag = "cmd.exe", "/C"
		}
		cmd := exec.CommandContext(ctx, shell, flag, command)
		cmd.WaitDelay = time.Second // a child process may keep the output pipe open
		var out bytes.Buffer
		cmd.Stdout = &limitedWriter{&out, maxKeys}
		err := cmd.Run()
		if err == nil {
			var keys store.Credentials
			var ends time.Time
			if keys, ends, err = parseKeys(out.Bytes()); err == nil {
				return keys, ends, nil
			}
		}
		return store.Credentials{}, time.Time{},
			keyError(store.Auth, "run the command in "+variable+" manually to check it: it must print AccessKeyId, AccessKeySecret, SecurityToken and Expiration as JSON", err)
	}
}

// limitedWriter writes a limited number of bytes and silently discards the rest.
type limitedWriter struct {
	to   *bytes.Buffer
	left int
}

// Write implements io.Writer.
func (b *limitedWriter) Write(p []byte) (int, error) {
	n := min(len(p), b.left)
	b.left -= n
	b.to.Write(p[:n])
	return len(p), nil
}

// RoleService is a cloud's metadata service, which issues the credentials of a machine's role.
type RoleService struct {
	Base string // such as "http://100.100.100.200"
	Path string // the path that lists roles, with a trailing "/"
	// Document is the path of the credentials, at a service that does not list roles.
	Document string
	// Session is the canonical name of the session token header, or "" if the service has none.
	Session string
	// Here reports whether this machine runs in that cloud.
	Here func() bool

	diagnostics store.Diagnostics
}

// keys returns a KeySource for a role. If role is "", it uses the role that is attached to the
// machine.
func (m RoleService) keys(role string) KeySource {
	return func(ctx context.Context) (store.Credentials, time.Time, error) {
		// Bypass any proxy, which would otherwise see the machine's credentials.
		transport := &http.Transport{DialContext: Dialer().DialContext, DisableKeepAlives: true}
		client := &http.Client{
			Transport:     CredentialTransport(m.diagnostics.Traced(transport)),
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}
		session := ""
		if m.Session != "" {
			// Ignore errors, because session tokens are optional on some machines. If one is
			// required, the following requests report the problem.
			if text, err := m.get(ctx, client, http.MethodPut, "/latest/api/token", m.Session+"-Ttl-Seconds", "300"); err == nil {
				session = string(text)
			}
		}
		name := role
		if name == "" && m.Document == "" {
			names, err := m.get(ctx, client, http.MethodGet, m.Path, m.Session, session)
			if err != nil {
				return store.Credentials{}, time.Time{}, err
			}
			name, _, _ = strings.Cut(strings.TrimSpace(string(names)), "\n")
		}
		data, err := m.get(ctx, client, http.MethodGet, cmp.Or(m.Document, m.Path+url.PathEscape(strings.TrimSpace(name))), m.Session, session)
		if err != nil {
			return store.Credentials{}, time.Time{}, err
		}
		keys, ends, err := parseKeys(data)
		if err != nil {
			return store.Credentials{}, time.Time{}, keyError(store.Auth, hintRole, err)
		}
		return keys, ends, nil
	}
}

const hintRole = "attach a role with access to the bucket to this machine, or set access_key and secret_key"

// get sends one request to the service and returns the response body. It sets header only if value
// is not empty.
func (m RoleService) get(ctx context.Context, client *http.Client, method, path, header, value string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, m.Base+path, nil)
	if err != nil {
		return nil, keyError(store.Misconfigured, "", err)
	}
	if value != "" {
		req.Header.Set(header, value)
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, keyError(store.Transient, "this machine's metadata service is not responding", err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxKeys))
	switch {
	case err != nil:
		return nil, keyError(store.Transient, "", err)
	case resp.StatusCode == http.StatusNotFound:
		return nil, keyError(store.Auth, hintRole, errors.New("this machine has no such role"))
	case resp.StatusCode != http.StatusOK:
		e := &store.Error{
			Op: "get credentials", Class: RuleOfStatus(resp.StatusCode).Class, Err: fmt.Errorf("this machine's metadata service responded with %s", resp.Status),
		}
		if store.Retryable(e) {
			e.Status = resp.StatusCode
		} else {
			// Without a status, Keys does not treat this as a refusal. The cause may be a failure
			// of the request for a session token.
			e.Hint = hintRole
		}
		return nil, e
	}
	return data, nil
}

// RunsOn returns a check for whether this machine's firmware names a cloud vendor as its manufacturer.
func RunsOn(name string) func() bool {
	return func() bool {
		maker, err := os.ReadFile("/sys/class/dmi/id/sys_vendor")
		return err == nil && strings.HasPrefix(strings.ToLower(string(maker)), strings.ToLower(name))
	}
}

// WebIdentity exchanges a token that a platform such as Kubernetes provides in a file for the
// credentials of a role.
type WebIdentity struct {
	// the variables for the role, identity provider and token file; all must be set
	Role, Provider, File string
	Base                 string // the URL of the vendor's token service
	// Ask builds the token exchange request.
	Ask func(base string, who Identity) (*http.Request, error)

	diagnostics store.Diagnostics
	connection  store.Connection // the settings of the store that needs the credentials
}

// Identity holds the parameters of a token exchange request.
type Identity struct {
	Role, Provider, Token string
	Now                   time.Time
}

// SessionName is the role session name, which appears in the vendors' logs.
const SessionName = "brigade"

func (w *WebIdentity) isSet() bool {
	return os.Getenv(w.Role) != "" && os.Getenv(w.Provider) != "" && os.Getenv(w.File) != ""
}

// keys returns a KeySource that performs the token exchange. It reads the token file each time,
// because the platform rotates it.
func (w WebIdentity) keys(clock *Clock) KeySource {
	return func(ctx context.Context) (keys store.Credentials, ends time.Time, err error) {
		hint := "check " + w.Role + ", " + w.Provider + " and " + w.File
		token, err := fsutil.ReadLimited(os.Getenv(w.File), maxTokenFile)
		if err != nil {
			return keys, ends, keyError(store.Auth, hint, err)
		}
		who := Identity{os.Getenv(w.Role), os.Getenv(w.Provider), strings.TrimSpace(string(token)), clock.Now()}
		req, err := w.Ask(w.Base, who)
		if err != nil {
			// the original error could reveal the token
			return keys, ends, keyError(store.Misconfigured, hint, errors.New("cannot build the token request; the address of the token service may be invalid"))
		}
		return KeyServices{diagnostics: w.diagnostics, connection: w.connection}.Exchange(ctx, req, hint)
	}
}
