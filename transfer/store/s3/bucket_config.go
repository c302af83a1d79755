package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var _ store.BucketConfigurer = (*Store)(nil)

// configActions holds the policy action for each document, without the leading Get or Put
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/using-with-s3-policy-actions.html).
var configActions = map[store.BucketConfig]string{
	store.ConfigVersioning: "BucketVersioning", store.ConfigObjectLock: "BucketObjectLockConfiguration",
	store.ConfigEncryption: "EncryptionConfiguration", store.ConfigCORS: "BucketCORS", store.ConfigTags: "BucketTagging",
	store.ConfigLifecycle: "LifecycleConfiguration", store.ConfigPolicy: "BucketPolicy", store.ConfigWebsite: "BucketWebsite",
	store.ConfigNotification: "BucketNotification", store.ConfigReplication: "ReplicationConfiguration",
}

// configPermissions returns the value of store.Permissions.ByOp. prefix precedes each action.
func configPermissions(prefix string) map[string]string {
	byOp := map[string]string{}
	for name, action := range configActions {
		byOp["get "+string(name)] = prefix + "Get" + action
		byOp["set "+string(name)] = prefix + "Put" + action
	}
	return byOp
}

// HandlesConfig implements store.BucketConfigurer.
func (s *Store) HandlesConfig(name store.BucketConfig) bool { return configActions[name] != "" }

// ReadConfig implements store.BucketConfigurer.
func (s *Store) ReadConfig(ctx context.Context, name store.BucketConfig) ([]byte, error) {
	op := "get " + string(name)
	resp, refused, err := s.exchange(ctx, request{op: op, method: http.MethodGet, bucket: true, query: string(name) + "="})
	switch {
	case refused != nil && (refused.status == http.StatusNotImplemented || refused.code == "NotImplemented"),
		refused != nil && refused.isUnsupported() && (name == store.ConfigVersioning || name == store.ConfigObjectLock):
		return nil, wire.Permanent(op, "", errors.ErrUnsupported)
	case refused != nil && refused.meansNoConfig():
		return nil, nil
	case refused != nil:
		return nil, s.classify(op, "", refused)
	case err != nil:
		return nil, s.wrap(ctx, op, "", err)
	}
	document, err := wire.ReadDocument(resp)
	if name == store.ConfigLifecycle {
		document = addMinSize(document, resp.Header.Get(headerMinSize))
	}
	return document, s.wrap(ctx, op, "", err)
}

// PublicByACL implements store.PublicInspector. MinIO has no ACLs, and responds with a fixed one
// (cmd/acl-handlers.go in https://github.com/minio/minio).
func (s *Store) PublicByACL(ctx context.Context) (bool, error) {
	if s.isMinIO() {
		return false, nil
	}
	document, err := s.ReadConfig(ctx, "acl")
	if errors.Is(err, errors.ErrUnsupported) {
		return false, nil
	}
	return wire.IsPublicACL(document), err
}

// headerMinSize carries store.LifecycleMinSize.
const headerMinSize = "X-Amz-Transition-Default-Minimum-Object-Size"

var minSizeElement = lazyre.New(`<` + store.LifecycleMinSize + `>(\w+)</` + store.LifecycleMinSize + `>`)

// addMinSize adds the value of headerMinSize, which may be "", to the end of a lifecycle document.
func addMinSize(document []byte, value string) []byte {
	element := []byte("<" + store.LifecycleMinSize + ">" + value + "</" + store.LifecycleMinSize + ">")
	end := bytes.LastIndex(document, []byte("</"))
	if end < 0 || !bytes.Equal(minSizeElement.Find(element), element) {
		return document
	}
	return slices.Concat(document[:end], element, document[end:])
}

// moveMinSize reverses addMinSize. It omits the default value, because other servers may reject the
// header.
func moveMinSize(document []byte, to http.Header) []byte {
	if m := minSizeElement.FindSubmatch(document); m != nil && string(m[1]) != store.DefaultLifecycleMinSize {
		to.Set(headerMinSize, string(m[1]))
	}
	return minSizeElement.ReplaceAll(document, nil)
}

// meansNoConfig reports whether an error response states that an existing bucket lacks a document.
// Each document has its own code for a 404. A 405 proves nothing: Amazon sends it if the bucket's
// policy is requested from another account.
func (r *responseError) meansNoConfig() bool {
	return r.status == http.StatusNotFound && r.code != "NoSuchBucket" || r.code == "VersioningNotConfigured"
}

// WriteConfig implements store.BucketConfigurer.
func (s *Store) WriteConfig(ctx context.Context, name store.BucketConfig, document []byte) error {
	r := request{op: "set " + string(name), query: string(name) + "=", header: http.Header{}}
	switch {
	case document == nil:
		r.op, r.method, r.bucket = "delete "+string(name), http.MethodDelete, true
		resp, err := s.do(ctx, r)
		if err == nil {
			wire.DrainAndClose(resp.Body)
		}
		return err
	case name == store.ConfigPolicy:
		return s.putToBucket(ctx, r, "application/json", document)
	case name == store.ConfigLifecycle:
		document = moveMinSize(document, r.header)
	}
	return s.putToBucket(ctx, r, "application/xml", document)
}

// putToBucket sends r as a PUT request for the bucket. The document may be empty.
func (s *Store) putToBucket(ctx context.Context, r request, contentType string, document []byte) error {
	body, err := wire.NewPayload(ctx, store.Body{Bytes: document, Size: int64(len(document))})
	if err != nil {
		return s.wrap(ctx, r.op, "", err)
	}
	if len(document) > 0 {
		sum := md5.Sum(document)
		r.header.Set("Content-Type", contentType)
		r.header.Set(headerMD5, base64.StdEncoding.EncodeToString(sum[:]))
	}
	r.method, r.bucket, r.body = http.MethodPut, true, body
	_, err = s.do(ctx, r) // The response to a request with a payload is already closed.
	return err
}
