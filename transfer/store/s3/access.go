package s3

import (
	"context"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var _ store.AccessTester = (*Store)(nil)

// A trial of the permission to write aborts an upload that does not exist. Garage requires an ID of 64 digits.
const trialKey, trialIDLength = ".brigade-access-probe", 64

// TryKey implements store.AccessTester. Public clouds issue their own keys, so they are not asked.
func (s *Store) TryKey(ctx context.Context, trial store.KeyTrial) (store.KeyResult, error) {
	const op = "try a key"
	if s.isPublicCloud() {
		return 0, nil
	}
	via := s.route.Load()
	refused, err := s.sendTrial(ctx, trial)
	if refused != nil && refused.region != "" && mayBeMisrouted(refused.status) {
		s.moveTo(ctx, refused.region, via)
		refused, err = s.sendTrial(ctx, trial)
	}
	switch {
	case err != nil:
		return 0, s.wrap(ctx, op, "", err)
	case refused == nil, refused.code == "NoSuchUpload":
		return store.KeyAllowed, nil
	case refused.code == "NoSuchBucket":
		return store.KeyNoBucket, nil
	case rejectsKey(refused):
		return store.KeyRejected, nil
	case refused.status == http.StatusForbidden:
		return store.KeyDenied, nil
	}
	return 0, s.classify(op, "", refused)
}

func rejectsKey(r *responseError) bool {
	if r.code == "AccessDenied" { // Garage 2.2 has no other code.
		return r.mentions("no such key") || r.mentions("invalid signature")
	}
	return r.code == "InvalidAccessKeyId" || r.code == "SignatureDoesNotMatch"
}

// sendTrial returns the error response to a trial, or nil if it has succeeded. Like an admin request, it
// bypasses exchange.
func (s *Store) sendTrial(ctx context.Context, trial store.KeyTrial) (*responseError, error) {
	method, path, query := http.MethodGet, trial.Bucket, "max-keys=1"
	if trial.Write {
		method, path, query = http.MethodDelete, trial.Bucket+"/"+trialKey, "uploadId="+strings.Repeat("0", trialIDLength)
	}
	u, err := s.serverURL(path, query)
	if err != nil {
		return nil, err
	}
	resp, err := s.client.Send(ctx, s.signAs(trial.As, method, u, nil), s.client.Limit(false))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		return parseResponseError(wire.ReadResponseError(resp)), nil
	}
	wire.DrainAndClose(resp.Body)
	return nil, nil
}

// HasLocalName implements store.AccessTester. On Garage, CreateBucket names a bucket only for the key that
// sends it. A CORS preflight has no key, so Garage cannot find such a bucket's rules, and allows every method.
func (s *Store) HasLocalName(ctx context.Context) (bool, error) {
	const op = "look up the bucket's name"
	if !s.mayBeGarage(ctx) {
		return false, nil
	}
	u, err := s.serverURL(s.bucket, "")
	if err != nil {
		return false, s.wrap(ctx, op, "", err)
	}
	req := wire.NewRequest(http.MethodOptions, u, http.Header{
		"Origin": {"https://brigade.invalid"}, "Access-Control-Request-Method": {http.MethodGet},
	})
	wire.SetUserAgent(req)
	resp, err := s.client.Send(ctx, req, s.client.Limit(false))
	if err != nil {
		return false, s.wrap(ctx, op, "", err)
	}
	wire.DrainAndClose(resp.Body)
	return resp.StatusCode == http.StatusOK && resp.Header.Get("Access-Control-Allow-Methods") == "*", nil
}

// mayBeGarage reports whether the store has Garage's default region or its form of access keys.
func (s *Store) mayBeGarage(ctx context.Context) bool {
	if s.Software() != "" || s.anonymous || s.isPublicCloud() {
		return false
	}
	creds, err := s.creds.Retrieve(ctx)
	return err == nil && (strings.HasPrefix(creds.AccessKeyID, "GK") || s.currentRegion() == "garage")
}
