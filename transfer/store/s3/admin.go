package s3

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var _ store.AdminCaller = (*Store)(nil)

// CallAdmin implements store.AdminCaller. The API takes S3's signature for any region (see
// cmd/admin-router.go and validateAdminSignature in https://github.com/minio/minio). Public clouds are
// not asked. Bodies about service accounts are encrypted and decrypted here.
func (s *Store) CallAdmin(ctx context.Context, r store.AdminRequest) ([]byte, error) {
	unsupported := wire.Permanent(r.Path, "", errors.ErrUnsupported)
	if s.isPublicCloud() {
		return nil, unsupported
	}
	req, err := s.newAdminRequest(ctx, r)
	if err != nil {
		return nil, s.wrap(ctx, r.Path, "", err)
	}
	// The request bypasses exchange, so that its response cannot change the bucket's route or make
	// the store renew its keys.
	resp, err := s.client.Send(ctx, req, s.client.Limit(len(r.Body) > 0))
	if err != nil {
		return nil, s.wrap(ctx, r.Path, "", err)
	}
	if resp.StatusCode < http.StatusMultipleChoices {
		body, err := wire.ReadDocument(resp)
		if resp.Header.Get("Etag") != "" { // The response is an object.
			return nil, unsupported
		}
		if r.Path == "export-iam" && s.cfg.Role == store.RoleDestination && importsOtherFormat(resp.Header) {
			return nil, unsupported
		}
		if err == nil && hasEncryptedResponse(r.Path) {
			body, err = s.decryptAdminResponse(ctx, r, body)
		}
		return body, s.wrap(ctx, r.Path, "", err)
	}
	refused := parseResponseError(wire.ReadResponseError(resp))
	var doc struct{ Code, Message string }
	// A denied export is followed by a second document, which a Decoder ignores.
	if json.NewDecoder(bytes.NewReader(refused.body)).Decode(&doc) == nil && doc.Code != "" {
		refused.code, refused.message = doc.Code, doc.Message
	}
	e := s.classify(r.Path, "", refused)
	isMinIO := doc.Code != "" || softwareOf(resp.Header) == store.SoftwareMinIO
	switch {
	case refused.status == http.StatusUpgradeRequired, refused.status == http.StatusNotImplemented,
		!isMinIO && refused.status < http.StatusInternalServerError && !e.Class.MayPass():
		return nil, unsupported
	case store.IsDenied(e):
		return nil, store.Block(e, "the key lacks an admin permission", "allow "+cmp.Or(r.Action, r.Path))
	}
	return nil, e
}

// importsOtherFormat reports whether a server is known to export its users like MinIO, but to reject
// MinIO's archives. See ImportIam in rustfs/src/admin/handlers/user.rs of https://github.com/rustfs/rustfs.
func importsOtherFormat(h http.Header) bool { return strings.HasPrefix(h.Get("Server"), "RustFS") }

func (s *Store) newAdminRequest(ctx context.Context, r store.AdminRequest) (*http.Request, error) {
	u, err := s.serverURL("minio/admin/v3/"+r.Path, strings.ReplaceAll(r.Query.Encode(), "+", "%20"))
	if err == nil && hasEncryptedRequest(r.Path) {
		r.Body, err = s.encryptAdminRequest(ctx, r)
	}
	if err != nil {
		return nil, err
	}
	method := cmp.Or(r.Method, http.MethodGet)
	if r.As != (store.Credentials{}) {
		return s.signAs(r.As, method, u, r.Body), nil
	}
	via := &route{host: u.Host, signer: signer{region: s.currentRegion()}}
	return s.sign(ctx, request{method: method, document: r.Body}, u, via)
}

// serverURL returns the URL of a path below the endpoint. query must be encoded.
func (s *Store) serverURL(path, query string) (*url.URL, error) {
	u, err := url.Parse(s.identity.endpoint)
	if err != nil {
		return nil, err
	}
	u.Path, u.RawPath, u.RawQuery = strings.TrimSuffix(u.Path, "/")+"/"+path, "", query
	return u, nil
}

// signAs returns a request that is signed with other credentials than the store's.
func (s *Store) signAs(as store.Credentials, method string, u *url.URL, body []byte) *http.Request {
	req := wire.NewRequest(method, u, http.Header{})
	if len(body) > 0 {
		wire.AttachDocument(req, body)
	}
	other := signer{region: s.currentRegion()}
	other.sign(req, aws.Credentials{AccessKeyID: as.AccessKey, SecretAccessKey: as.SecretKey}, s.now())
	wire.SetUserAgent(req)
	return req
}
