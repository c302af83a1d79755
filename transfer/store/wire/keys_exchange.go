package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// KeyServices builds KeySources that use the connection settings and diagnostics of one store. A
// provider uses it for sources that only its vendor has.
type KeyServices struct {
	Clock *Clock

	role        RoleService
	diagnostics store.Diagnostics
	connection  store.Connection
}

// FoundKeys is a source of credentials that a provider has found in the machine's configuration.
type FoundKeys struct {
	Name   string    // identifies the source; equal names imply the same account
	Source KeySource // nil if there is none
	Rank   Rank
}

// Rank is the position of FoundKeys among the sources that a KeyFinder tries.
type Rank int

// The ranks, from the lowest to the highest.
const (
	AfterRole         Rank = iota // used only if the machine has no role
	AfterNamedRole                // preferred to a role that no variable names
	BeforeEnvironment             // the job has asked for this source
)

// Role returns a KeySource for a role of this machine. "" means the role that is attached to it.
func (s KeyServices) Role(name string) KeySource { return s.role.keys(name) }

// Program returns a KeySource that runs a command that the machine's owner has configured. setting
// names its origin in errors.
func (s KeyServices) Program(setting, command string) KeySource { return programKeys(setting, command) }

// ReadFile reads a token file or a configuration file of limited size.
func (s KeyServices) ReadFile(name string) ([]byte, error) {
	return fsutil.ReadLimited(name, maxTokenFile)
}

// Exchange sends a request to a token service, and parses the credentials in the response. hint is
// the advice to give if the service refuses. Requests over plain HTTP bypass any proxy, which would
// otherwise see the credentials. Redirects are not followed.
func (s KeyServices) Exchange(ctx context.Context, req *http.Request, hint string) (keys store.Credentials, ends time.Time, err error) {
	transport, err := NewTransport(1)
	if err != nil {
		return keys, ends, keyError(store.Misconfigured, "", err)
	}
	RouteTokens(transport, s.connection)
	if req.URL.Scheme == "http" {
		transport.Proxy = nil
	}
	defer transport.CloseIdleConnections()
	resp, err := s.diagnostics.Traced(transport).RoundTrip(req.WithContext(ctx))
	if err != nil {
		rule := RuleOfFailure(err)
		return keys, ends, keyError(rule.Class, rule.Hint, fmt.Errorf("the token service is not responding: %w", err))
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxKeys))
	if err != nil {
		return keys, ends, keyError(store.Transient, "", fmt.Errorf("read the token service's response: %w", err))
	}
	keys, ends, err = parseKeys(data)
	if err == nil && resp.StatusCode == http.StatusOK {
		return keys, ends, nil
	}
	return store.Credentials{}, time.Time{}, exchangeError(resp.StatusCode, hint, err)
}

// exchangeError classifies the response of a token service that has no usable credentials. parsed
// is the error from parseKeys, and may be nil.
func exchangeError(status int, hint string, parsed error) error {
	e := &store.Error{Op: "get credentials", Class: store.Auth, Status: status, Hint: hint, Err: parsed}
	code, hasCode := errors.AsType[keyCodeError](parsed)
	switch {
	case hasCode && status == http.StatusOK:
		e.Status = http.StatusBadRequest // Tencent Cloud reports every error with status 200
	case !hasCode && status != http.StatusOK:
		e.Err = fmt.Errorf("the token service responded with %s", Message("", status))
	}
	if RuleOfStatus(status).Class == store.Transient || RuleOfStatus(status).Class == store.Throttled || code.temporary() {
		e.Class, e.Hint = store.Transient, ""
	}
	return e
}

// keyCodeError is the error code in a credentials document.
type keyCodeError string

// Error implements error.
func (e keyCodeError) Error() string {
	return fmt.Sprintf("the response has error code %q", Truncate(string(e), 100))
}

// temporary reports whether the code is one with which Alibaba Cloud or Tencent Cloud reports
// throttling or an internal error. The status does not always show that.
func (e keyCodeError) temporary() bool {
	family, _, _ := strings.Cut(string(e), ".")
	return family == "Throttling" || family == "RequestLimitExceeded" || family == "InternalError" || family == "ServiceUnavailable"
}

// roleOrElse returns a KeySource that uses the machine's role or, if the metadata service knows of
// none, other. It keeps to the first one that works.
func roleOrElse(role, other KeySource) KeySource {
	var chosen KeySource // Keys runs one fetch at a time
	return func(ctx context.Context) (keys store.Credentials, ends time.Time, err error) {
		if chosen != nil {
			return chosen(ctx)
		}
		source := role
		keys, ends, err = source(ctx)
		if store.ClassOf(err) == store.Auth {
			source = other
			keys, ends, err = source(ctx)
		}
		if err == nil {
			chosen = source
		}
		return keys, ends, err
	}
}

// withoutTokens returns a KeySource that fails with the error denied if source provides temporary
// credentials. Long-term credentials only sign requests, so any host may be used with them.
func withoutTokens(source KeySource, denied error) KeySource {
	return func(ctx context.Context) (store.Credentials, time.Time, error) {
		keys, ends, err := source(ctx)
		if err == nil && keys.SessionToken != "" {
			return store.Credentials{}, time.Time{}, denied
		}
		return keys, ends, err
	}
}
