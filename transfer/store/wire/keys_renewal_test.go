package wire

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestFailedRenewals(t *testing.T) {
	for name, test := range map[string]struct {
		failure               error
		waitsFirst, waitsLate bool // whether the job waits if the source has never worked, and if it has
	}{
		"unavailable":      {exchangeError(503, "", errors.New("no JSON")), true, true},
		"throttled":        {exchangeError(400, "", keyCodeError("Throttling.User")), true, true},
		"throttled in 200": {exchangeError(200, "", keyCodeError("RequestLimitExceeded")), true, true},
		"not found":        {exchangeError(404, "", errors.New("no JSON")), false, true},
		"garbled":          {exchangeError(200, "", errors.New("no JSON")), false, true},
		"program failed":   {keyError(store.Auth, "", errors.New("exit status 1")), false, true},
		"refused":          {exchangeError(403, "", keyCodeError("NoPermission")), false, false},
		"refused in 200":   {exchangeError(200, "", keyCodeError("UnauthorizedOperation")), false, false},
	} {
		now, failure := time.Now(), test.failure
		keys := RenewedKeys("x", func(context.Context) (store.Credentials, time.Time, error) {
			return store.Credentials{AccessKey: "a", SecretKey: "s"}, now.Add(time.Hour), failure
		}, &Clock{Machine: func() time.Time { return now }})
		get := func(when string, works, waits bool) {
			t.Helper()
			if _, err := keys.Get(t.Context()); (err == nil) != works || store.IsRenewalPending(err) != waits {
				t.Errorf("%s, %s: Get() error = %v, want success %v and a pending renewal %v", name, when, err, works, waits)
			}
		}
		get("at first", false, test.waitsFirst)
		failure = nil
		get("once the source works", true, false)
		now, failure = now.Add(59*time.Minute), test.failure
		get("before the expiry", true, false)
		now = now.Add(2 * time.Minute)
		get("after the expiry", false, test.waitsLate)
	}
}

func TestOverdueKeysAreUsedUntilRejected(t *testing.T) {
	now := time.Now()
	var failure error
	keys := RenewedKeys("x", func(context.Context) (store.Credentials, time.Time, error) {
		return store.Credentials{AccessKey: "a", SecretKey: "s"}, now.Add(time.Hour), failure
	}, &Clock{Machine: func() time.Time { return now }})
	keys.AllowOverdue()
	for range 2 {
		if _, err := keys.Get(t.Context()); err != nil {
			t.Fatalf("Get() error = %v, want nil", err)
		}
		keys.Accepted()
		now, failure = now.Add(2*time.Hour), errors.New("no response")
	}
	keys.Rejected(nil, true)
	if _, err := keys.Get(t.Context()); !store.IsRenewalPending(err) {
		t.Errorf("Get() error = %v after a rejection, want a pending renewal", err)
	}
}

// TestLateFiles checks that requests wait for a script that renews a file too late and one value at
// a time, but not forever.
func TestLateFiles(t *testing.T) {
	now := time.Now()
	file := store.Credentials{AccessKey: "old", SecretKey: "s", SessionToken: "old token"}
	keys := JobKeys(file, func() (store.Credentials, error) { return file, nil }, &Clock{Machine: func() time.Time { return now }})
	reject := func(when string, expired, wantRetry, wantWait bool) {
		t.Helper()
		used, _ := keys.Get(t.Context())
		retry := keys.Rejected(http.Header{"Authorization": {used.AccessKey}, "Token": {used.SessionToken}}, expired)
		if _, err := keys.Get(t.Context()); retry != wantRetry || store.IsRenewalPending(err) != wantWait {
			t.Errorf("%s: Rejected() = %v, then Get() error = %v; want %v, and a pending renewal %v", when, retry, err, wantRetry, wantWait)
		}
	}
	reject("a session that never worked", true, false, false)
	keys.Accepted()
	reject("a wrong signature", false, false, false)
	reject("an expired session", true, true, true)
	file.AccessKey = "new"
	reject("half of a new session", false, true, true)
	now = now.Add(replaceGrace)
	reject("after the grace period", true, false, false)
}

// A late response to a request with old credentials must not hide the expiry of the current ones.
func TestLateRejectionDoesNotSuppressTheNextCheck(t *testing.T) {
	session := func(token string) store.Credentials {
		return store.Credentials{AccessKey: "a", SecretKey: "s", SessionToken: token}
	}
	valid := "second"
	keys := JobKeys(session(valid), func() (store.Credentials, error) { return session(valid), nil }, new(Clock))
	watch := &keyWatch{keys: func() *Keys { return keys }, check: func(ctx context.Context) (time.Time, error) {
		used, err := keys.Get(ctx)
		if used.SessionToken != valid && keys.Rejected(nil, true) {
			err = &store.Error{Class: store.Transient, Err: errors.New("the token has expired")}
		}
		return time.Time{}, err
	}}
	reject := func(token string) {
		t.Helper()
		req := &http.Request{Method: http.MethodHead, Header: http.Header{"Authorization": {"a"}, "Token": {token}}}
		if err := watch.review(t.Context(), req, &ResponseError{Status: http.StatusBadRequest}); !store.Retryable(err) {
			t.Errorf("review() = %v for the %s session, want a retryable error", err, token)
		}
	}
	reject("first")
	valid = "third"
	reject("second")
}
